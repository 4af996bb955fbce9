#!/bin/sh
# The key-value store of 14_store, now with --data. All three replicas are killed with kill -9, and only two
# are started again. Look at what they answer: the value has survived, and a retry of the request that wrote
# it gets the first answer instead of taking effect again.
dir=$(mktemp -d)
trap 'kill_all; rm -r "$dir"' EXIT
trap 'exit 1' INT TERM
export XDG_STATE_HOME="$dir/.state" # Where members record that their group has run.
export no_proxy=127.0.0.1 # For curl.

# Waits until a file says something, five minutes at most.
until_says() {
  tries=1500
  until grep -qsE "$1" "$2"; do
    # If a port was taken after all, try again with others.
    grep -qs 'in use' "$dir"/*.out && { kill_all; sh "$0"; exit; }
    [ $((tries -= 1)) -gt 0 ] || { cat "$dir"/*.out >&2; exit 1; }
    sleep 0.2
  done
}

replica() {
  : >"$dir/$1.out"
  python3 ../14_store/store.py "127.0.0.1:$((port + $2))" \
    --machines "$dir/machines.txt" --name "$1" --data "$dir/$1.data" >"$dir/$1.out" 2>&1 &
  replicas="$replicas $!"
}

# Kills the stores and their members.
kill_all() {
  members=$(for store in $replicas; do pgrep -P "$store"; done)
  # shellcheck disable=SC2086
  { kill -9 $members $replicas; wait; } 2>/dev/null
  replicas=
}

# Creates /sky at a replica, unless it exists, with a request ID.
create() {
  curl -sS -w '%{http_code}' -X PUT -d "$2" -H 'If-None-Match: *' -H "Idempotency-Key: $3" \
    -o /dev/null "127.0.0.1:$((port + $1))/sky"
}

# Ports that are rarely in use: three for HTTP, and three for the members.
port=$((10000 + $$ % 1000 * 10))
printf '%s 127.0.0.1:%s\n' ada $((port + 4)) ben $((port + 5)) cem $((port + 6)) >"$dir/machines.txt"
replica ada 1
replica ben 2
replica cem 3
for name in ada ben cem; do until_says 'Replicas: ada ben cem' "$dir/$name.out"; done
echo "Request 1 creates /sky at ada: $(create 1 blue request-1)"

kill_all
echo "All replicas were killed"
replica ben 2
replica cem 3
for name in ben cem; do until_says 'Replicas: ben cem' "$dir/$name.out"; done
echo "Ben and cem are back, and /sky is $(curl -sS "127.0.0.1:$((port + 2))/sky")"
echo "Request 1 is retried at cem, and gets its first answer: $(create 3 blue request-1)"
echo "Request 2 finds that /sky exists: $(create 3 blue request-2)"
echo "A different request can't use the ID of request 1: $(create 2 grey request-1)"
