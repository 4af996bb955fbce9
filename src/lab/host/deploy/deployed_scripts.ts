/** The shell scripts of {@linkcode DeployedHost}. */

import { RELAY_MARKER } from "../../../net/relay_frames.ts";
import { CHECK_FOLDER_SCRIPT } from "../../../os/secure_folder.ts";
import { ROLES } from "../../protocol/messages.ts";
import { DETACH_FUNCTION } from "../ssh/ssh_args.ts";

/** The name of the deployment folder in the user's home folder. */
export const DEPLOY_FOLDER = "mpcomm-deploy";
/** The error that scripts print if the folder doesn't exist. */
export const NOT_DEPLOYED_ERROR = "nothing is deployed there";
/**
 * Shell functions shared by all scripts. No script may contain the deployment folder's full path,
 * or the function `processes` would match the shell that runs the script.
 */
export const SHELL_LIBRARY = `${DETACH_FUNCTION}${CHECK_FOLDER_SCRIPT}
umask 077
die() { echo "$1" >&2; exit 1; }
nap() { sleep 0.2 2>/dev/null || sleep 1; }
# Writes the line $2 to the file $1. Unlike some shells, cat reports a full disk.
put() { printf '%s\\n' "$2" | cat >"$1" || exit 1; }
# Prints the IDs of the processes that have a file in the folder on their command line.
processes() {
  ps -A -ww -o pid= -o args= | FILE="$PWD/$1" awk 'index($0, ENVIRON["FILE"]) { print $1 }'
}
# Whether the process of a role runs; sets $pid. That ID may belong to another process by now.
runs() {
  { read -r pid <"run/$1.pid"; } 2>/dev/null || return 1
  case $(ps -ww -o args= -p "$pid" 2>/dev/null) in
    *"$PWD/run/$1.sh"*) ;;
    *"$PWD/"*" $1 "*) ;; # The deploy.sh of release b6ae84b starts processes without a shell.
    *) return 1 ;;
  esac
}
# Gives a run an exit code if it ended without one, and logs the reason.
conclude() {
  mv out/code.new out/code 2>/dev/null || return
  echo 'the run was killed, or the host was started again' >>out/stderr.txt
}
# Stops the processes that "processes" finds; kills them with their groups if they ignore SIGTERM.
stop() {
  for signal in TERM KILL; do
    for pid in $(processes "$1"); do
      [ "$signal" = TERM ] || kill -s KILL -- "-$pid"
      kill -s "$signal" "$pid"
    done 2>/dev/null
    naps=0
    while [ "$naps" -lt 50 ] && [ -n "$(processes "$1")" ]; do nap; naps=$((naps + 1)); done
  done
}
# Stops the process of role $1.
stop_role() {
  stop "run/$1.sh"
  naps=0
  while runs "$1" && [ "$naps" -lt 50 ]; do kill "$pid" && nap; naps=$((naps + 1)); done
}
# Starts the process of role $1 with the script $2, as a systemd unit if possible.
launch() {
  why=$(mpcomm_secure "$PWD" run) || die "can't keep mpcomm there safely: $why"
  rm -f "run/$1.pid" "run/$1.json"
  : >"run/$1.claims"
  claim "$1"
  put "run/$1.sh" "$2"
  user=$(id -u) root='sudo -n'
  [ "$user" != 0 ] || root=
  if [ -d /run/systemd/system ] && $root systemd-run --quiet --collect \
    --unit="mpcomm-deploy-$user-$1" --description="mpcomm $1, by mpcomm deploy" \
    --uid="$user" --gid="$(id -g)" --property=KillMode=mixed --property=TimeoutStopSec=10 \
    /bin/sh "$PWD/run/$1.sh" >/dev/null 2>&1; then :
  else detach sh "$PWD/run/$1.sh"
  fi
  naps=0
  until [ -s "run/$1.pid" ]; do
    [ "$naps" -lt 50 ] || die "can't start a process there"
    nap
    naps=$((naps + 1))
  done
}
# Reads the secret of role $1 from stdin; an empty line means none. Sets $renewed if the stored
# secret differs. The secret never appears on a command line.
read_secret() {
  IFS= read -r secret || die 'the input is incomplete'
  renewed=
  [ "$secret" = "$(cat "run/$1.secret" 2>/dev/null)" ] || renewed=1
}
keep_secret() {
  [ -n "$secret" ] || { rm -f "run/$1.secret"; return; }
  cat >"run/$1.secret" <<END || exit 1
$secret
END
}
# Lets one script at a time change things: the shell of an interrupted call may still be running. The
# lock of a dead shell stays, and the next shell takes the lock with the next number.
lock() {
  number=0
  until ln -s "$$" "run/lock.$number" 2>/dev/null; do
    [ -d run ] || die '${NOT_DEPLOYED_ERROR}'
    holder=$(readlink "run/lock.$number") || continue # It was released a moment ago.
    case $(ps -ww -o args= -p "$holder") in
      *${DEPLOY_FOLDER}*) nap ;;
      *) number=$((number + 1)) ;;
    esac
  done
  taken=$PWD/run/lock.$number
  trap 'rm -f "$taken"' EXIT
}
cd -P ~/${DEPLOY_FOLDER} 2>/dev/null || die '${NOT_DEPLOYED_ERROR}'
`;

