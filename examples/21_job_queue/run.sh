#!/bin/sh
# A job queue with three replicas is upgraded one at a time. Version 2 can hand out the newest job first,
# but does so only after a message in the log has switched the rules. Look at j1: its lease expires by the
# time in the messages, and once it is finished, it stays finished.
dir=$(mktemp -d)
trap 'stop ada; stop ben; stop cem; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM
export XDG_STATE_HOME="$dir/.state"
export PYTHONPATH=../14_store # For mpcomm.py.

# Becomes the replica $1, with a version and any requests.
replica() {
  name=$1
  shift
  exec python3 -B jobs.py "$@" --machines "$dir/machines.txt" --name "$name" --data "$dir/$name.data" \
    2>>"$dir/errors"
}

start() {
  replica "$1" "$2" >"$dir/$1.out" &
  echo $! >"$dir/$1.pid"
}

stop() {
  [ -e "$dir/$1.pid" ] || return 0
  pid=$(cat "$dir/$1.pid")
  rm "$dir/$1.pid" "$dir/$1.out"
  { kill "$pid" && wait "$pid"; } 2>/dev/null
}

# Waits until a replica serves, five minutes at most.
await() {
  tries=1500
  until [ -s "$dir/$1.out" ]; do
    # If a port was taken after all, try again with others.
    grep -qs 'in use' "$dir/errors" && { stop ada; stop ben; stop cem; sh "$0"; exit; }
    [ $((tries -= 1)) -gt 0 ] || { cat "$dir/errors" >&2; exit 1; }
    sleep 0.2
  done
}

# Cem joins for some requests, and stops again.
ask() {
  (replica cem "$@") || { cat "$dir/errors" >&2; exit 1; }
}

# Ports that are rarely in use.
port=$((10000 + $$ % 1000 * 10))
printf '%s 127.0.0.1:%s\n' ada $port ben $((port + 1)) cem $((port + 2)) >"$dir/machines.txt"
for name in ada ben cem; do start $name 1; done
for name in ada ben cem; do await $name; done
stop cem
echo "All run version 1. A worker takes a job for a second, and stalls"
ask 1 "put j1" "put j2" "put j3" "put j4" "take 1"
sleep 1

echo "Only cem runs version 2, and it still follows the old rules"
ask 2 "rules 2" "take 3600" "done j1 1" "done j1 2"

start cem 2
await cem
for name in ada ben; do
  stop $name
  start $name 2
  await $name
done
stop cem
echo "All run version 2"
ask 2 "take 3600" "rules 2" "take 3600" "take 3600" "take 3600"
