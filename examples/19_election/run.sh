#!/bin/sh
# Three candidates elect a leader with elect.py. The leader is killed, and another takes over. Then all are
# killed and started again. Look at the fencing numbers: each leader's is higher than all before it, also
# after the whole group was down, so a resource can refuse the writes of a former leader.
dir=$(mktemp -d)
trap 'kill_candidates ada ben cem; wait 2>/dev/null; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM
export XDG_STATE_HOME="$dir/.state"
export PYTHONPATH=../14_store # For mpcomm.py.

start_candidates() {
  for name in ada ben cem; do
    python3 elect.py --machines "$dir/machines.txt" --name $name --data "$dir/$name.data" \
      >>"$dir/leaders" 2>>"$dir/errors" &
    echo $! >"$dir/$name.pid"
  done
}

# Kills the programs and their members.
kill_candidates() {
  : >"$dir/leaders"
  programs=$(for name; do cat "$dir/$name.pid" && rm "$dir/$name.pid"; done 2>/dev/null)
  members=$(for program in $programs; do pgrep -P "$program"; done)
  # shellcheck disable=SC2086
  [ -z "$programs" ] || { kill -9 $members $programs; wait $programs; } 2>/dev/null
}

# Waits for a new leader, five minutes at most, and compares its number with the previous one.
await_leader() {
  tries=1500
  until [ -s "$dir/leaders" ]; do
    # If a port was taken after all, try again with others.
    grep -qs 'in use' "$dir/errors" && { kill_candidates ada ben cem; sh "$0"; exit; }
    [ $((tries -= 1)) -gt 0 ] || { cat "$dir/errors" >&2; exit 1; }
    sleep 0.2
  done
  previous=${fence:-0}
  read -r leader _ _ _ fence <"$dir/leaders"
  [ "$fence" -gt "$previous" ] || { echo "Fence $fence came after $previous" >&2; exit 1; }
}

# Ports that are rarely in use.
port=$((10000 + $$ % 1000 * 10))
printf '%s 127.0.0.1:%s\n' ada $port ben $((port + 1)) cem $((port + 2)) >"$dir/machines.txt"
start_candidates
await_leader
echo "The first leader has fence $fence"

kill_candidates "$leader"
await_leader
echo "It was killed, and its successor has a higher one: fence $fence"

kill_candidates ada ben cem
start_candidates
await_leader
echo "All were killed and started again, and the next leader has a higher one: fence $fence"
