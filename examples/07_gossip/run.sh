#!/bin/sh
# Four nodes form a tree: each one adds one other node, and rumors follow these links. Each says a
# word, and all hear every word. Then one is killed; the others notice, and say something. When it is
# started again, it gets everything that it missed: look at "dot is gone" in what Dot has heard.
dir=$(mktemp -d)
trap 'kill $nodes 2>/dev/null; wait; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM

# How many lines of a node's output match.
lines() {
  grep -csE "$2" "$dir/$1.out"
}

# Waits until so many do, five minutes at most.
until_lines() {
  tries=600
  until [ "$(lines "$2" "$3")" -ge "$1" ] 2>/dev/null; do
    [ $((tries -= 1)) -gt 0 ] || { echo "Not $1 times: $3" >&2; cat "$dir/$2.out" >&2; exit 1; }
    sleep 0.5
  done
}

# A node, and the one that it adds.
start_node() {
  rm -f "$dir/$1.in"
  mkfifo "$dir/$1.in"
  mpcomm gossip --machines "$dir/machines" --name "$1" --neighbors ${2:+--add "$2"} --json --quiet \
    <>"$dir/$1.in" >"$dir/$1.out" 2>&1 &
  nodes="$nodes $!"
}

say() {
  echo "say $2" >"$dir/$1.in"
}

# The texts that a node has heard.
heard() {
  sed -n 's/.*"event":"rumor".*"text":"\([^"]*\)".*/\1/p' "$dir/$1.out" | sort
}

# Ports that are rarely in use.
port=$((10000 + $$ % 1000 * 10))
for name in ada ben cem dot; do
  echo "$name 127.0.0.1:$((port += 1))"
done >"$dir/machines"

start_node ada
start_node ben ada
start_node cem ada
start_node dot ben
dot=$!

# If a port was taken after all, try again with others.
for name in ada ben cem dot; do until_lines 1 $name 'listening|in use'; done
grep -q 'in use' "$dir"/*.out && { sh "$0"; exit; }

for name in ada ben cem dot; do
  until_lines 3 $name '"up"'
done
echo "All know all"

for name in ada ben cem dot; do
  say $name "$name was here"
done
for name in ada ben cem dot; do
  until_lines 4 $name '"rumor"'
  echo "$name has heard $(lines $name '"rumor"') words"
done

{ kill -9 $dot; wait $dot; } 2>/dev/null
until_lines 1 ada '"dot","state":"down"'
say ada "dot is gone"
until_lines 5 cem '"rumor"'

start_node dot ben
until_lines 5 dot '"rumor"'
echo "Dot is back, and has heard:"
heard dot
