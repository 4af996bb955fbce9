#!/bin/sh
# Three processes at three nodes each add one to a number in a file: they read it, wait, and write it
# back. Without a lock, most of the additions would be lost. Then the node that holds the lock is
# killed, and the others continue with a new token.
dir=$(mktemp -d)
export dir XDG_STATE_HOME="$dir"
trap 'kill $nodes $locks 2>/dev/null; wait; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM

# Waits until a file says something, five minutes at most.
until_says() {
  tries=600
  until grep -qsE "$1" "$2"; do
    [ $((tries -= 1)) -gt 0 ] || { echo "Not there: $1 in $2" >&2; cat "$2" >&2; exit 1; }
    sleep 0.5
  done
}

# Its name, and where its commands come from.
start_node() {
  mpcomm tokenring --machines "$dir/machines" --name "$1" --pace 50ms --json --quiet \
    --start <"$2" >"$dir/$1.out" 2>&1 &
  nodes="$nodes $!"
}

# A node's name, and what to do with the lock. A node runs already, so that one is asked. It takes the
# place of a shell of its own, so that who starts it in the background knows its number.
locked() (
  name=$1
  shift
  exec mpcomm tokenring --machines "$dir/machines" --name "$name" lock "$@"
)

# The same file for all nodes, with ports that are rarely in use.
port=$((10000 + $$ % 1000 * 10))
for name in ada ben cem; do
  echo "$name 127.0.0.1:$((port += 1))"
done >"$dir/machines"

mkfifo "$dir/commands"
exec 3<>"$dir/commands"
start_node ada "$dir/commands"
ada=$!
start_node ben /dev/null
start_node cem /dev/null

# If a port was taken after all, try again with others.
for name in ada ben cem; do until_says 'listening|in use' "$dir/$name.out"; done
grep -q 'in use' "$dir"/*.out && { sh "$0"; exit; }
until_says '"ada","ben","cem"' "$dir/ben.out"

echo 0 >"$dir/number"
set --
for name in ada ben cem; do
  # shellcheck disable=SC2016 # The shell that has the lock is to read this.
  locked $name -- sh -c 'read n <"$dir/number"; sleep 0.05; echo $((n + 1)) >"$dir/number"' &
  set -- "$@" $!
  locks=$*
done
wait "$@"
echo "Three have added one: $(cat "$dir/number")"

# Ada keeps the token.
echo lock >&3
until_says '"locked"' "$dir/ada.out"

{ kill -9 $ada; wait $ada; } 2>/dev/null
first=$(sed -n 's/.*"locked","fence":\([0-9]*\).*/\1/p' "$dir/ada.out")
# shellcheck disable=SC2016
second=$(locked ben --timeout 20s -- sh -c 'echo "$MPCOMM_FENCE"')
[ "$second" -gt "$first" ] && echo "Ada is gone; Ben has had the lock, with a higher number"
