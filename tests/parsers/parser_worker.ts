/**
 * The thread of a campaign that gives parsers their inputs. The other one watches it, since a parser
 * that never ends can't tell.
 */

import process from "node:process";
import { getHeapStatistics } from "node:v8";
import type { Parser } from "./parser.ts";
import { PARSERS, ParserTrial } from "./parsers.ts";

/** What to try. */
export interface CampaignOptions {
  readonly seed: number;
  /** How many inputs, for all parsers together. */
  readonly inputs: number;
  /** The number of the first one for each. */
  readonly from: number;
  /** The only parser to try; null for all. */
  readonly parser: string | null;
  /** Where the thread says what it is at: see {@linkcode CURRENT}. */
  readonly current: Int32Array;
}

/** What is in {@linkcode CampaignOptions.current}. */
export const CURRENT = ["place of the parser", "number of the input"] as const;

/** What the thread says. */
export type WorkerEvent =
  /** A parser gets its inputs from now on. */
  | { readonly type: "begin"; readonly what: string }
  /** A parser has had all its inputs. */
  | {
    readonly type: "parser";
    readonly what: string;
    readonly inputs: number;
    readonly accepted: number;
    readonly ms: number;
  }
  | { readonly type: "fault"; readonly description: string }
  | { readonly type: "end" };

/** The longest that an input of 64 KiB may take. */
const INPUT_MS = 1000;

/** The most memory that it may take: what is read may be far larger than its text. */
const INPUT_BYTES = 64 * 2 ** 20;

/** After so many faults of a parser, more tell nothing new. */
const FAULTS_MAX = 3;

/** Texts take several times as long as messages, so they get fewer inputs. */
const weightOf = ({ isText }: Parser) => isText ? 1 : 3;

declare const self: DedicatedWorkerGlobalScope;

interface DedicatedWorkerGlobalScope {
  onmessage: ((event: MessageEvent<CampaignOptions>) => void) | null;
  postMessage(event: WorkerEvent): void;
}

self.onmessage = async ({ data: options }) => {
  const parsers = PARSERS.filter(({ what }) => options.parser === null || what === options.parser);
  const weights = parsers.reduce((sum, parser) => sum + weightOf(parser), 0);
  for (const parser of parsers) {
    await tryParser(parser, Math.ceil(options.inputs * weightOf(parser) / weights), options);
  }
  self.postMessage({ type: "end" });
};

async function tryParser(
  parser: Parser,
  inputs: number,
  { seed, from, current }: CampaignOptions,
): Promise<void> {
  self.postMessage({ type: "begin", what: parser.what });
  const trial = new ParserTrial(parser, seed);
  const begun = cpuMs();
  let [tried, accepted, faults] = [0, 0, 0];
  current[0] = PARSERS.indexOf(parser);
  for (; tried < inputs && faults < FAULTS_MAX; tried++) {
    const number = current[1] = from + tried;
    const [at, bytes] = [performance.now(), heapBytes()];
    try {
      if (await trial.run(number)) accepted++;
      const isSuspect = performance.now() - at > INPUT_MS || heapBytes() - bytes > INPUT_BYTES;
      if (isSuspect) await measure(trial, number);
    } catch (error) {
      faults++;
      const { message, cause } = error as Error;
      self.postMessage({
        type: "fault",
        description: `${message}\n${(cause as Error)?.stack ?? cause}`,
      });
    }
  }
  const ms = cpuMs() - begun;
  self.postMessage({ type: "parser", what: parser.what, inputs: tried, accepted, ms });
}

/**
 * Tries an input again, since the machine may have been busy, or the memory that of others.
 *
 * @throws {Error} if it takes too much each time.
 */
async function measure(trial: ParserTrial, number: number): Promise<void> {
  let [leastMs, leastBytes] = [Infinity, Infinity];
  for (let i = 0; i < 3; i++) {
    const [at, bytes] = [cpuMs(), heapBytes()];
    await trial.run(number);
    leastMs = Math.min(leastMs, cpuMs() - at);
    leastBytes = Math.min(leastBytes, heapBytes() - bytes);
  }
  if (leastMs <= INPUT_MS && leastBytes <= INPUT_BYTES) return;
  const cost = `${Math.round(leastMs)} ms, ${Math.round(leastBytes / 2 ** 20)} MB`;
  throw new Error(trial.describe(number), { cause: `It takes ${cost}` });
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** What this thread's values take, and what hasn't been collected yet. */
function heapBytes(): number {
  const { used_heap_size: used, external_memory: external } = getHeapStatistics();
  return used + external;
}
