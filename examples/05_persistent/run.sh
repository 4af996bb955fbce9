#!/bin/sh
# Ben is away, and gets the messages he missed when he comes back. Then he and the coordinator are
# killed, and still both logs have every message that was sent meanwhile: once, and in the same
# sequence. Look at the numbers. (participant.py in this folder is a participant in another language;
# this script doesn't need it.)
dir=$(mktemp -d)
end() {
  for process in $participants $coordinator; do kill "$process" && wait "$process"; done
  rm -r "$dir"
}
trap 'end 2>/dev/null' EXIT
trap 'exit 1' INT TERM

# Waits until a file says something, five minutes at most.
until_says() {
  tries=600
  until grep -qsE "$1" "$2"; do
    [ $((tries -= 1)) -gt 0 ] || { echo "Not there: $1 in $2" >&2; cat "$2" >&2; exit 1; }
    sleep 0.5
  done
}

coordinator() {
  : >"$dir/coordinator" # What the one before has said there.
  mpcomm coordinator --listen "$address" --td 600 --store "$dir/group.db" --json --quiet \
    </dev/null >"$dir/coordinator" 2>&1 &
  coordinator=$!
  until_says 'listening|in use' "$dir/coordinator"
}

# Stays online, since nothing tells it to stop.
participant() {
  id=$1
  shift
  mpcomm participant --id "$id" --log "$dir/$id.log" --coordinator "$address" --quiet "$@" \
    </dev/null >"$dir/$id.out" 2>&1 &
  participants="$participants $!"
}

# A port that is rarely in use; if it is taken after all, try again with another.
address=127.0.0.1:$((10000 + $$ % 1000 * 10))
coordinator
grep -q 'in use' "$dir/coordinator" && { sh "$0"; exit; }

participant ben --exec 'join; disconnect'
wait $! # He is offline, and there is nothing more to do.
participant ada --exec 'join; msend Ben is away; msend He misses this too'
until_says 'misses this' "$dir/ada.log"
participant ben --exec 'join; msend I am back'
ben=$!
until_says 'am back' "$dir/ben.log"

{ kill -9 $ben $coordinator; wait $ben $coordinator; } 2>/dev/null
coordinator
printf 'Where is Ben?\nAnd what happened?\n' |
  mpcomm participant --id ada --coordinator "$address" --quiet msend --stdin
participant ben --exec 'join; msend I was killed'
until_says 'was killed' "$dir/ben.log"
until_says 'was killed' "$dir/ada.log"

# Number, sender and text; lines with # are remarks about where a log begins.
grep -v '^#' "$dir/ada.log" >"$dir/ada"
grep -v '^#' "$dir/ben.log" >"$dir/ben"
cut -f 1,3,4 "$dir/ben"
cmp "$dir/ada" "$dir/ben" && echo "Ada has logged the same."
