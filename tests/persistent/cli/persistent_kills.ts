/**
 * Kills and pauses the coordinator and participants of a persistent multicast at random moments
 * under load, and checks the logs. `deno run -A tests/persistent/cli/persistent_kills.ts [--rounds
 * 200] [--seed S]` runs a long campaign; the tests run a few rounds.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import { parseArgs } from "node:util";
import { Random } from "../../../src/base/random.ts";
import { pause, waitAtMost } from "../../../src/os/pause.ts";
import { RequestStream } from "../../../src/participant/host/request_stream.ts";
import type { RunningProcess } from "../../cli/processes.ts";
import { ownSecret } from "../../own_secret.ts";
import { PersistentGroup } from "./persistent_group.ts";

const IDS = ["a", "b", "c"] as const;

/** The number of messages in flight. */
const WINDOW = 300;

/** The maximum number of acknowledgements between two kills. */
const ACKNOWLEDGEMENTS_MAX = 1500;

/**
 * How long a process is paused: usually too short to be suspected, sometimes long enough to time
 * out.
 */
const STOP_MAX_MS = 300;
const LONG_STOP_MS = 11_000;
const LONG_STOPS = 0.02;

/** If a restart takes longer than this, each sender sends only one message in this time. */
const SLOW_RESTART_MS = 1000;

/** A prefix that drops a participant's millions of `message` events, which would stay in memory. */
const WITHOUT_MESSAGES = [
  "bash",
  "-c",
  `exec "$@" > >(grep --line-buffered -avF '"event":"message"')`,
  "bash",
];

/** The results of a campaign. */
export interface CampaignResult {
  readonly coordinatorKills: number;
  readonly participantKills: number;
  readonly stops: number;
  /** Messages that were acknowledged. */
  readonly acknowledged: number;
}

/**
 * Kills or pauses one process in each round, and restarts killed ones as the documentation
 * describes.
 *
 * @throws {AssertionError} unless every acknowledged message is in every log exactly once, and all
 * logs are the same.
 */
export async function disturbUnderLoad(
  rounds: number,
  seed: number,
  onRound: (what: string, acknowledged: number) => void = () => {},
): Promise<CampaignResult> {
  await using group = await PersistentGroup.startWithProcess();
  const random = new Random([seed]);
  const join = (id: string) =>
    group.runProcess(group.words(id, "--json", "--exec", "join"), { prefix: WITHOUT_MESSAGES });
  const participants = new Map<string, RunningProcess>();
  for (const id of IDS) participants.set(id, join(id));
  await Promise.all([...participants.values()].map((one) => one.event("connected")));
  await Promise.all([...participants.values()].map((one) => one.event("ok")));
  await using load = new Load(group, IDS, random);
  const counts = { coordinatorKills: 0, participantKills: 0, stops: 0 };
  for (let i = 0; i < rounds; i++) {
    await load.more(1 + random.below(ACKNOWLEDGEMENTS_MAX));
    // Somewhere in a turn of the event loop, or between two.
    await pause(random.below(5));
    const who = ["coordinator", "coordinator", ...IDS][random.below(2 + IDS.length)]!;
    const isStop = random.below(3) === 0;
    onRound(`${isStop ? "stop" : "kill"} ${who}`, load.acknowledged);
    if (isStop) {
      counts.stops++;
      const process = who === "coordinator"
        ? group.coordinator as RunningProcess
        : participants.get(who)!;
      process.kill("SIGSTOP");
      await pause(random.chance(LONG_STOPS) ? LONG_STOP_MS : random.below(STOP_MAX_MS));
      process.kill("SIGCONT");
    } else if (who === "coordinator") {
      counts.coordinatorKills++;
      await group.killCoordinator();
      await group.restartCoordinator();
    } else {
      counts.participantKills++;
      participants.get(who)!.kill("SIGKILL");
      await participants.get(who)!.end();
      participants.set(who, join(who));
      // The next one may be killed while this one catches up, and this one too.
      if (random.below(2) === 0) await load.during(participants.get(who)!.event("connected"));
    }
  }
  await load.finish();
  await group.caughtUp(...IDS);
  await judge(group, IDS, load);
  return { ...counts, acknowledged: load.acknowledged };
}

/** Sends continuously on behalf of all members. */
export class Load implements AsyncDisposable {
  readonly #ids: readonly string[];
  readonly #stream: RequestStream;
  readonly #random: Random;
  readonly #prefix = crypto.randomUUID();
  readonly #sending: Promise<unknown>;
  #isFinished = false;
  #enough = Infinity;
  #wake: () => void = () => {};
  #answeredAt = performance.now();
  #longestPauseMs = 0;
  /** The restart that has slowed the load down, if any. */
  #slowRestart: Promise<unknown> | null = null;
  // By message number. A campaign can send more than the 2^24 entries that a Map holds.
  readonly #paddings: number[] = [];
  readonly #seqs: (number | null)[] = [];
  /** The number of acknowledged messages. */
  acknowledged = 0;

