/**
 * Kills some or all replicas of a durable store with SIGKILL, again and again, while clients use it.
 * `mpcomm judge` then checks the whole history, which ends with a read of every key after a last kill
 * of all replicas.
 *
 * `deno task campaigns durable [--kills 200] [--replicas 3] [--seed S] [--client LANGUAGE]` is a
 * campaign, by default with each client in turn. The seed decides what is planned, not what comes of
 * it: these are real processes.
 */

import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { Random } from "../../../src/base/random.ts";
import type { Operation } from "../../../src/judge/history/operation.ts";
import { pause } from "../../../src/os/pause.ts";
import { ProgramFolder } from "../../app/cli/program_folder.ts";
import { runToEnd } from "../../cli/processes.ts";
import { inTime } from "../../waiter.ts";
import { type Language, LANGUAGES, prepare } from "../client/replicas.ts";
import { untilCompared } from "./replica_verdicts.ts";
import { StoreClient } from "./store_clients.ts";
import { NAME_PLACEHOLDER, PYTHON_STORE, type Replica, Stores } from "./stores.ts";

const CONTENDED_KEYS = 3;
const CLIENTS_PER_REPLICA = 2;
const MAX_PAUSE_MS = 10;

/** Large values outside the history make the members take snapshots, and prune their logs. */
const BALLAST = "x".repeat(100_000);

/** The share of kills that hit all replicas, and of those that are repeated during the recovery. */
const ALL_AT_ONCE = 0.35;
const DURING_RECOVERY = 0.25;

export interface StormResult {
  /** The number of times that all replicas were killed at once. */
  readonly totalKills: number;
  readonly answered: number;
  /** The acknowledged keys that were written once, and those of them that are gone. */
  readonly writtenOnce: number;
  readonly lostKeys: readonly string[];
  readonly judge: { readonly code: number; readonly output: string };
  /** The number of restarts from a snapshot under load, and of different snapshots among them. */
  readonly restores: number;
  readonly snapshots: number;
  /** What the members printed about divergence, and the clients about anything. */
  readonly alarms: readonly string[];
  /** How each replica compares with the others at the end. */
  readonly verdicts: readonly string[];
}

export function assertClean(
  { writtenOnce, lostKeys, judge, restores, alarms, verdicts }: StormResult,
): void {
  assert.ok(writtenOnce > 0, "no write was answered");
  assert.ok(restores > 0, "no replica restarted from a snapshot");
  assert.deepEqual(lostKeys, []);
  assert.equal(judge.code, 0, judge.output);
  assert.deepEqual(alarms, []);
  assert.deepEqual(new Set(verdicts), new Set(["same"]));
}

export async function storm(
  folder: string,
  seed: number,
  replicaCount: number,
  kills: number,
  language: Language = "Python",
  onKill: (count: number) => void = () => {},
): Promise<StormResult> {
  const random = new Random([seed]);
  await using programs = await ProgramFolder.create();
  const command = language === "Python" ? PYTHON_STORE : await prepare(language, programs, "store");
  const options = ["--data", `${folder}/${NAME_PLACEHOLDER}`];
  await using stores = await Stores.startProgram(command, replicaCount, options);
  const killer = new Killer(folder, random);
  const { replicas } = stores;
  const ports = replicas.map(({ port }) => port);
  const history: Operation[] = [];
  let round = 0;
  let isOver = false;

  const runClient = async (
    name: string,
    place: number,
    ask: (client: StoreClient) => Promise<void>,
  ) => {
    const client = new StoreClient(name, ports, place, history);
    const pauses = random.fork(place);
    while (!isOver) {
      await ask(client);
      await pause(history.at(-1)?.failed ? 5 * MAX_PAUSE_MS : pauses.below(MAX_PAUSE_MS));
    }
    client.close();
  };
  // The keys change with the rounds, so that the unanswered operations on one key stay few.
  const contend = (choices: Random) => (client: StoreClient) =>
    client.ask(`k${round + choices.below(CONTENDED_KEYS)}`, choices);
  let uniqueCount = 0;
  const load = Promise.all([
    ...Array.from(
      { length: CLIENTS_PER_REPLICA * replicaCount },
      (_, i) => runClient(`c${i}`, i, contend(random.fork(100 + i))),
    ),
    runClient("once", 0, (client) => client.put(`u${uniqueCount++}`)),
    (async () => {
      for (let i = 0; !isOver; i++) await putBallast(ports[i % ports.length]!);
    })(),
  ]);

  let totalKills = 0;
  try {
    while (round < kills) {
      await pause(random.below(500));
      if (round === Math.floor(kills / 2)) {
        await inTime(killer.untilAllHaveSnapshots(replicas), () => "snapshot at each replica");
      }
      const victims = chooseVictims(random, replicas);
      if (victims.length === replicas.length) totalKills++;
      await killer.restart(victims);
      if (++round < kills && random.chance(DURING_RECOVERY)) {
        await pause(random.below(600));
        await killer.restart(chooseVictims(random, replicas));
      }
      await inTime(stores.areComplete(), () => `group of all replicas after kill ${round}`);
      onKill(round);
    }
  } finally {
    isOver = true;
    await load;
  }

  const restored = [...killer.restored];
  await killer.restart(replicas);
  await inTime(stores.areComplete(), () => "group of all replicas after the last kill");
  const isAnswered = ({ end }: Operation) => end < Infinity;
  const writtenOnce = history.filter((each) => each.client === "once" && isAnswered(each));
  const finalValues = await readAll(ports, history);
  const verdicts = await untilCompared(stores.membersFile, replicaCount);
  await Promise.all(replicas.map((replica) => killer.kill(replica)));
  const path = `${folder}/history.jsonl`;
  Deno.writeTextFileSync(path, history.map((each) => `${JSON.stringify(each)}\n`).join(""));
  const { code, stdout, stderr } = await runToEnd(["judge", path]);
  return {
    totalKills,
    answered: history.filter(isAnswered).length,
    writtenOnce: writtenOnce.length,
    lostKeys: writtenOnce.filter(({ key, value }) => finalValues.get(key) !== value)
      .map(({ key }) => key),
    judge: { code, output: stdout + stderr },
    restores: restored.length,
    snapshots: new Set(restored).size,
    alarms: killer.alarms,
    verdicts,
  };
}

