/**
 * The shell scripts that supervise a lab's processes on a host. The processes outlive the ssh
 * connection, but not the lab.
 *
 * The supervisor is a shell that is detached from any connection. It holds its children's stdin
 * open, so they exit whenever it does. It exits on the lab's command, or when heartbeats have
 * stopped for too long. Its files are in one folder, which it removes on exit:
 *
 * - `secret`: the group's secret, or an empty line if the group is open;
 * - `ask`: a pipe for commands to the supervisor;
 * - `over`: a pipe that closes when the supervisor exits;
 * - `N.sh`, `N.in`, `N.out`, `N.err`, `N.code`: the script, streams and exit code of process N;
 * - `N.run`: a pipe that closes when process N exits. The pipe is removed just before it closes, so
 *   a reader never blocks after the process has exited.
 *
 * All per-connection scripts exit with the supervisor, even if the host hasn't noticed that their
 * connection is dead.
 *
 * If the lab's input ends while `sshd` is alive, the lab has exited. If `sshd` is gone as well,
 * only the connection broke, and the supervisor waits. Output goes to files, because a hung
 * connection would otherwise stop the experiment.
 */

import { RELAY_MARKER } from "../../../net/relay_frames.ts";
import { shellQuote } from "../../../os/shell_quote.ts";
import { DETACH_FUNCTION } from "../ssh/ssh_args.ts";

/**
 * The file descriptors with which the supervisor holds its children's stdin open. Their number
 * limits how many children can run concurrently. Shells only support single-digit descriptors.
 */
export const INPUT_FDS: readonly number[] = [4, 5, 6, 7, 8];

/** Matches the path of a supervisor's folder. Removing the folder stops the supervisor. */
export const SUPERVISOR_FOLDER_PATTERN = /\/mpcomm-[\da-f-]{36}$/;

/** Precedes the folder's path in the output of `startScript` and `resumeScript`. */
export const FOLDER_PREFIX = "mpcomm-folder ";

/** Precedes a process's exit code and the length of its output. */
export const EXIT_PREFIX = "mpcomm-ended ";

export const SUPERVISOR_GONE_ERROR =
  "the lab's processes on this host have stopped: the host rebooted, or had no contact with this " +
  "machine for too long";

/** The grace period for processes to exit. */
const EXIT_GRACE_S = 3;
/** How long to wait after the end of input before checking whether sshd has exited. */
const SSHD_EXIT_WAIT_S = 1;
/** The number of stderr lines to forward from a process. */
const STDERR_TAIL_LINES = 50;

/**
 * The supervisor's script. $1 is the number of ticks without a heartbeat after which the supervisor
 * exits, and $2 is the number of seconds per tick.
 */
const SUPERVISOR_SCRIPT = `folder=$PWD processes= quiet=0
finish() { cd / && rm -rf "$folder"; kill -s KILL 0; }
exec 3<>ask 9<>over
{ while sleep "$2" && echo tick; do :; done >ask; } 3>&- 9>&- &
while [ "$quiet" -lt "$1" ] && read -r word number input <&3; do
  case $word in
  tick)
    quiet=$((quiet + 1))
    [ -p ask ] || break ;; # The folder was removed.
  alive) quiet=0 ;;
  start)
    eval "exec $input<>$number.in"
    {
      trap : TERM # Survive, to record the exit code.
      exec 9<>"$number.run"
      sh "./$number.sh" <"$number.in" >"$number.out" 2>"$number.err" 9>&-
      echo "$?" >"$number.code"
      rm "$number.run"
    } 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&- &
    processes="$processes $!" ;;
  end) break ;;
  esac
done
trap '' TERM
kill 0 # Stops all children.
{ sleep ${EXIT_GRACE_S}; finish; } &
[ -z "$processes" ] || wait $processes # A bare wait would include the sleep.
finish`;

/**
 * Forwards the lab's commands to the supervisor. End of input means either that the lab has exited,
 * or that the connection has broken. The script can distinguish the two, because sshd exits if the
 * connection has broken.
 */
const CONTROL_SCRIPT = `{ cat over; kill 0; } >/dev/null 2>&1 &
exec 3>ask
echo alive >&3
echo "${FOLDER_PREFIX}$PWD"
while read -r word; do echo "$word" >&3; done
sleep ${SSHD_EXIT_WAIT_S}
kill -0 "$PPID" 2>/dev/null || kill 0
echo end >&3
wait`;

/**
 * Returns a script that starts a supervisor. The supervisor exits after `maxTicks` ticks without a
 * heartbeat. The script reads the secret from its first input line, so that the secret doesn't
 * appear on any command line.
 */
export function startScript(maxTicks: number, tickS: number): string {
  return `${DETACH_FUNCTION}umask 077
IFS= read -r secret || exit 1
folder=\${TMPDIR:-/tmp}/mpcomm-${crypto.randomUUID()}
mkdir "$folder" && cd "$folder" && mkfifo ask over && cat >secret <<END || exit 1
$secret
END
printf %s ${shellQuote(SUPERVISOR_SCRIPT)} >supervisor || exit 1
detach sh ./supervisor ${maxTicks} ${tickS} || { cd / && rm -rf "$folder"; exit 1; }
${CONTROL_SCRIPT}`;
}

/** Returns a script that reattaches to a running supervisor. */
export function resumeScript(folder: string): string {
  return `${buildCdCommand(folder)}${CONTROL_SCRIPT}`;
}

/**
 * Returns a script that starts process `processNumber` unless it has already been started, and
 * streams the process's output from the byte `offset`. When the process exits, the script prints
 * the tail of the process's stderr and the total output length to stderr. The script's stdin is
 * passed to the process.
 *
 * @param inputFd One of {@linkcode INPUT_FDS} that no running process uses.
 */
export function followScript(
  folder: string,
  processNumber: number,
  inputFd: number,
  script: string,
  offset: number,
): string {
  return `${buildCdCommand(folder)}if [ ! -f ${processNumber}.sh ]; then
  mkfifo ${processNumber}.in ${processNumber}.run && : >${processNumber}.out && printf %s ${
    shellQuote(script)
  } >${processNumber}.sh || exit 1
  echo start ${processNumber} ${inputFd} >ask
fi
echo '${RELAY_MARKER}'
echo '${RELAY_MARKER}' >&2
tail -c +${offset + 1} -f ${processNumber}.out &
{
  cat ${processNumber}.run 2>/dev/null
  tail -n ${STDERR_TAIL_LINES} ${processNumber}.err
  echo "${EXIT_PREFIX}$(cat ${processNumber}.code) $(wc -c <${processNumber}.out)"
  cat over 2>/dev/null
  kill 0
} >&2 &
cat 1<>${processNumber}.in
kill 0`;
}

function buildCdCommand(folder: string): string {
  return `cd ${shellQuote(folder)} 2>/dev/null || { echo ${
    shellQuote(SUPERVISOR_GONE_ERROR)
  } >&2; exit 1; }\n`;
}
