/**
 * Writes runs to folders of logs, as `log_directory.ts` reads them.
 *
 * The folder is the user's, who may keep other things in it. So a run is only replaced if its
 * `run.json` names its files and they still have the size that it says: whatever else is there is
 * never removed or overwritten.
 *
 * A run is written to a folder of its own inside its place, `run.json` last, and takes the place of
 * an older run when it is complete. If the process is killed while that happens, the next command
 * that writes a run there finishes it. At each moment, `run.json` names all logs beside it. A run that left no events (say,
 * because its processes were busy) replaces nothing.
 *
 * @module
 */

import type { Journal } from "../../core/history/journal.ts";
import { formatJournal } from "../../core/history/json_lines.ts";
import { isObject, type JsonObject, parseObject } from "../../core/history/json_values.ts";
import type { NetworkTrace } from "../../core/history/network_trace.ts";
import { formatRunFacts, type RunFacts } from "../../core/history/run.ts";
import { readBoundedFile, writeChunks } from "../../core/host/files.ts";
import { pause } from "../../core/host/pause.ts";
import type { Millis, Order } from "../../core/protocol/process.ts";
import { TransientError, unlessTransient } from "../../core/host/transient_error.ts";
import { haveChanged } from "../history/group_views.ts";
import { formatNetworkTrace } from "../history/network_trace_file.ts";
import {
  FACTS_FILE,
  isRunFile,
  list,
  listFiles,
  MAX_FACTS_BYTES,
  naming,
  processInName,
  TRACE_FILE,
} from "./log_directory.ts";

/** Where a run is written before it takes its place. No reader looks there. */
const DRAFT = ".unfinished";

/** How long to wait while another command writes to the same folder. */
const PATIENCE_MS: Millis = 20_000;
const POLL_MS: Millis = 50;

/** The folder for the runs of a command's first, second or later round. */
export function roundFolder(dir: string, round: number): string {
  return round === 1 ? dir : `${dir}/round-${round}`;
}

/**
 * Makes sure that runs of these orders can be written to a folder, in its first and later rounds. Changes
 * nothing.
 *
 * @throws {Error} There is a file that isn't ours and would be taken for a part of the run, or the
 * folder can't be used; the message names it in one line.
 */
export async function checkRoom(dir: string, orders: readonly string[]): Promise<void> {
  for (const round of await roundsIn(dir)) {
    const present = await list(round, ({ isDirectory }) => isDirectory);
    for (const order of orders.filter((order) => present.includes(order))) {
      const directory = `${round}/${order}`;
      await alone(directory, () => refuseForeign(directory));
    }
  }
}

/**
 * Writes a run to `DIR/<order>`, and returns that folder. It replaces the run there, and those of
 * the same order in later rounds.
 *
 * @param trace What the network did; null if it wasn't observed.
 * @throws {Error} A file can't be written, or the run left no events and there is an earlier one; the
 * message names it.
 */
export async function writeRun(
  dir: string,
  order: Order,
  journals: Iterable<Journal>,
  facts: RunFacts,
  trace: NetworkTrace | null = null,
): Promise<string> {
  const directory = `${dir}/${order}`;
  await Deno.mkdir(directory, { recursive: true }).catch(() => {}); // Writing there says why.
  return await alone(directory, async () => {
    const draft = await beginRun(dir, order);
    try {
      await writeFiles(draft, journals, facts, trace);
    } catch (error) {
      await removeDraft(draft).catch(() => {}); // The disk may be full.
      throw error;
    }
    return await finishRun(dir, order);
  });
}

/** Works on a run's folder while no other command does.
 *
 * @throws {Error} naming the folder, if another one takes too long. */
async function alone<T>(directory: string, work: () => Promise<T>): Promise<T> {
  using folder = await Deno.open(directory).catch(() => null); // Windows can't open folders.
  const end = performance.now() + PATIENCE_MS;
  while (folder !== null && !await folder.tryLock(true)) {
    if (performance.now() > end) {
      throw new TransientError(`Another command is writing to ${directory}`);
    }
    await pause(POLL_MS);
  }
  return await work();
}

async function writeFiles(
  draft: string,
  journals: Iterable<Journal>,
  facts: RunFacts,
  trace: NetworkTrace | null,
): Promise<void> {
  const events: (number | null)[] = Array(facts.processes).fill(null);
  const files: Record<string, number> = {};
  const write = async (name: string, texts: Iterable<string>) => {
    const file = `${draft}/${name}`;
    await naming(file, () => writeChunks(file, texts));
    files[name] = (await Deno.stat(file)).size;
  };
  const all = [...journals];
  const hasViews = haveChanged(all, facts.processes);
  for (const journal of all) {
    const { process, length, views } = journal;
    events[process] = length;
    await write(`${process}.jsonl`, formatJournal(journal, 0, length, hasViews ? views : []));
  }
  if (trace !== null) await write(TRACE_FILE, formatNetworkTrace(trace));
  const metadata = { ...facts.metadata, files };
  await write(FACTS_FILE, [formatRunFacts({ ...facts, events, metadata })]);
}

/** Begins to write a run to `DIR/<order>`. Returns the folder for its files, of which `run.json` has
 * to be the last.
 *
 * @throws {Error} It fails; the message names the file. */
export async function beginRun(dir: string, order: string): Promise<string> {
  const draft = `${dir}/${order}/${DRAFT}`;
  // If that fails, the new run replaces both, or `finishRun` reports the same obstacle.
  await takePlace(`${dir}/${order}`).catch(() => {});
  await naming(draft, async () => {
    await removeDraft(draft);
    await Deno.mkdir(draft, { recursive: true });
  });
  return draft;
}

