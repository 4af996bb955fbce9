#!/bin/sh
# Three replicas of a key-value store, which is written in Python, answer six clients over HTTP. One is
# killed with kill -9, the others go on, and it comes back with everything. Look at the last line: did
# every read find the latest write, whichever replica was asked?
#
# store.py is the store. It takes part in a group with mpcomm.py, which is the package in
# clients/python as one file. Both need Python 3.9 or newer.
dir=$(mktemp -d)
trap 'kill $replicas $manager 2>/dev/null; wait; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM
export XDG_STATE_HOME="$dir/.state" # Where members record that their group has run.

# Waits until a file says something, five minutes at most.
until_says() {
  tries=600
  until grep -qsE "$1" "$2"; do
    [ $((tries -= 1)) -gt 0 ] || { echo "Not there: $1 in $2" >&2; cat "$2" >&2; exit 1; }
    sleep 0.5
  done
}

replica() {
  python3 store.py "127.0.0.1:$((port + $2))" --manager "127.0.0.1:$port" --group store --name "$1" \
    >"$dir/$1" 2>&1 &
  replicas="$replicas $!"
}

# Ports that are rarely in use; if one is taken after all, once more with others.
port=$((10000 + $$ % 1000 * 10))
mpcomm manager --listen "127.0.0.1:$port" --state "$dir/manager.json" --json --quiet </dev/null >"$dir/manager" 2>&1 &
manager=$!
until_says 'listening|in use' "$dir/manager"
replica ada 1
replica ben 2
ben=$!
replica cem 3
for name in ada ben cem; do until_says 'Replicas: .* .* |in use' "$dir/$name"; done
grep -q 'in use' "$dir"/* && { sh "$0"; exit; }
a=127.0.0.1:$((port + 1)) b=127.0.0.1:$((port + 2)) c=127.0.0.1:$((port + 3))

: >"$dir/history"
python3 load.py "$dir/history" 3000 $a $b $c &
load=$!
until [ "$(grep -c . "$dir/history")" -gt 1000 ]; do sleep 0.1; done
{ kill -9 $ben; wait $ben; } 2>/dev/null
wait $load
until_says 'ada cem$' "$dir/ada"
echo "Ben was killed, and the others went on: $(tail -n 1 "$dir/ada")"

: >"$dir/ben" # What it had said before doesn't count.
replica ben 2
until_says 'Replicas: .* .* ' "$dir/ben"
python3 load.py "$dir/history" 1000 $b
echo "Ben is back, and answers: $(tail -n 1 "$dir/ben")"

mpcomm judge "$dir/history"
