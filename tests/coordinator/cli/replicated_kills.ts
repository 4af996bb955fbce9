/**
 * Kills one of three coordinators, three NATS servers and five participants at random moments under
 * load, and checks the logs. `deno run -A tests/coordinator/cli/replicated_kills.ts [--rounds 100]
 * [--seed S] [--stops]` runs a long campaign; the tests run a few rounds.
 */

import { parseArgs } from "node:util";
import { Random } from "../../../src/base/random.ts";
import { pause } from "../../../src/os/pause.ts";
import type { RunningProcess } from "../../cli/processes.ts";
import { judge, Load } from "../../persistent/cli/persistent_kills.ts";
import { NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { ReplicatedGroup } from "./replicated_group.ts";

const IDS = ["a", "b", "c", "d", "e"];

/** The maximum number of acknowledgements between two kills. */
const ACKNOWLEDGEMENTS_MAX = 3000;

/** The longest pause of a process, which is longer than it takes to replace it. */
const STOP_MAX_MS = 8000;

/** One of the processes. */
interface Victim {
  readonly kind: "coordinator" | "server" | "participant";
  readonly name: string;
  process(): Pick<RunningProcess, "kill" | "end">;
  restart(): Promise<unknown>;
}

/** The results of a campaign. */
export interface ReplicatedResult {
  readonly kills: Record<Victim["kind"], number>;
  readonly stops: number;
  /** How often a coordinator began to lead. */
  readonly terms: number;
  readonly acknowledged: number;
}

/**
 * Kills one process in each round. Half of them restart immediately, the others only after the
 * group has continued without them.
 *
 * @param withStops Whether a third of the rounds pause a process instead.
 * @throws {AssertionError} unless every acknowledged message is in every log exactly once, and all
 * logs are the same.
 */
export async function killReplicated(
  rounds: number,
  seed: number,
  withStops = false,
  onRound: (what: string, waitedMs: number) => void = () => {},
): Promise<ReplicatedResult> {
  await using cluster = await NatsCluster.start();
  await using group = await ReplicatedGroup.startOn(cluster);
  const random = new Random([seed]);
  const coordinators = [...group.coordinators];
  // Discard their output, which would be millions of lines.
  const prefix = ["sh", "-c", 'exec "$@" >/dev/null', "sh"];
  const join = (id: string) => group.runProcess(group.words(id, "--exec", "join"), { prefix });
  const participants = new Map(IDS.map((id) => [id, join(id)]));
  await group.caughtUp(...IDS);
  const victims: Victim[] = [
    ...[0, 1, 2].flatMap((i): Victim[] => [{
      kind: "coordinator",
      name: `${i + 1}`,
      process: () => group.coordinators[i]!,
      restart: async () => coordinators.push(await group.startCoordinator(i)),
    }, {
      kind: "server",
      name: `${i + 1}`,
      process: () => cluster.servers[i]!,
      restart: () => cluster.startServer(i),
    }]),
    ...IDS.map((id): Victim => ({
      kind: "participant",
      name: id,
      process: () => participants.get(id)!,
      restart: () => load.during(participants.set(id, join(id)).get(id)!.complaint(/ has .* in /)),
    })),
  ];
  await using load = new Load(group, IDS, random);
  const result = { kills: { coordinator: 0, server: 0, participant: 0 }, stops: 0 };
  const goOn = () => load.more(1 + random.below(ACKNOWLEDGEMENTS_MAX));
  await goOn();
  for (let i = 0; i < rounds; i++) {
    await pause(random.below(5)); // Somewhere in a turn of the event loop, or between two.
    const { kind, name, process, restart } = victims[random.below(victims.length)]!;
    const isStop = withStops && random.below(3) === 0;
    // NATS may elect no leader while one server is down and another is still catching up.
    if (kind === "server") await cluster.caughtUp();
    load.takeLongestPause();
    process().kill(isStop ? "SIGSTOP" : "SIGKILL");
    if (isStop) {
      result.stops++;
      await Promise.race([pause(random.below(STOP_MAX_MS)), load.more(10 * ACKNOWLEDGEMENTS_MAX)]);
      process().kill("SIGCONT");
    } else {
      result.kills[kind]++;
      await process().end();
      if (random.chance(0.5)) await goOn();
      await restart();
    }
    await goOn();
    onRound(`${isStop ? "stop" : "kill"} ${kind} ${name}`, load.takeLongestPause());
  }
  await load.finish();
  await group.caughtUp(...IDS);
  await judge(group, IDS, load);
  const roles = coordinators.flatMap((coordinator) => coordinator.events("role"));
  const terms = roles.filter(({ role }) => role === "leader").length;
  return { ...result, terms, acknowledged: load.acknowledged };
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      rounds: { type: "string", default: "100" },
      seed: { type: "string" },
      stops: { type: "boolean" },
    },
  });
  const seed = Number(values.seed ?? Date.now() % 1_000_000);
  const say = (line: string) => Deno.stdout.writeSync(new TextEncoder().encode(`${line}\n`));
  if (NATS_SERVER === null) throw new Error("This needs nats-server: apt-get install nats-server");
  say(`${values.rounds} rounds with NATS ${NATS_SERVER.version}, --seed ${seed}`);
  let count = 0;
  const result = await killReplicated(Number(values.rounds), seed, values.stops, (what, ms) => {
    say(`${++count}: ${what}; acknowledgements paused for ${Math.round(ms)} ms at most`);
  });
  say(`every acknowledged message is in every log, once, in one order: ${JSON.stringify(result)}`);
}