/**
 * Prints a line `run/ROLE.runs:PID` for each running process, and the contents of the state files
 * as `FILE:TEXT` lines.
 */
export const INSPECT_SCRIPT = `for role in ${ROLES.join(" ")}; do
  if runs "$role"; then echo "run/$role.runs:$pid"
  elif [ "$role" = compare ] && [ -f out/id ] && [ ! -f out/code ]; then conclude
  fi
  read_claims "$role"
  [ -z "$who" ] || printf '%s\\n' "run/$role.others:$who"
  [ -z "$ours" ] || echo "run/$role.ours:"
done
[ -f run/fate ] || [ ! -f out/fetched ] || echo run/fate:fetched
grep -s '"listening"' run/*.json /dev/null
grep -s '' run/*.since run/*.sh run/*.secret run/fate out/id out/code out/words /dev/null
:`;

/**
 * Stops and removes each role that no other inventory claims, and prints the owners of the
 * remaining roles.
 */
export const REMOVE_SCRIPT = `mkdir -p run
lock
kept=
for role in ${ROLES.join(" ")}; do
  read_claims "$role"
  [ -z "$who" ] || { printf '%s\\n' "$role:$who"; kept="$kept $role "; }
done
[ -n "$kept" ] || { stop ''; cd && rm -rf ~/${DEPLOY_FOLDER}; exit; }
for role in ${ROLES.join(" ")}; do
  case $kept in *" $role "*) unclaim "$role" && continue ;; esac
  stop_role "$role"
  rm -f "run/$role".*
  [ "$role" != compare ] || rm -rf out run/fate
done`;

/**
 * Prints a run's output from beginning to end, and exits with its exit code. It polls only once a
 * second, so as not to disturb the measurement.
 */
export const FOLLOW_SCRIPT = `runs compare || pid=
echo '${RELAY_MARKER}'
echo '${RELAY_MARKER}' >&2
# Prints the file $1 without its first $2 bytes.
show() {
  size=$(($(wc -c <"$1")))
  [ "$size" -le "$2" ] || tail -c "+$(($2 + 1))" "$1" | head -c "$((size - $2))"
}
results=0 complaints=0
while :; do
  [ -f out/code ]
  over=$?
  show "$(ls out/table.txt out/run.jsonl 2>/dev/null)" "$results"
  results=$size
  show out/stderr.txt "$complaints" >&2
  complaints=$size
  [ "$over" != 0 ] || exit "$(cat out/code)"
  kill -0 $pid 2>/dev/null || [ -f out/code ] || conclude || [ -f out/code ] || exit 1
  sleep 1
  kill -0 "$PPID" 2>/dev/null || exit 1 # The connection is gone.
done`;
