#!/bin/sh
# Ada's machine stops while she holds the lock, for longer than her lease, so Ben gets the lock. When
# her machine continues, she doesn't know that and writes. Only the resource itself can refuse her:
# plain.txt accepts everything, but fenced_file.sh checks the fencing number. Look at the last line.
dir=$(mktemp -d)
export dir XDG_STATE_HOME="$dir"
trap 'kill -CONT $guard $lock $ada $command 2>/dev/null; kill $nodes $lock 2>/dev/null; wait; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM

# Waits until a file says something, five minutes at most.
until_says() {
  tries=600
  until grep -qsE "$1" "$2"; do
    [ $((tries -= 1)) -gt 0 ] || { echo "Not there: $1 in $2" >&2; cat "$2" >&2; exit 1; }
    sleep 0.5
  done
}

# Ports that are rarely in use.
port=$((10000 + $$ % 1000 * 10))
for name in ada ben cem; do
  echo "$name 127.0.0.1:$((port += 1))"
done >"$dir/machines"
for name in ada ben cem; do
  mpcomm tokenring --machines "$dir/machines" --name $name --pace 50ms --json --quiet \
    --start </dev/null >"$dir/$name.out" 2>&1 &
  nodes="$nodes $!"
  [ $name = ada ] && ada=$!
done

# If a port was taken after all, try again with others.
for name in ada ben cem; do until_says 'listening|in use' "$dir/$name.out"; done
grep -q 'in use' "$dir"/*.out && { sh "$0"; exit; }
until_says '"token"' "$dir/ada.out"

# What both do with the lock. Ada says who she is, and waits for a word.
cat >"$dir/write.sh" <<'END'
echo "$$ $PPID" >"$dir/$1.pids"
[ "$1" = ada ] && read -r _ <"$dir/go"
echo "$1" >"$dir/plain.txt"
sh fenced_file.sh "$dir/fenced" "$1" 2>&1 | sed "s/^/$1 is /"
echo written >"$dir/$1.done"
END
mkfifo "$dir/go"

both_have() {
  echo "plain.txt has $(cat "$dir/plain.txt"), the fenced file $(sh fenced_file.sh "$dir/fenced")"
}

mpcomm tokenring --machines "$dir/machines" --name ada lock -- sh "$dir/write.sh" ada 2>/dev/null &
lock=$!
until_says . "$dir/ada.pids"
read -r command guard <"$dir/ada.pids"

# All of Ada's machine: the guard too, which would have ended her command before the lease is over.
kill -STOP "$guard" "$lock" "$ada" "$command"
mpcomm tokenring --machines "$dir/machines" --name ben lock -- sh "$dir/write.sh" ben
echo "Ben has written: $(both_have)"

# Her command is the first that goes on.
kill -CONT "$command"
echo go >"$dir/go"
until_says written "$dir/ada.done"
echo "Ada has written: $(both_have)"
