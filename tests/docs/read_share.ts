/**
 * Reads a share of the pages and types what they say: `read_share.ts SHARE PLACE`, with the place as
 * JSON. This process has to be on the reader's machine, and does nothing else. It fails if something
 * isn't as a page says.
 */

import project from "../../deno.json" with { type: "json" };
import { LOCAL_LAUNCHER } from "../../src/lab/host/launcher.ts";
import { spawnHere } from "../cli/run_here.ts";
import { NOT_RUN } from "./exceptions.ts";
import { commandLines } from "./page.ts";
import { Reader } from "./reader.ts";
import { type Place, Session } from "./session.ts";
import { readPages, sectionsOf } from "./typed_pages.ts";

/** Words of which the shell makes nothing else, but for single quotes. */
const PLAIN = /^mpcomm(?: (?:'[^']*'|[\w./:=,%@-]+))+$/;

/** A task of the project that runs the program. */
const TASK = /^npx -y deno@[\d.]+ task (\w+)$/;

/**
 * What needs the streams of a real process, for a command or for its program, and what kills or
 * stops processes.
 */
const NOT_HERE = / lock | member --| --(?:crash|stop) /;

LOCAL_LAUNCHER.spawn = spawnHere;

const [share, placeAsJson] = Deno.args as [string, string];
const given: Place = JSON.parse(placeAsJson);
// The commands that run in this process need the same secret as those in shells.
Deno.env.set("XDG_CONFIG_HOME", `${given.env.HOME}/.config`);

const pages = sectionsOf(share, await readPages());

// The first lab of this process compiles what all do. On a busy machine that takes so long that
// messages are given up which nobody sends again, and the pages show labs without a loss.
if (commandLines([...pages.values()].flat()).some(({ command }) => / lab\b/.test(command))) {
  const lab = openHere("mpcomm lab --peers 6 --messages 10 --interval 0-2ms --topology lan");
  await lab!.end();
}

for (const [path, sections] of pages) {
  const folder = await Deno.makeTempDir();
  Deno.chdir(folder);
  // Different pages start groups at the same addresses.
  const env = { ...given.env, XDG_STATE_HOME: await Deno.makeTempDir() };
  Deno.env.set("XDG_STATE_HOME", env.XDG_STATE_HOME);
  const place = { ...given, env, folder, prefix: [], open: openHere };
  await using reader = new Reader(place, NOT_RUN);
  try {
    for (const section of sections) await reader.read(section);
  } catch (error) {
    throw new Error(path, { cause: error });
  }
}
Deno.exit(0);

/** Runs a command line here; null if it takes a shell or a process of its own. */
function openHere(command: string): Session | null {
  const line = TASK.test(command) ? lineOfTask(TASK.exec(command)![1]!) : command;
  if (!PLAIN.test(line) || NOT_HERE.test(line)) return null;
  const words = line.match(/'[^']*'|\S+/g)!.map((word) => word.replaceAll("'", ""));
  return new Session(command, spawnHere(words.slice(1), {}, "merged"));
}

/** What a task comes to, as a command line of the program. Whether it starts is another test's. */
function lineOfTask(name: string): string {
  const tasks: Readonly<Record<string, string>> = project.tasks;
  return tasks[name]!.replace(/^deno run .* main\.ts /, "mpcomm ");
}
