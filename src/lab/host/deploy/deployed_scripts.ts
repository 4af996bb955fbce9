/** The shell scripts of {@linkcode DeployedHost}. */

import { OUTPUT_MARKER } from "../ssh/preamble.ts";
import { CHECK_FOLDER_SCRIPT } from "../../../os/secure_folder.ts";
import { ROLES } from "../../protocol/messages.ts";
import { DETACH_FUNCTION } from "../ssh/ssh_args.ts";

/** The name of the deployment folder in the user's home folder. */
export const DEPLOY_FOLDER = "mpcomm-deploy";
/** Where a run puts its report and its logs, relative to `out/`. */
export const REPORT_FILE = "report.html";
export const LOG_FOLDER = "logs";
/** The error that scripts print if the folder doesn't exist. */
export const NOT_DEPLOYED_ERROR = "nothing is deployed there";

/** Shell functions that find and stop the processes of the deployment in the working folder. */
export const PROCESS_FUNCTIONS = `short_sleep() { sleep 0.2 2>/dev/null || sleep 1; }
# Prints the IDs of the processes that have a file in the folder on their command line.
processes() {
  ps -A -ww -o pid= -o args= | FILE="$PWD/$1" awk 'index($0, ENVIRON["FILE"]) { print $1 }'
}
# Stops the processes that "processes" finds; kills them with their groups if they ignore SIGTERM
# during $2 short sleeps.
stop() {
  for signal in TERM KILL; do
    for pid in $(processes "$1"); do
      [ "$signal" = TERM ] || kill -s KILL -- "-$pid"
      kill -s "$signal" "$pid"
    done 2>/dev/null
    attempts=0
    while [ "$attempts" -lt "\${2:-50}" ] && [ -n "$(processes "$1")" ]; do
      short_sleep
      attempts=$((attempts + 1))
    done
  done
}
`;

/**
 * Shell functions shared by all scripts. No script may contain the deployment folder's full path,
 * or the function `processes` would match the shell that runs the script.
 */
export const SHELL_LIBRARY = `${DETACH_FUNCTION}${PROCESS_FUNCTIONS}${CHECK_FOLDER_SCRIPT}
umask 077
die() { echo "$1" >&2; exit 1; }
# Writes the line $2 to the file $1. Unlike some shells, cat reports a full disk.
put() { printf '%s\\n' "$2" | cat >"$1" || exit 1; }
# Succeeds while the ssh server's process for this connection is alive. Signals can't reach it if it
# runs as root, and ps can't see it if /proc hides other users' processes.
is_connected() { kill -0 "$PPID" 2>/dev/null || ps -p "$PPID" >/dev/null; }
# Succeeds if the process of role $1 is running, and sets $pid. The stored PID may have been reused.
is_running() {
  { read -r pid <"run/$1.pid"; } 2>/dev/null || return 1
  case $(ps -ww -o args= -p "$pid" 2>/dev/null) in
    *"$PWD/run/$1.sh"*) ;;
    *) return 1 ;;
  esac
}
# Gives a run an exit code if it ended without one, and logs the reason.
mark_run_aborted() {
  mv out/code.new out/code 2>/dev/null || return
  echo 'the run was killed, or the host was started again' >>out/stderr.txt
}
# Stops the process of role $1.
stop_role() { stop "run/$1.sh"; }
# Starts the process of role $1 with the script $2, as a systemd unit if possible.
# A temporary deployment gets none, because its watchdog must not die before its processes.
launch() {
  why=$(mpcomm_secure "$PWD" run) || die "can't keep mpcomm there safely: $why"
  rm -f "run/$1.pid" "run/$1.json"
  : >"run/$1.claims"
  claim "$1"
  put "run/$1.sh" "$2"
  user=$(id -u) root='sudo -n'
  [ "$user" != 0 ] || root=
  if [ ! -p run/over ] && [ -d /run/systemd/system ] && $root systemd-run --quiet --collect \
    --unit="mpcomm-deploy-$user-$1" --description="mpcomm $1, by mpcomm deploy" \
    --uid="$user" --gid="$(id -g)" --property=KillMode=mixed --property=TimeoutStopSec=10 \
    /bin/sh "$PWD/run/$1.sh" >/dev/null 2>&1; then :
  else detach sh "$PWD/run/$1.sh" || exit 1
  fi
  attempts=0
  until [ -s "run/$1.pid" ]; do
    [ "$attempts" -lt 50 ] || die "can't start a process there"
    short_sleep
    attempts=$((attempts + 1))
  done
}
# Reads the secret of role $1 from stdin. Sets $secret_changed if the stored secret differs.
# The secret never appears on a command line.
read_secret() {
  IFS= read -r secret || die 'the input is incomplete'
  secret_changed=
  [ "$secret" = "$(cat "run/$1.secret" 2>/dev/null)" ] || secret_changed=1
}
store_secret() {
  cat >"run/$1.secret" <<END || exit 1
$secret
END
}
# Serializes changes, because the shell of an interrupted call may still be running. A dead shell's
# lock is left in place, and the next shell takes the lock with the next number.
lock() {
  number=0
  until ln -s "$$" "run/lock.$number" 2>/dev/null; do
    [ -d run ] || die '${NOT_DEPLOYED_ERROR}'
    holder=$(readlink "run/lock.$number") || continue # It was released a moment ago.
    case $(ps -ww -o args= -p "$holder") in
      *${DEPLOY_FOLDER}*) short_sleep ;;
      *) number=$((number + 1)) ;;
    esac
  done
  lock_path=$PWD/run/lock.$number
  trap 'rm -f "$lock_path"' EXIT
}
`;

