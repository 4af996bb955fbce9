/**
 * mpcomm with all of a lab's processes in one process, for scripts that start nothing else. They
 * behave the same over the same sockets, and start in a hundredth of the time.
 */

import { COMMANDS } from "../../../main.ts";
import { runToExit } from "../../../src/app/cli/program.ts";
import { LOCAL_LAUNCHER } from "../../../src/lab/host/launcher.ts";
import { spawnHere } from "../../cli/run_here.ts";

LOCAL_LAUNCHER.spawn = spawnHere;
await runToExit(COMMANDS, Deno.args);
