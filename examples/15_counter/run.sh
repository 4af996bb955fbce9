#!/bin/sh
# A counter with three replicas that answer over HTTP, written in Go. `mpcomm member` tells all of them the
# same additions in the same order. Three clients add at once, each at another replica, and all come to
# the same total. Then one replica is killed, and the others go on. When it is started again, it has the
# total, too. In the end, all answers are judged: were they those of a single counter?
dir=$(mktemp -d)
trap 'kill $programs 2>/dev/null; wait; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM
export XDG_STATE_HOME="$dir/.state" # Where members record that their group has run.
export no_proxy=127.0.0.1 # For curl.

go build -o "$dir/counter" counter.go mpcomm.go || exit

# Waits until a command succeeds, five minutes at most.
until_done() {
  tries=600
  until "$@" >"$dir/answer" 2>&1; do
    [ $((tries -= 1)) -gt 0 ] || { cat "$dir"/*.out >&2; exit 1; }
    # If a port was taken after all, try again with others.
    grep -qs 'in use' "$dir"/*.out && { sh "$0"; exit; }
    sleep 0.5
  done
}

start_replica() {
  "$dir/counter" "127.0.0.1:$((port + $1))" --manager "127.0.0.1:$port" --group counter \
    >>"$dir/$1.jsonl" 2>"$dir/$1.out" &
  programs="$programs $!"
}

# Adds 1 at a replica, so many times.
add() {
  for _ in $(seq "$2"); do
    curl -sS -X POST "127.0.0.1:$((port + $1))/add?by=1" >/dev/null
  done
}

tell() {
  echo "Replica $1 says $(curl -sS "127.0.0.1:$((port + $1))")"
}

# Ports that are rarely in use: one for the manager, and the next ones for the replicas.
port=$((10000 + $$ % 1000 * 10))
mpcomm manager --listen "127.0.0.1:$port" --state "$dir/manager.json" --json --quiet >"$dir/manager.out" 2>&1 &
programs=$!
until_done grep listening "$dir/manager.out"
for replica in 1 2 3; do start_replica $replica; done
third=$!
for replica in 1 2 3; do until_done curl -sS "127.0.0.1:$((port + replica))"; done

set --
for replica in 1 2 3; do
  add $replica 10 &
  set -- "$@" $!
done
wait "$@"
echo "Three clients have added 10 each"
for replica in 1 2 3; do tell $replica; done

{ kill -9 $third; wait $third; } 2>/dev/null
add 1 5
echo "Replica 3 was killed, and 5 more were added"
tell 2

start_replica 3
until_done curl -sS "127.0.0.1:$((port + 3))"
echo "Replica 3 is back"
tell 3

mpcomm judge "$dir"/*.jsonl | tail -n 1
