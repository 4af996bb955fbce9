#!/bin/sh
# Three machines have the same job in their crontab, but only one of them runs it at a time. On each,
# a node of the ring runs as a service, and the crontab has a line that asks the node for the lock:
#
#   0 3 * * *  /usr/local/bin/mpcomm tokenring --machines /etc/mpcomm/machines.txt --name ada lock --try -- backup
#
# The line takes the lease from its node. These nodes share a machine, so they ask for the 10 s that
# separate machines have by default, which let the job survive a pause or a short outage.
#
# Look at the exit codes, and at what cron would mail, which is everything that a line prints. "One
# at a time" doesn't mean "once a night": if the job ends before another machine's clock reaches
# 3:00, it runs there again.
dir=$(mktemp -d)
export dir XDG_STATE_HOME="$dir"
trap 'kill $nodes 2>/dev/null; wait; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM

# Waits until a file says something, five minutes at most.
until_says() {
  tries=600
  until grep -qsE "$1" "$2"; do
    [ $((tries -= 1)) -gt 0 ] || { echo "Not there: $1 in $2" >&2; cat "$2" >&2; exit 1; }
    sleep 0.5
  done
}

# The services. The same file for all, with ports that are rarely in use.
port=$((10000 + $$ % 1000 * 10))
for name in ada ben cem; do
  echo "$name 127.0.0.1:$((port += 1))"
done >"$dir/machines"
for name in ada ben cem; do
  mpcomm tokenring --machines "$dir/machines" --name $name --pace 50ms --lease 10s \
    --start --json --quiet </dev/null >"$dir/$name.out" 2>&1 &
  nodes="$nodes $!"
done

# If the ports were somebody's all the same: once more, with others.
for name in ada ben cem; do until_says 'listening|in use' "$dir/$name.out"; done
grep -q 'in use' "$dir"/*.out && { sh "$0"; exit; }
for name in ada ben cem; do until_says '"ada","ben","cem"' "$dir/$name.out"; done

# The job: it writes down its fencing number, and takes its time. Ben's disk is too small for it.
cat >"$dir/backup" <<'END'
echo "$MPCOMM_FENCE" >>fences
until [ -e "end of $1" ]; do sleep 0.5; done
[ "$1" = ada ] || { echo "The disk is full"; exit 5; }
END

# What cron does: runs a line of the crontab, and mails what it prints.
cron() {
  line="mpcomm tokenring --machines machines --name $1 $2"
  mail=$(cd "$dir" && sh -c "$line" 2>&1)
  echo "$1, $2: exit code $?, cron mails: ${mail:-nothing}"
}

# The clock strikes at Ada's machine first. Ben doesn't wait, Cem waits for so long.
cron ada 'lock --try -- sh backup ada' &
ada=$!
until_says . "$dir/fences"
cron ben 'lock --try -- sh backup ben'
cron cem 'lock --timeout 5s -- sh backup cem'

# Ben waits long enough: when Ada's job ends, his begins. It fails, with its own exit code and words.
cron ben 'lock --timeout 20s -- sh backup ben' &
ben=$!
: >"$dir/end of ada"
wait $ada
: >"$dir/end of ben"
wait $ben

sort -n -u -c "$dir/fences" &&
  echo "$(grep -c . "$dir/fences") backups, the second with a higher MPCOMM_FENCE"