/** Has the run that was written take its place. Returns its folder.
 *
 * @throws {Error} It fails, or the run left no events and there is an earlier one; the message names the
 * file or folder. */
export async function finishRun(dir: string, order: string): Promise<string> {
  const directory = `${dir}/${order}`;
  if (!await takePlace(directory)) {
    throw new Error(`The run left no events, so ${directory} keeps the earlier one`);
  }
  for (const round of (await roundsIn(dir)).slice(1)) {
    if (!(await list(round, ({ isDirectory }) => isDirectory)).includes(order)) continue;
    await removeRun(`${round}/${order}`);
    await removeDraft(`${round}/${order}/${DRAFT}`);
    for (const folder of [`${round}/${order}`, round]) {
      await Deno.remove(folder).catch(() => {}); // Unless there is something else in it.
    }
  }
  return directory;
}

/** Whether a file of this name may be part of a run that mpcomm writes. */
export function isOfRun(name: string): boolean {
  return name === FACTS_FILE || name === TRACE_FILE || processInName(name) !== undefined;
}

/** The folder itself, and those in it for later rounds. */
async function roundsIn(dir: string): Promise<string[]> {
  const names = await list(dir, ({ isDirectory }) => isDirectory);
  return [dir, ...names.filter((name) => /^round-\d+$/.test(name)).map((name) => `${dir}/${name}`)];
}

/** Moves a draft's files to its run's folder, in place of an older run's. Does nothing if there is
 * no complete draft, and goes on where a killed process left off. Returns false if the older run
 * stays, because the new one has no events. */
async function takePlace(directory: string): Promise<boolean> {
  const draft = `${directory}/${DRAFT}`;
  const facts = await readFacts(draft);
  const older = await readFacts(directory);
  const staysOut = facts !== null && !isWorthKeeping(facts) &&
    older !== null && isWorthKeeping(older);
  if (facts !== null && !staysOut) {
    await refuseForeign(directory, `; the new logs are in ${draft}`);
    if (facts !== older) await removeRun(directory);
    await naming(directory, async () => {
      await Deno.writeTextFile(`${draft}/copy`, facts);
      await Deno.rename(`${draft}/copy`, `${directory}/${FACTS_FILE}`);
      for (const name of (await listFiles(draft)).filter(isOfRun)) {
        if (name !== FACTS_FILE) await Deno.rename(`${draft}/${name}`, `${directory}/${name}`);
      }
    });
  }
  await removeDraft(draft);
  return !staysOut;
}

/** Whether a run has events, or all its processes finished without any. */
function isWorthKeeping(facts: string): boolean {
  const { events, incomplete } = parseObject(facts);
  const hasIncomplete = Array.isArray(incomplete) && incomplete.length > 0;
  return !hasIncomplete || !Array.isArray(events) || events.some(Boolean);
}

async function removeDraft(draft: string): Promise<void> {
  try {
    await Deno.remove(draft, { recursive: true });
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
}

/** @throws {Error} if there is a file that would be read with the run, and isn't ours. */
async function refuseForeign(directory: string, more = ""): Promise<void> {
  const own = await ownFiles(directory);
  const names = (await listFiles(directory)).filter(isRunFile);
  const foreign = names.find((name) => !own.includes(name));
  if (foreign === undefined) return;
  throw new Error(
    `${directory}/${foreign} isn't as mpcomm wrote it, and would be read as a part of the new run: ` +
      `move it away, or use another folder${more}`,
  );
}

/** Removes a run's own files. */
async function removeRun(directory: string): Promise<void> {
  for (const name of await ownFiles(directory)) {
    await naming(`${directory}/${name}`, () => Deno.remove(`${directory}/${name}`));
  }
}

/** The files in a run's folder that are as mpcomm wrote them; `run.json`, which proves it, last. */
async function ownFiles(directory: string): Promise<string[]> {
  const facts = parseObject(await readFacts(directory) ?? "{}");
  const { files, events, version } = facts;
  // People may write a run.json too, but without these.
  if (!isObject(files) && !(Array.isArray(events) && typeof version === "string")) return [];
  const own: string[] = [];
  for (const name of await listFiles(directory)) {
    if (name !== FACTS_FILE && await isOwn(directory, name, facts)) own.push(name);
  }
  return [...own, FACTS_FILE];
}

async function isOwn(directory: string, name: string, facts: JsonObject): Promise<boolean> {
  const file = `${directory}/${name}`;
  if (isObject(facts.files)) return facts.files[name] === (await Deno.stat(file)).size;
  // As of b6ae84b, there are only the numbers of events.
  if (name === TRACE_FILE) return facts.traceHash !== undefined;
  const process = processInName(name);
  return process !== undefined &&
    (facts.events as readonly unknown[])[process] === await countLines(file);
}

async function countLines(file: string): Promise<number> {
  let count = 0;
  for await (const bytes of (await Deno.open(file)).readable) {
    for (let at = -1; (at = bytes.indexOf(10, at + 1)) >= 0;) count++;
  }
  return count;
}

/** The text of a folder's `run.json`; null if there is none, or only a part of one. */
async function readFacts(directory: string): Promise<string | null> {
  const file = `${directory}/${FACTS_FILE}`;
  const bytes = await naming(
    file,
    () => readBoundedFile(file, MAX_FACTS_BYTES).catch(unlessTransient(null)),
  );
  try {
    const text = new TextDecoder().decode(bytes ?? new Uint8Array());
    parseObject(text);
    return text;
  } catch {
    return null;
  }
}
