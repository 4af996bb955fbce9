#!/bin/sh
# Runs the five assignments on hosts that `mpcomm deploy install` has prepared, and checks them.
# shellcheck disable=SC2016,SC2086 # The hosts expand what is in single quotes.
set -eu

usage() { echo "Usage: assignments.sh [-F SSH_CONFIG] INVENTORY" >&2; exit 2; }
fail() { echo "FAILED: $*" >&2; exit 1; }

config=''
if [ $# -eq 3 ] && [ "$1" = -F ]; then config=$2; shift 2; fi
if [ $# -ne 1 ] || [ ! -r "$1" ]; then usage; fi
# Prints the hosts that have a role.
hosts_with() {
  LC_ALL=C awk -v role="$1" '{ sub(/^\357\273\277/, ""); sub(/#.*/, ""); gsub(/[^ \t]*=[^ \t]*/, "") }
    { host = $1; $1 = $2 = "" } tolower($0) ~ role { print host }' "$2"
}
manager=$(hosts_with manager "$1") peers=$(hosts_with peer "$1") hosts=$(hosts_with 'manager|peer' "$1")
set -- $peers
if [ -z "$manager" ] || [ $# -lt 2 ]; then
  echo "The inventory needs a manager and two peers, in plain text lines of HOST REGION ROLES" >&2
  exit 2
fi
first=$1 second=$2 count=$#

# Each host gets a temporary folder, with the files as install wrote them. Your own logs, store
# and ring state stay as they are.
work=$(mktemp -d /tmp/mpcomm.XXXXXX)
folder=mpcomm-assignments/${work##*/}

connect() {
  ssh ${config:+-F "$config"} -T -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 \
    -o ControlMaster=auto -o ControlPersist=60 -o ControlPath="$work/%C" "$@"
}
# on HOST SCRIPT: runs a script in the temporary folder. The echo ends the login's own output.
on() { printf 'echo; cd ~/%s || exit; . ./variables; %s\n' "$folder" "$2" | connect -- "$1" sh; }
# start HOST COMMAND ARGS: starts mpcomm in the background, with a FIFO as its keyboard.
start() { on "$1" "mkfifo $2.in; ../mpcomm $2 $3 <>$2.in >$2.out 2>&1 & echo \$! >$2.pid" >/dev/null; }
# enter HOST COMMAND LINE: types a line.
enter() { on "$1" "echo $3 1<>$2.in" >/dev/null; }
# await HOST COMMAND PATTERN [COUNT]: waits until the command has printed that many matching lines.
await() {
  deadline=$(($(date +%s) + 90))
  while :; do
    on "$1" "kill -0 \$(cat $2.pid) 2>/dev/null || echo It has exited.; cat $2.out" >"$work/output"
    [ "$(grep -c "$3" "$work/output")" -lt "${4:-1}" ] || return 0
    if grep -q '^It has exited' "$work/output" || [ "$(date +%s)" -ge $deadline ]; then
      fail "$2 on $1 didn't print '$3':$(echo; cat "$work/output")"
    fi
    sleep 0.3
  done
}
# stop HOST: stops all that this script has started there, and waits for it.
stop() {
  on "$1" 'pids=$(cat *.pid); kill $pids; tries=0
    for pid in $pids; do
      while kill -0 $pid; do sleep 0.1; [ $((tries += 1)) -lt 100 ] || { kill -9 $pid; break; }; done
    done
    rm -f *.pid' >/dev/null 2>&1
}
passed() {
  echo "ok: $1"
  for host in $hosts; do stop $host || fail "the connection to $host broke"; done
}
clean_up() {
  trap '' HUP INT PIPE TERM
  set +e
  for host in $prepared; do
    stop $host
    connect -n -- $host "rm -rf $folder" >/dev/null || echo "Can't clean up $folder on $host" >&2
    connect -O exit -- $host 2>/dev/null
  done
  rm -rf "$work"
}
prepared=''
trap clean_up EXIT
trap 'exit 129' HUP
trap 'exit 130' INT
trap 'exit 141' PIPE
trap 'exit 143' TERM

for host in $hosts; do
  connect -n -- $host true >/dev/null || fail "can't log in to $host: check its address, and run ssh-add KEY.pem"
  prepared="$prepared $host"
  connect -- $host "mkdir $folder && cd $folder && cp ../.generated/* . && cat >variables" \
    >/dev/null <<'END' || fail "$host isn't ready: run mpcomm deploy install"
export XDG_STATE_HOME="$PWD/state"
if [ -e participant.conf ]; then
  name=$(sed -n 1p participant.conf) server=$(sed -n 3p participant.conf)
  address=$(awk -v name="$name" '$1 == name { print $2 }' machines.txt) port=${address##*:}
  previous=$(awk -v name="$name" '$1 == name { print last } { last = $1 }' machines.txt)
  port_options=$([ $port = 5680 ] || echo --listen 0.0.0.0:$port --advertise "$address")
fi
END
done

# Ordered multicast. The manager uses the coordinator's port, and compare runs beside a peer.
start $manager manager '--listen "$(sed 1q coordinator.conf)"'
await $manager manager 'Group manager at'
for host in $peers; do start $host peer '--manager "$server" --name $name $port_options'; done
for host in $peers; do await $host peer 'waits for a comparison server'; done
start $second compare '--manager "$server" --messages 20 --order lamport'
await $second compare "delivered the same $((20 * count)) messages in the same order"
passed "ordered multicast: the $count logs are equal"

# Chat. All type at once.
for host in $peers; do start $host chat '$name'; done
for host in $peers; do await $host chat 'You are in the chat'; done
for line in 1 2 3; do
  for host in $peers; do enter $host chat "line-$line-of-\$name" & done
  wait
done
for host in $peers; do
  await $host chat ': line-' $((3 * count))
  grep -o ': line-.*' "$work/output" >"$work/chat-$host"
  diff "$work/chat-$first" "$work/chat-$host" || fail "$first and $host saw different chats"
done
passed "chat: all saw the same $((3 * count)) lines in one order"

# Persistent multicast. All but the first are offline when it sends.
start $manager coordinator coordinator.conf
await $manager coordinator 'Coordinator at'
for host in $peers; do start $host participant participant.conf; enter $host participant 'register $port'; done
for host in $peers; do await $host participant 'ok: registered'; done
shift
for host; do enter $host participant disconnect; await $host participant 'ok: disconnected'; done
enter $first participant 'msend while-away'
await $first participant 'is stored'
for host; do enter $host participant 'reconnect $port'; done
for host in $peers; do await $host participant ': while-away'; done
passed "persistent multicast: the backlog arrived after reconnect"

# Token ring. A job keeps the lock a little after its last line, while that line travels here.
for host in $peers; do start $host tokenring '$name --start --start-quorum all'; done
for host in $peers; do await $host tokenring 'Token [0-9]'; done
for host in $peers; do
  on $host 'echo $$ >job.pid; exec ../mpcomm tokenring $name lock --timeout 90s -- \
    sh -c "echo job-begins; sleep 2; echo job-ends; sleep 1"' >>"$work/jobs" 2>&1 &
done
wait
[ "$(grep '^job-' "$work/jobs" | uniq | wc -l)" -eq $((2 * count)) ] ||
  fail "jobs overlapped or didn't run: $(cat "$work/jobs")"
passed "token ring: the $count jobs didn't overlap"

# Gossip, along a line of neighbors.
for host in $peers; do start $host gossip '$name --neighbors ${previous:+--add $previous}'; done
for host in $peers; do await $host gossip 'is a neighbor'; done
enter $first gossip 'say pineapple'
for host in $peers; do await $host gossip ': pineapple'; done
passed "gossip: the word reached all $count"
