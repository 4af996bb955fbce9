#!/bin/sh
# Runs the five assignments on hosts that `mpcomm deploy install` has prepared, and checks them.
# shellcheck disable=SC2016,SC2086 # The hosts expand what is in single quotes.
set -eu

usage() { echo "Usage: assignments.sh [-F SSH_CONFIG] INVENTORY" >&2; exit 2; }
fail() { echo "FAILED: $*" >&2; exit 1; }

config=''
if [ $# -eq 3 ] && [ "$1" = -F ]; then config=$2; shift 2; fi
if [ $# -ne 1 ] || [ ! -r "$1" ]; then usage; fi

# For each command that it prints, install saves a line: step COMMAND HOST NAME PORT ARGUMENTS.
digest=$({ sha256sum || shasum -a 256; } <"$1" 2>/dev/null) || fail "sha256sum or shasum is needed"
steps=${XDG_STATE_HOME:-$HOME/.local/state}/mpcomm/assignments/${digest%% *}
if [ ! -r "$steps" ]; then
  echo "$1 is new or has changed: run mpcomm deploy install --inventory $1" >&2
  exit 2
fi
# each COMMAND ACTION: calls ACTION with the words of each step of that command.
each() {
  wanted=$1 action=$2
  # shellcheck disable=SC2317 # The saved steps call it.
  step() { [ "$1" != "$wanted" ] || $action "$@"; }
  # shellcheck source=/dev/null
  . "$steps"
}
print_host() { echo "$2"; }
manager=$(each manager print_host) compare=$(each compare print_host) peers=$(each peer print_host)
hosts=$(printf '%s\n' $manager $compare $peers | sort -u)
install_config=''
each peer :
config=${config:-$install_config}
set -- $peers
if [ $# -lt 2 ]; then echo "The inventory needs two peers" >&2; exit 2; fi
first=$1 count=$#

# Each host gets a temporary folder, with the files as install wrote them. Your own logs, store
# and ring state stay as they are.
work=$(mktemp -d /tmp/mpcomm.XXXXXX)
folder=mpcomm-assignments/${work##*/}

connect() {
  ssh ${config:+-F "$config"} -T -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 \
    -a -x -o RemoteCommand=none -o ClearAllForwardings=yes -o LogLevel=ERROR \
    -o ControlMaster=auto -o ControlPersist=60 -o ControlPath="$work/%C" "$@"
}
# on HOST SCRIPT: runs a script in the temporary folder. The echo ends the login's own output.
on() { printf 'echo; cd ~/%s || exit; . ./variables; %s\n' "$folder" "$2" | connect -- "$1" sh; }
# start COMMAND [OPTIONS]: starts the command's steps in the background, with FIFOs as keyboards.
start() { options=${2:-}; each "$1" start_step; }
start_step() {
  on "$2" "echo name=$3 port=$4 >>variables; mkfifo $1.in
    ../mpcomm $1 $5 $options <>$1.in >$1.out 2>&1 & echo \$! >$1.pid" >/dev/null
}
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
[ ! -e address.txt ] || export MPCOMM_OWN_HOST="$(cat address.txt)"
END
done

# Ordered multicast.
start manager
await $manager manager 'Group manager at'
start peer
for host in $peers; do await $host peer 'waits for a comparison server'; done
start compare '--messages 20 --order lamport'
await $compare compare "delivered the same $((20 * count)) messages in the same order"
passed "ordered multicast: the $count logs are equal"

# Chat. All type at once.
start chat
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
start coordinator
await $manager coordinator 'Coordinator at'
start participant
for host in $peers; do enter $host participant 'register $port'; done
for host in $peers; do await $host participant 'ok: registered'; done
shift
for host; do enter $host participant disconnect; await $host participant 'ok: disconnected'; done
enter $first participant 'msend while-away'
await $first participant 'is stored'
for host; do enter $host participant 'reconnect $port'; done
for host in $peers; do await $host participant ': while-away'; done
passed "persistent multicast: the backlog arrived after reconnect"

# Token ring. A job keeps the lock a little after its last line, while that line travels here.
start tokenring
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
start gossip
for host in $peers; do await $host gossip 'is a neighbor'; done
enter $first gossip 'say pineapple'
for host in $peers; do await $host gossip ': pineapple'; done
passed "gossip: the word reached all $count"
