/**
 * The shell scripts that tie a temporary deployment to its lab: the deployment outlives the ssh
 * connection, but not the lab.
 *
 * A watchdog, which is detached from any connection, stops the processes and removes the folder. It
 * does so on the lab's command, after too long without a heartbeat, or if the folder is removed. It
 * reads commands from the pipe `run/commands`, and holds the pipe `run/over` open until it exits. It
 * holds `run/input` too, because a pipe that nobody has open discards what was written to it.
 */

import { RUN_METADATA_FILE } from "../../../multicast/host/log_directory.ts";
import { shellQuote } from "../../../os/shell_quote.ts";
import { LOG_FOLDER, PROCESS_FUNCTIONS, REPORT_FILE } from "./deployed_scripts.ts";

/** Matches the path of a temporary deployment's folder. */
export const TEMPORARY_FOLDER_PATTERN = /\/mpcomm-[\da-f-]{36}$/;

/** The line that `HEARTBEAT_SCRIPT` prints once it has reached the watchdog. */
export const ATTACHED_LINE = "mpcomm-attached";

/** How long to wait after the end of input before checking whether sshd has exited. */
const SSHD_EXIT_WAIT_S = 1;

/** Stops the processes and removes the folder, except for results that haven't been fetched. */
const CLEAN_UP_FUNCTION = `clean_up() {
  unfetched=$(ls out/${LOG_FOLDER}/*/${RUN_METADATA_FILE} out/${REPORT_FILE} 2>/dev/null)
  stop '' 15
  rm -rf run log cache out/id
  [ -n "$unfetched" ] || { folder=$PWD; cd / && rm -rf "$folder"; }
}`;

/** $1 is the number of ticks without a heartbeat that is fatal, and $2 the seconds per tick. */
const WATCHDOG_SCRIPT = `${PROCESS_FUNCTIONS}
${CLEAN_UP_FUNCTION}
quiet=0
exec 8<>run/input 9<>run/over 3<>run/commands 4>run/commands
{ exec 3>&- 8>&- 9>&-; while sleep "$2" && echo tick >&4; do :; done; } &
while [ "$quiet" -lt "$1" ] && read -r word <&3 && [ -p run/commands ]; do
  case $word in
  tick) quiet=$((quiet + 1)) ;;
  alive) quiet=0 ;;
  end) break ;;
  esac
done
rm -f run/commands
clean_up
kill -s KILL 0`;

/** Returns a script that starts the watchdog, or else removes the new folder. */
export function startWatchdogScript(maxTicks: number, tickS: number): string {
  return `trap 'rm -rf "$PWD"' EXIT
mkfifo run/commands run/over run/input || exit 1
put run/watchdog ${shellQuote(WATCHDOG_SCRIPT)}
detach sh run/watchdog ${maxTicks} ${tickS} || exit 1
echo alive >run/commands # Blocks until the watchdog runs.
trap - EXIT`;
}

/**
 * Forwards the lab's commands to the watchdog, and exits with the watchdog, even if sshd hasn't
 * noticed that the connection is dead. If the input ends while sshd is alive, the lab has exited.
 * If sshd is gone as well, only the connection broke, and the watchdog keeps waiting.
 */
export const HEARTBEAT_SCRIPT = `${CLEAN_UP_FUNCTION}
[ -p run/commands ] || exit 1
# Opening one end of a pipe blocks until the other is open, so both are opened for a moment.
exec 5<>run/commands 6<>run/over 3>run/commands 4<run/over
exec 5>&- 6>&-
# Nobody reads this if the watchdog was killed, or the host rebooted.
(echo alive >&3) 2>/dev/null || { clean_up; exit 1; }
{ cat <&4; kill 0; } >/dev/null 2>&1 &
echo ${ATTACHED_LINE}
while read -r word; do echo "$word" >&3; done
sleep ${SSHD_EXIT_WAIT_S}
is_connected || kill 0
echo end >&3
wait`;