  constructor(group: PersistentGroup, ids: readonly string[], random: Random) {
    this.#ids = ids;
    this.#stream = new RequestStream(group.addresses, { timeoutMs: 120_000, ...ownSecret() });
    this.#random = new Random([random.below(1 << 30)]);
    this.#sending = Promise.all(Array.from({ length: WINDOW }, () => this.#send()));
    this.#sending.catch(() => {}); // The failure is reported to any caller that waits for more.
  }

  /** The sequence number with which this text was acknowledged, if it was. */
  seqOf(text: string): number | null {
    const number = parseInt(text);
    return number in this.#seqs && text === this.#textOf(number) ? this.#seqs[number]! : null;
  }

  /** The longest time between two acknowledgements since the last call. */
  takeLongestPause(): number {
    const ms = this.#longestPauseMs;
    this.#longestPauseMs = 0;
    return ms;
  }

  /** Resolves after this many more acknowledgements. */
  async more(count: number): Promise<void> {
    this.#enough = this.acknowledged + count;
    await Promise.race([new Promise<void>((resolve) => this.#wake = resolve), this.#sending]);
  }

  /**
   * Waits for the restart of a participant, which first reads its whole log. The load slows down if
   * that takes long. Otherwise, each restart would lengthen the logs by a share of their size, and
   * they would grow exponentially.
   */
  async during(restart: Promise<unknown>): Promise<void> {
    const timer = setTimeout(() => this.#slowRestart = restart.catch(() => {}), SLOW_RESTART_MS);
    try {
      await restart;
    } finally {
      clearTimeout(timer);
      this.#slowRestart = null;
    }
  }

  /** Sends nothing more. Resolves when all is acknowledged. */
  async finish(): Promise<void> {
    this.#isFinished = true;
    await this.#sending;
  }

  /** Abandons the pending messages. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isFinished = true;
    await this.#stream.close();
  }

  #textOf(number: number): string {
    return `${number} ${"x".repeat(this.#paddings[number]!)}`;
  }

  /** Pauses a sender. That isn't a pause of the group, so it doesn't count as one. */
  async #slowDown(restart: Promise<unknown>): Promise<void> {
    await waitAtMost(SLOW_RESTART_MS, restart);
    this.#answeredAt = performance.now();
  }

  /** One message after the other. */
  async #send(): Promise<void> {
    while (!this.#isFinished) {
      const number = this.#seqs.length;
      this.#seqs.push(null);
      this.#paddings.push(this.#random.below(200));
      const reply = await this.#stream.send({
        type: "msend",
        request: `${this.#prefix}-${number}`,
        id: this.#ids[number % this.#ids.length]!,
        payload: new TextEncoder().encode(this.#textOf(number)),
      });
      assert.ok(reply.type === "ok", JSON.stringify(reply));
      this.#seqs[number] = reply.seq;
      this.acknowledged++;
      this.#longestPauseMs = Math.max(this.#longestPauseMs, performance.now() - this.#answeredAt);
      this.#answeredAt = performance.now();
      if (this.acknowledged >= this.#enough) this.#wake();
      if (this.#slowRestart !== null) await this.#slowDown(this.#slowRestart);
    }
  }
}

/**
 * Asserts that all logs are the same, and have exactly the acknowledged messages. A campaign's log
 * doesn't fit in a string, so it is read line by line.
 */
export async function judge(
  group: PersistentGroup,
  ids: readonly string[],
  load: Load,
): Promise<void> {
  const digests = new Set<string>();
  for (const id of ids) {
    const hash = createHash("sha256");
    let count = 0;
    for await (const line of createInterface({ input: createReadStream(group.logPath(id)) })) {
      if (line.startsWith("#")) continue;
      const [seq, , sender, text = ""] = line.split("\t");
      assert.equal(Number(seq), ++count, "from the first on, without a gap");
      assert.equal(load.seqOf(text), count, `acknowledged with another number: ${line}`);
      assert.equal(sender, ids[parseInt(text) % ids.length]);
      hash.update(`${line}\n`);
    }
    assert.equal(count, load.acknowledged, `the log of ${id} lacks acknowledged messages`);
    digests.add(hash.digest("hex"));
    assert.equal(digests.size, 1, `the log of ${id} differs`);
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: { rounds: { type: "string", default: "200" }, seed: { type: "string" } },
  });
  const seed = Number(values.seed ?? Date.now() % 1_000_000);
  const say = (line: string) => Deno.stdout.writeSync(new TextEncoder().encode(`${line}\n`));
  say(`${values.rounds} rounds, --seed ${seed}`);
  let count = 0;
  const result = await disturbUnderLoad(Number(values.rounds), seed, (what, acknowledged) => {
    say(`${++count}: ${what}, after ${acknowledged} acknowledgements`);
  });
  say(`every acknowledged message is in every log, once, in one order: ${JSON.stringify(result)}`);
}
