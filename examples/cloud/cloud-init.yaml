#cloud-config
# Sets up a new VM with Debian 12, Ubuntu 22.04 or later to run one of mpcomm's services.
#
# First edit the first three files: the service and its executable, the machines, and the firewall.
# Each VM then needs the group's secret: see mpcomm-setup below. The units are copies of those in
# systemd/; `deno run --allow-read --allow-write scripts/cloud_init.ts` updates them. Clouds accept
# at most 16 KiB.

package_update: true
packages: [ca-certificates, curl, netbase, nftables]

write_files:
  - path: /etc/mpcomm/setup.env
    content: |
      # This VM's service: mpcomm-coordinator, mpcomm-gossip@NAME or mpcomm-tokenring@NAME, with its
      # name in machines.txt.
      SERVICE=mpcomm-tokenring@a
      # The URL of the executable for this platform, and its checksum from SHA256SUMS. Nothing is
      # downloaded if /usr/local/bin/mpcomm already matches.
      URL=
      SHA256=
      # Firewall to set up: "nftables", or "none" if there is another one.
      FIREWALL=nftables

  - path: /etc/mpcomm/machines.txt
    content: |
      # NAME HOST:PORT, the same on all VMs. A coordinator ignores this file.
      a 10.0.0.11:7400
      b 10.0.0.12:7400
      c 10.0.0.13:7400

  - path: /etc/nftables.conf
    content: |
      #!/usr/sbin/nft -f
      # The ports are open to these machines alone, ssh to all. If machines.txt has public DNS
      # names, list each machine's public and private address.
      define machines = { 10.0.0.11, 10.0.0.12, 10.0.0.13 }
      # By IPv6; ::1 stands for none.
      define machines6 = { ::1 }
      # TCP and UDP: of the machines file, or 5000 of a coordinator; for deploy.sh 5678 and 5680 too.
      define ports = { 5000, 7400 }

      flush ruleset

      table inet filter {
        chain input {
          type filter hook input priority filter; policy drop;
          iif "lo" accept
          ct state established,related accept
          ct state invalid drop
          meta l4proto { icmp, ipv6-icmp } accept
          udp dport { 68, 546 } accept
          tcp dport 22 accept
          ip saddr $machines meta l4proto { tcp, udp } th dport $ports accept
          ip6 saddr $machines6 meta l4proto { tcp, udp } th dport $ports accept
        }
      }

  - path: /etc/mpcomm/coordinator.env
    content: |
      MPCOMM_LISTEN=0.0.0.0:5000
      MPCOMM_TD=60

  - path: /usr/local/sbin/mpcomm-setup
    permissions: "0755"
    content: |
      #!/bin/sh
      # Applies the settings in /etc/mpcomm. cloud-init runs it once; run it again after a change.
      # `mpcomm-setup secret` first reads the group's secret from stdin: any process can read user data.
      set -eu
      . /etc/mpcomm/setup.env
      executable=/usr/local/bin/mpcomm
      key=/etc/mpcomm/group.key

      is_right() {
        echo "$SHA256  $1" | sha256sum --check --status 2>/dev/null
      }

      if ! is_right "$executable"; then
        [ -n "$URL" ] || { echo "mpcomm-setup: /etc/mpcomm/setup.env has no URL" >&2 && exit 1; }
        # Attaching an elastic address resets or stalls the transfer.
        curl --fail --location --silent --show-error --retry 5 --retry-all-errors \
          --connect-timeout 20 --speed-time 20 --output "$executable.new" "$URL"
        if ! is_right "$executable.new"; then
          rm -f "$executable.new"
          echo "mpcomm-setup: what is at $URL does not have the SHA-256 of /etc/mpcomm/setup.env" >&2
          exit 1
        fi
        chmod 755 "$executable.new"
        mv -f "$executable.new" "$executable"
      fi

      # A gossip node's contacts are all other machines, unless you wrote its settings yourself.
      service=${SERVICE%.service}
      case $service in
      mpcomm-gossip@*)
        name=${service#*@}
        settings=/etc/mpcomm/gossip-$name.env
        mark='# By mpcomm-setup, from machines.txt; without this line it stays as it is.'
        if [ ! -e "$settings" ] || grep -qxF "$mark" "$settings"; then
          peers=$(awk -v self="$name" '!/^[ \t]*(#|\r?$)/ && $1 != self { printf "%s%s", comma, $1; comma = "," }' \
            /etc/mpcomm/machines.txt)
          printf '%s\nMPCOMM_PEERS=%s\n' "$mark" "$peers" >"$settings"
        fi
        ;;
      esac

      if [ "$FIREWALL" = nftables ]; then
        systemctl enable --now nftables
        systemctl reload nftables
      fi
      systemd-sysusers /etc/sysusers.d/mpcomm.conf
      if [ "${1-}" = secret ]; then
        (umask 077 && cat >"$key.new")
        chown mpcomm: "$key.new"
        mv -f "$key.new" "$key"
      fi
      systemctl daemon-reload
      # Stop the previous service, and remove its FIFO if it was a gossip node.
      for link in /etc/systemd/system/*.wants/mpcomm-*.service; do
        other=${link##*/}
        other=${other%.service}
        [ -L "$link" ] && [ "$other" != "$service" ] || continue
        systemctl disable --now "$other"
        case $other in mpcomm-gossip@*) systemctl stop "$other.socket" ;; esac
      done
      systemctl enable "$service"
      systemctl restart "$service" || [ ! -e "$key" ]
      [ -e "$key" ] || grep -qs ^MPCOMM_SECRET_FILE=. /etc/mpcomm/*.env ||
        echo "mpcomm-setup: $service needs the group's secret: run mpcomm-setup secret <group.key" >&2

  - path: /etc/sysusers.d/mpcomm.conf
    content: |
      # The user that the units run as. Goes to /etc/sysusers.d/mpcomm.conf; `systemd-sysusers` makes it.
      u mpcomm - "mpcomm" /var/lib/mpcomm

  - path: /etc/systemd/system/mpcomm-coordinator.service
    content: |
      # The coordinator of a persistent multicast. Its store is /var/lib/mpcomm/coordinator.db. Optional
      # settings in /etc/mpcomm/coordinator.env: MPCOMM_LISTEN (0.0.0.0:5000 for other machines),
      # MPCOMM_TD in seconds, MPCOMM_STORE (such as nats://HOST,HOST,HOST) and MPCOMM_OPTIONS.

      [Unit]
      Description=mpcomm coordinator of a persistent multicast
      Wants=network-online.target
      After=network-online.target
      # Retry indefinitely: a full disk, or a port or name in use, may be fixed at any time.
      StartLimitIntervalSec=0

      [Service]
      Type=notify
      Environment=MPCOMM_LISTEN=127.0.0.1:5000 MPCOMM_TD=60 MPCOMM_OPTIONS=
      Environment=MPCOMM_STORE=%S/mpcomm/coordinator.db
      EnvironmentFile=-/etc/mpcomm/coordinator.env
      ExecStart=/usr/local/bin/mpcomm coordinator --listen ${MPCOMM_LISTEN} --td ${MPCOMM_TD} --store ${MPCOMM_STORE} $MPCOMM_OPTIONS

      User=mpcomm
      # Only processes with this secret can take part. The value none opens the group.
      Environment=MPCOMM_SECRET_FILE=/etc/mpcomm/group.key
      # The user is static (mpcomm.sysusers.conf), so files keep their owner across restarts and restores,
      # and `mpcomm tokenring lock` can run as that user with the same state.
      StateDirectory=mpcomm
      StateDirectoryMode=0750
      Environment=XDG_STATE_HOME=%S
      # The executable unpacks itself into the cache, once for all units, and runs from there.
      CacheDirectory=mpcomm
      Environment=XDG_CACHE_HOME=%C
      WorkingDirectory=%S/mpcomm

      # On SIGTERM, mpcomm stops gracefully with code 143. A second signal would cut that short.
      KillMode=mixed
      TimeoutStopSec=20s
      SuccessExitStatus=143
      # Exit code 2 means wrong usage or a bad file, which a restart can't fix.
      Restart=on-failure
      RestartPreventExitStatus=2
      RestartSec=5s

      # Hardening: only the state and cache directories are writable.
      # Don't restrict /proc: mpcomm reads the boot ID there, and checks whether other processes have
      # exited. Don't have systemd remove IPC objects: jobs under the lock run as the same user.
      ProtectSystem=strict
      ProtectHome=yes
      PrivateTmp=yes
      PrivateDevices=yes
      PrivateUsers=yes
      ProtectClock=yes
      ProtectControlGroups=yes
      ProtectHostname=yes
      ProtectKernelLogs=yes
      ProtectKernelModules=yes
      ProtectKernelTunables=yes
      NoNewPrivileges=yes
      CapabilityBoundingSet=
      LockPersonality=yes
      RestrictNamespaces=yes
      RestrictRealtime=yes
      RestrictSUIDSGID=yes
      UMask=0077
      # Netlink is needed to list this machine's addresses.
      RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
      SystemCallArchitectures=native
      SystemCallFilter=@system-service
      SystemCallFilter=~@privileged @resources
      SystemCallErrorNumber=EPERM
      # Must stay off: V8 compiles at run time, into memory that is written and then executed.
      MemoryDenyWriteExecute=no

      [Install]
      WantedBy=multi-user.target

  - path: /etc/systemd/system/mpcomm-tokenring@.service
    content: |
      # A token ring node: `systemctl enable --now mpcomm-tokenring@NAME`, where NAME is this machine's
      # name in /etc/mpcomm/machines.txt. It stores its votes in /var/lib/mpcomm/tokenring, so that it
      # can't vote twice after a restart. With --start, the first node creates the token if there has
      # never been one, as soon as all listed machines answer. Optional settings in
      # /etc/mpcomm/tokenring.env: MPCOMM_MACHINES (another file), MPCOMM_LEASE (the same on all nodes),
      # and MPCOMM_OPTIONS for other options, such as --metrics 127.0.0.1:9464.

      [Unit]
      Description=mpcomm token ring, node %i
      Wants=network-online.target
      After=network-online.target
      # Retry indefinitely: a full disk, or a port or name in use, may be fixed at any time.
      StartLimitIntervalSec=0

      [Service]
      Type=notify
      Environment=MPCOMM_MACHINES=/etc/mpcomm/machines.txt MPCOMM_LEASE=10s MPCOMM_OPTIONS=
      EnvironmentFile=-/etc/mpcomm/tokenring.env
      # Quiet: otherwise each round of the token is a line in the journal.
      ExecStart=/usr/local/bin/mpcomm tokenring --machines ${MPCOMM_MACHINES} --name %i --lease ${MPCOMM_LEASE} --start --quiet $MPCOMM_OPTIONS

      User=mpcomm
      # Only processes with this secret can take part. The value none opens the group.
      Environment=MPCOMM_SECRET_FILE=/etc/mpcomm/group.key
      # The user is static (mpcomm.sysusers.conf), so files keep their owner across restarts and restores,
      # and `mpcomm tokenring lock` can run as that user with the same state.
      StateDirectory=mpcomm
      StateDirectoryMode=0750
      Environment=XDG_STATE_HOME=%S
      # The executable unpacks itself into the cache, once for all units, and runs from there.
      CacheDirectory=mpcomm
      Environment=XDG_CACHE_HOME=%C
      WorkingDirectory=%S/mpcomm

      # On SIGTERM, mpcomm stops gracefully with code 143. A second signal would cut that short.
      KillMode=mixed
      TimeoutStopSec=20s
      SuccessExitStatus=143
      # Exit code 2 means wrong usage or a bad file, which a restart can't fix.
      Restart=on-failure
      RestartPreventExitStatus=2
      RestartSec=5s

      # Hardening: only the state and cache directories are writable.
      # Don't restrict /proc: mpcomm reads the boot ID there, and checks whether other processes have
      # exited. Don't have systemd remove IPC objects: jobs under the lock run as the same user.
      ProtectSystem=strict
      ProtectHome=yes
      PrivateTmp=yes
      PrivateDevices=yes
      PrivateUsers=yes
      ProtectClock=yes
      ProtectControlGroups=yes
      ProtectHostname=yes
      ProtectKernelLogs=yes
      ProtectKernelModules=yes
      ProtectKernelTunables=yes
      NoNewPrivileges=yes
      CapabilityBoundingSet=
      LockPersonality=yes
      RestrictNamespaces=yes
      RestrictRealtime=yes
      RestrictSUIDSGID=yes
      UMask=0077
      # Netlink is needed to list this machine's addresses.
      RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
      SystemCallArchitectures=native
      SystemCallFilter=@system-service
      SystemCallFilter=~@privileged @resources
      SystemCallErrorNumber=EPERM
      # Must stay off: V8 compiles at run time, into memory that is written and then executed.
      MemoryDenyWriteExecute=no

      [Install]
      WantedBy=multi-user.target

  - path: /etc/systemd/system/mpcomm-gossip@.service
    content: |
      # A gossip node: `systemctl enable --now mpcomm-gossip@NAME`, where NAME is this machine's name in
      # /etc/mpcomm/machines.txt. Rumors appear in its journal; after a restart it gets them again from
      # the others. It reads commands from the FIFO of mpcomm-gossip@.socket. Settings in
      # /etc/mpcomm/gossip-NAME.env: MPCOMM_PEERS (such as b,c; required, because no node finds a
      # restarted one that has no contacts), MPCOMM_MACHINES (another file) and MPCOMM_OPTIONS.

      [Unit]
      Description=mpcomm gossip, node %i
      Wants=network-online.target
      After=network-online.target
      Requires=mpcomm-gossip@%i.socket
      After=mpcomm-gossip@%i.socket
      # Retry indefinitely: a full disk, or a port or name in use, may be fixed at any time.
      StartLimitIntervalSec=0

      [Service]
      Type=notify
      Environment=MPCOMM_MACHINES=/etc/mpcomm/machines.txt MPCOMM_PEERS= MPCOMM_OPTIONS=
      EnvironmentFile=-/etc/mpcomm/gossip-%i.env
      ExecStart=/usr/local/bin/mpcomm gossip --machines ${MPCOMM_MACHINES} --name %i --add ${MPCOMM_PEERS} $MPCOMM_OPTIONS
      Sockets=mpcomm-gossip@%i.socket
      StandardInput=socket
      # Otherwise the output would go to the FIFO.
      StandardOutput=journal
      StandardError=journal

      User=mpcomm
      # Only processes with this secret can take part. The value none opens the group.
      Environment=MPCOMM_SECRET_FILE=/etc/mpcomm/group.key
      # The user is static (mpcomm.sysusers.conf), so files keep their owner across restarts and restores,
      # and `mpcomm tokenring lock` can run as that user with the same state.
      StateDirectory=mpcomm
      StateDirectoryMode=0750
      Environment=XDG_STATE_HOME=%S
      # The executable unpacks itself into the cache, once for all units, and runs from there.
      CacheDirectory=mpcomm
      Environment=XDG_CACHE_HOME=%C
      WorkingDirectory=%S/mpcomm

      # On SIGTERM, mpcomm stops gracefully with code 143. A second signal would cut that short.
      KillMode=mixed
      TimeoutStopSec=20s
      SuccessExitStatus=143
      # Exit code 2 means wrong usage or a bad file, which a restart can't fix.
      Restart=on-failure
      RestartPreventExitStatus=2
      RestartSec=5s

      # Hardening: only the state and cache directories are writable.
      # Don't restrict /proc: mpcomm reads the boot ID there, and checks whether other processes have
      # exited. Don't have systemd remove IPC objects: jobs under the lock run as the same user.
      ProtectSystem=strict
      ProtectHome=yes
      PrivateTmp=yes
      PrivateDevices=yes
      PrivateUsers=yes
      ProtectClock=yes
      ProtectControlGroups=yes
      ProtectHostname=yes
      ProtectKernelLogs=yes
      ProtectKernelModules=yes
      ProtectKernelTunables=yes
      NoNewPrivileges=yes
      CapabilityBoundingSet=
      LockPersonality=yes
      RestrictNamespaces=yes
      RestrictRealtime=yes
      RestrictSUIDSGID=yes
      UMask=0077
      # Netlink is needed to list this machine's addresses.
      RestrictAddressFamilies=AF_INET AF_INET6 AF_NETLINK AF_UNIX
      SystemCallArchitectures=native
      SystemCallFilter=@system-service
      SystemCallFilter=~@privileged @resources
      SystemCallErrorNumber=EPERM
      # Must stay off: V8 compiles at run time, into memory that is written and then executed.
      MemoryDenyWriteExecute=no

      [Install]
      WantedBy=multi-user.target

  - path: /etc/systemd/system/mpcomm-gossip@.socket
    content: |
      # The FIFO from which a gossip node reads commands, one per line. While the node restarts, commands
      # wait in it.

      [Unit]
      Description=Commands for mpcomm gossip, node %i

      [Socket]
      ListenFIFO=/run/mpcomm/gossip-%i
      SocketUser=mpcomm
      SocketMode=0620
      RemoveOnStop=yes

runcmd:
  - [/usr/local/sbin/mpcomm-setup]
