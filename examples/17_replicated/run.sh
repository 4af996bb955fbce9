#!/bin/sh
# Three coordinators share a store on three NATS servers. While Ben is away, the coordinator that
# leads and a server are killed. Ada goes on sending, and Ben gets everything when he comes back.
# Look at what an acknowledgement means: that depends on the servers.
PATH=$PATH:/usr/sbin # Where Debian has nats-server.
dir=$(mktemp -d)
end() {
  for file in "$dir"/*.pid; do kill -9 "$(cat "$file")" && wait "$(cat "$file")"; done
  rm -r "$dir"
}
trap 'end 2>/dev/null' EXIT
trap 'exit 1' INT TERM

# Starts a process under a name.
start() {
  name=$1
  shift
  "$@" </dev/null >"$dir/$name.out" 2>&1 &
  echo $! >"$dir/$name.pid"
}

crash() {
  { kill -9 "$(cat "$dir/$1.pid")" && wait "$(cat "$dir/$1.pid")"; } 2>/dev/null
  rm "$dir/$1.pid"
}

# Waits until a file says something, five minutes at most.
until_says() {
  tries=600
  until grep -qsE "$1" "$2"; do
    [ $((tries -= 1)) -gt 0 ] || { echo "Not there: $1 in $2" >&2; cat "$2" >&2; exit 1; }
    sleep 0.5
  done
}

# Ports that are rarely in use; if one is taken after all, try again with others.
base=$((10000 + $$ % 490 * 20))
three() { echo "${2}127.0.0.1:$(($1 + 1)),${2}127.0.0.1:$(($1 + 2)),${2}127.0.0.1:$(($1 + 3))"; }
servers=$(three $base)
monitors=$(three $((base + 4)))
routes=$(three $((base + 8)) nats://)
coordinators=$(three $((base + 12)))

export GOMAXPROCS=1 # Avoids a race at the start of NATS 2.10.23 to 2.10.29.
export XDG_STATE_HOME="$dir" # Each run has a new store.
config=nats.conf level=disk
# Before 2.10, NATS can't sync.
nats-server -t -c $config >/dev/null 2>&1 || config=/dev/null level=majority
for i in 1 2 3; do
  start "server$i" nats-server -c $config --jetstream --store_dir "$dir/n$i" --name "n$i" \
    --addr 127.0.0.1 --port $((base + i)) --http_port $((base + 4 + i)) \
    --cluster_name example --cluster "nats://127.0.0.1:$((base + 8 + i))" --routes "$routes"
  until_says 'is ready|in use' "$dir/server$i.out"
done
for i in 1 2 3; do # One after the other, so the first one leads.
  grep -q 'in use' "$dir"/*.out && { sh "$0"; exit; }
  start "coordinator$i" mpcomm coordinator --listen "127.0.0.1:$((base + 12 + i))" --td 600 \
    --store "nats://$servers" --monitor "$monitors" --acknowledge $level
  until_says 'leads|in use' "$dir/coordinator$i.out"
done
mpcomm coordinator status --coordinator "$coordinators" | grep '^Acknowledged'

mpcomm participant --id ben --log "$dir/ben.log" --coordinator "$coordinators" --quiet \
  --exec 'join; disconnect' </dev/null
start ada mpcomm participant --id ada --log "$dir/ada.log" --coordinator "$coordinators" \
  --exec 'join; msend Ben is away'
until_says 'is away' "$dir/ada.log"

for victim in coordinator1 server3; do
  crash $victim
  echo "$victim was killed" | mpcomm participant --id ada --coordinator "$coordinators" \
    --timeout 5m --quiet msend --stdin 2>/dev/null
done

start ben mpcomm participant --id ben --log "$dir/ben.log" --coordinator "$coordinators" \
  --timeout 5m --exec 'join; msend I am back'
until_says 'am back' "$dir/ben.log"
until_says 'am back' "$dir/ada.log"
for id in ada ben; do grep -v '^#' "$dir/$id.log" >"$dir/$id"; done
cut -f 1,3,4 "$dir/ben"
cmp "$dir/ada" "$dir/ben" && echo "Ada has logged the same."