/**
 * Prints a line `run/ROLE.runs:PID` for each running process, and the contents of the state files
 * as `FILE:TEXT` lines. `run/fate` holds the fetch state and `out/words` the run's command line;
 * these names are stored on hosts, so they can't change.
 */
export const INSPECT_SCRIPT = `for role in ${ROLES.join(" ")}; do
  if is_running "$role"; then echo "run/$role.runs:$pid"
  elif [ "$role" = compare ] && [ -f out/id ] && [ ! -f out/code ]; then mark_run_aborted
  fi
  read_claims "$role"
  [ -z "$other_owners" ] || printf '%s\\n' "run/$role.others:$other_owners"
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
  [ -z "$other_owners" ] || { printf '%s\\n' "$role:$other_owners"; kept="$kept $role "; }
done
[ -n "$kept" ] || { stop ''; cd && rm -rf ~/${DEPLOY_FOLDER}; exit; }
for role in ${ROLES.join(" ")}; do
  case $kept in *" $role "*) unclaim "$role" && continue ;; esac
  stop_role "$role"
  rm -f "run/$role".*
  [ "$role" != compare ] || rm -rf out run/fate
done`;

/**
 * Prints a run's output from `$stdout_offset` and `$stderr_offset` to its end, and exits with its
 * exit code. It polls only once a second, so as not to disturb the measurement.
 */
export const FOLLOW_SCRIPT = `is_running compare || pid=
echo '${OUTPUT_MARKER}'
echo '${OUTPUT_MARKER}' >&2
# Prints the file $1 without its first $2 bytes.
show() {
  size=$(($(wc -c <"$1")))
  [ "$size" -le "$2" ] || tail -c "+$(($2 + 1))" "$1" | head -c "$((size - $2))"
}
while :; do
  [ -f out/code ]
  still_running=$?
  show "$(ls out/table.txt out/run.jsonl 2>/dev/null)" "$stdout_offset"
  stdout_offset=$size
  show out/stderr.txt "$stderr_offset" >&2
  stderr_offset=$size
  [ "$still_running" != 0 ] || exit "$(cat out/code)"
  kill -0 $pid 2>/dev/null || [ -f out/code ] || mark_run_aborted || [ -f out/code ] || exit 1
  sleep 1
  is_connected || exit 1
done`;