function chooseVictims(random: Random, replicas: readonly Replica[]): Replica[] {
  const candidates = [...replicas];
  if (random.chance(ALL_AT_ONCE)) return candidates;
  return Array.from(
    { length: 1 + random.below(replicas.length - 1) },
    () => candidates.splice(random.below(candidates.length), 1)[0]!,
  );
}

/** Kills replicas, and records what they leave behind. */
class Killer {
  readonly alarms: string[] = [];
  /** The name of the replica and the position of its snapshot, for each restart from one. */
  readonly restored: string[] = [];
  readonly #folder: string;
  readonly #random: Random;

  constructor(folder: string, random: Random) {
    this.#folder = folder;
    this.#random = random;
  }

  async kill(replica: Replica): Promise<void> {
    replica.signal("both", "SIGKILL");
    const { stderr } = await replica.end();
    this.alarms.push(...stderr.match(/^(mpcomm: |.*snapshots? of .* differ).*/gm) ?? []);
    // The member isn't this process's child, so only its lock shows that it has exited.
    using directory = await Deno.open(`${this.#folder}/${replica.name}`);
    await inTime(directory.lock(true), () => `exit of the member ${replica.name}`);
  }

  /** Kills the replicas at the same moment, and starts them again in any order. */
  async restart(replicas: readonly Replica[]): Promise<void> {
    await Promise.all(replicas.map(async (replica) => {
      const downMs = this.#random.below(400);
      await this.kill(replica);
      const position = this.#snapshotPosition(replica);
      if (position > 0) this.restored.push(`${replica.name} ${position}`);
      await pause(downMs);
      replica.start();
    }));
  }

  async untilAllHaveSnapshots(replicas: readonly Replica[]): Promise<void> {
    while (replicas.some((replica) => this.#snapshotPosition(replica) === 0)) await pause(100);
  }

  #snapshotPosition({ name }: Replica): number {
    const files = [...Deno.readDirSync(`${this.#folder}/${name}`)];
    return Math.max(0, ...files.map(({ name }) => Number(/^snapshot-(\d+)-/.exec(name)?.[1] ?? 0)));
  }
}

async function putBallast(port: number): Promise<void> {
  const request = { method: "PUT", body: BALLAST, signal: AbortSignal.timeout(1000) };
  await fetch(`http://127.0.0.1:${port}/ballast`, request)
    .then((response) => response.body?.cancel(), () => {}); // The replica may be down.
  await pause(30);
}

/** Reads every key that the history may have written, and adds the reads to it. */
async function readAll(
  ports: readonly number[],
  history: Operation[],
): Promise<Map<string, unknown>> {
  const keys = [...new Set(history.filter(({ failed }) => !failed).map(({ key }) => key))];
  const values = new Map<string, unknown>();
  await Promise.all(Array.from({ length: 4 * ports.length }, async (_, i) => {
    const reads: Operation[] = [];
    const client = new StoreClient(`reader${i}`, ports, i, reads);
    for (let key = keys.pop(); key !== undefined; key = keys.pop()) {
      const read = async () => {
        do await client.get(key); while (reads.at(-1)!.end === Infinity);
      };
      await inTime(read(), () => `answer for ${key}`);
      values.set(key, reads.at(-1)!.value);
    }
    client.close();
    for (const read of reads) history.push(read);
  }));
  return values;
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      kills: { type: "string", default: "200" },
      replicas: { type: "string", default: "3" },
      seed: { type: "string" },
      client: { type: "string" },
    },
  });
  const say = (line: string) => Deno.stdout.writeSync(new TextEncoder().encode(`${line}\n`));
  const seed = Number(values.seed ?? Date.now() % 1_000_000);
  const languages = LANGUAGES.filter((each) =>
    each.toLowerCase() === (values.client ?? each).toLowerCase()
  );
  if (languages.length === 0) {
    say(`--client is one of ${LANGUAGES.join(", ")}`);
    Deno.exit(2);
  }
  for (const language of languages) {
    const folder = Deno.makeTempDirSync({ prefix: "durable-storm-" });
    say(`${values.kills} kills, --client ${language} --seed ${seed}; a failure keeps ${folder}`);
    const result = await storm(
      folder,
      seed,
      Number(values.replicas),
      Number(values.kills),
      language,
      (count) => count % 20 === 0 && say(`${count} kills`),
    );
    const { totalKills, answered, writtenOnce, lostKeys, judge, restores, snapshots } = result;
    say(`${totalKills} kills hit all replicas; ${answered} operations were answered`);
    say(`${lostKeys.length} of ${writtenOnce} keys that were written once are lost`);
    say(judge.output.trimEnd());
    say(`${restores} restarts from ${snapshots} snapshots; ${result.alarms.length} alarms`);
    assertClean(result);
    Deno.removeSync(folder, { recursive: true });
  }
}
