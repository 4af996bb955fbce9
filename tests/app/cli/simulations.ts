/** `mpcomm simulate ...` in tests, and what all its campaigns have to do alike. */

import assert from "node:assert/strict";
import { propertyTitle } from "../../../src/base/property_title.ts";
import { SEED_VERSION } from "../../../src/cli/version.ts";
import type { BugDescription } from "../../../src/simulation/cli/campaign_plan.ts";
import { assertRefused, type Ending, type PrintedEvent, runToEnd } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";

type Counts = Readonly<Record<string, number>>;

/** In tests, each thread would check the types of its modules again. */
const ONE_JOB = ["--jobs", "1"];

/** The counts of all together. */
function sumOf(all: readonly Counts[]): Counts {
  const sum: Record<string, number> = {};
  for (const counts of all) {
    for (const [kind, count] of Object.entries(counts)) sum[kind] = (sum[kind] ?? 0) + count;
  }
  return sum;
}

/** The only event of a kind that was printed. */
export function only({ events }: Pick<Ending, "events">, kind: string): PrintedEvent {
  const found = events.filter(({ event }) => event === kind);
  assert.equal(found.length, 1, JSON.stringify(events));
  return found[0]!;
}

/**
 * One of the commands. Lines are given without its words. One of two campaigns that have to be alike is
 * the executable's.
 */
export class SimulateCommand {
  /** What it is called by, without `mpcomm`. */
  readonly words: readonly string[];

  constructor(...words: readonly string[]) {
    this.words = words;
  }

  /** Runs it for programs. */
  async run(line: string): Promise<Ending> {
    return await runHere([...this.#forPrograms(line), ...ONE_JOB]);
  }

  /** Runs it for people. */
  async runForPeople(line: string): Promise<Ending> {
    return await runHere([...this.#split(line), ...ONE_JOB]);
  }

  /** Runs a command that was printed. */
  async replay(command: unknown): Promise<Ending> {
    const start = `mpcomm ${this.words.join(" ")} `;
    assert.ok(String(command).startsWith(start), String(command));
    return await this.run(String(command).slice(start.length));
  }

  /**
   * Runs a campaign in which nothing is violated, and again: it has the same hash, each seed alone has
   * its hash within, and its counts are those of all runs together. Returns the one object that it
   * printed.
   */
  async repeats(line: string, seeds: readonly number[]): Promise<PrintedEvent> {
    const all = `${line} --seed ${seeds[0]} --runs ${seeds.length}`;
    const [first, second] = await Promise.all([
      this.run(all),
      runToEnd(this.#forPrograms(`${all} --each`)),
    ]);
    assert.deepEqual([first.code, second.code, second.stderr], [0, 0, ""]);
    const campaign = only(first, "simulation");
    assert.equal(first.events.length, 1);
    assert.match(String(campaign.traceHash), /^[0-9a-f]{16}$/);
    assert.equal(only(second, "simulation").traceHash, campaign.traceHash);
    const runs = second.events.filter(({ event }) => event === "seed");
    assert.deepEqual(runs.map(({ seed }) => seed), seeds);
    const { events } = sumOf(runs.map(({ events }) => ({ events: Number(events) })));
    assert.ok(Number(campaign.events) > 1000);
    assert.equal(campaign.events, events);
    assert.deepEqual(campaign.faults, sumOf(runs.map(({ faults }) => faults as Counts)));
    const last = runs.at(-1)!;
    const alone = only(await this.run(`${line} --seed ${last.seed}`), "simulation");
    assert.equal(alone.traceHash, last.traceHash);
    return campaign;
  }

  /**
   * Checks that a bug is caught by its expected property, and that the replay command shows the
   * violation again. Returns the campaign's output.
   */
  async catches(
    { name, caughtBy }: Pick<BugDescription, "name" | "caughtBy">,
    more = "",
  ): Promise<Ending> {
    const ending = await this.run(`--bug ${name} --seed 1 ${more}`);
    assert.equal(ending.code, 3);
    const summary = only(ending, "simulation");
    assert.ok(Number(summary.violations) > 0 && Number(summary.runs) <= 1000);
    const violation = ending.events.find(({ event, property, promised }) =>
      event === "violation" && property === caughtBy && promised !== false
    );
    assert.ok(violation !== undefined, JSON.stringify(ending.events));
    await this.failsAgain(violation);
    return ending;
  }

  /** The replay of a violation is one run, in which the same is violated. */
  async failsAgain({ seed, property, witness, replay }: PrintedEvent): Promise<void> {
    const again = await this.replay(replay);
    assert.equal(again.code, 3);
    assert.equal(only(again, "simulation").runs, 1);
    const same = again.events.find((event) =>
      event.event === "violation" && event.property === property
    );
    assert.deepEqual([same?.seed, same?.witness], [seed, witness]);
  }

  /** Checks that `--bug list` explains each bug in a sentence, as JSON and as text. */
  async listsBugs(bugs: ReadonlyMap<string, BugDescription>): Promise<void> {
    const ending = await this.run("--bug list");
    assert.equal(ending.code, 0);
    const expected = [...bugs.values()];
    assert.deepEqual(
      ending.events.map((
        { event, name, explanation, caughtBy },
      ) => [event, name, explanation, caughtBy]),
      expected.map(({ name, explanation, caughtBy }) => ["bug", name, explanation, caughtBy]),
    );
    const { stdout } = await this.runForPeople("--bug list");
    for (const { name, explanation, caughtBy } of expected) {
      assert.match(stdout, new RegExp(`^${name} +(\\w+ +)?${propertyTitle(caughtBy)}$`, "m"));
      assert.ok(stdout.includes(`${name}: ${explanation}.`));
    }
  }

  /** Something is refused in one line. */
  async refuses(line: string, complaint: string): Promise<void> {
    const command = this.words.slice(0, 2).join(" ");
    assertRefused(await runHere(this.#split(line)), 2, `mpcomm ${command}: ${complaint}`);
  }

  #forPrograms(line: string): string[] {
    return [...this.#split(line), "--json", "--quiet"];
  }

  #split(line: string): string[] {
    return [...this.words, ...line.split(" ").filter((word) => word !== "")];
  }
}

/** What the tests of a campaign need to know of it. Lines go without the words of the command. */
interface CampaignCases {
  readonly bugs: ReadonlyMap<string, BugDescription>;
  /** A swarm in which nothing is violated, and what happens in it. */
  readonly swarm: {
    readonly line: string;
    readonly seeds: readonly number[];
    readonly happens: readonly string[];
    /** What else must be true of the object that it prints. */
    readonly check?: (campaign: PrintedEvent) => void;
  };
  /** A bug that is caught. */
  readonly caught: string;
  /** A bug, and options as its replay command writes them. */
  readonly replayed: readonly [bug: string, options: string];
  /** A bug, the sentence that is printed about it, and a row of the table. */
  readonly printed: readonly [bug: string, sentence: RegExp, row: RegExp];
  /** A world without faults. */
  readonly uneventful: string;
  readonly refused: readonly Refused[];
}

/** A line that is wrong, and what is said of it. */
export type Refused = readonly [line: string, complaint: string];

/** Tests what campaigns of all protocols but ordered multicast do alike. */
export function testCampaign(command: SimulateCommand, cases: CampaignCases): void {
  const { bugs, swarm, caught, replayed, printed, uneventful, refused } = cases;
  const called = `mpcomm ${command.words.join(" ")}`;

  ioTest("a campaign prints one object with all that happened, and the same again", async () => {
    const campaign = await command.repeats(swarm.line, swarm.seeds);
    const { protocol, seed, runs, violations, bug, faults } = campaign;
    assert.deepEqual(
      [protocol, seed, runs, violations, campaign.swarm, bug],
      [command.words[1], swarm.seeds[0], swarm.seeds.length, 0, true, null],
    );
    for (const kind of swarm.happens) assert.ok((faults as Counts)[kind]! > 0, kind);
    swarm.check?.(campaign);
  });

  ioTest(
    "a bug is caught by its expected property, and its replay fails again",
    async () => {
      await command.catches(bugs.get(caught)!);
    },
  );

  ioTest("a replay turns the knobs that were turned", async () => {
    const [bug, options] = replayed;
    const { events } = await command.run(`--bug ${bug} --seed 1 ${options}`);
    const violation = events.find(({ event }) => event === "violation");
    const again = `${called} --seed ${violation?.seed} --bug ${bug} --runs 1 ${options}` +
      ` --seed-from ${SEED_VERSION}`;
    assert.equal(violation?.replay, again);
  });

  ioTest(
    "people get a table, the witness as a sentence, and the command to repeat it",
    async () => {
      const [bug, sentence, row] = printed;
      const { code, stdout } = await command.runForPeople(`--bug ${bug} --seed 1`);
      assert.equal(code, 3);
      assert.match(stdout, sentence);
      assert.match(stdout, new RegExp(`^ {2}${called} --seed \\d+ --bug ${bug}`, "m"));
      assert.match(stdout, row);
    },
  );

  ioTest("a world without faults says that it tested little", async () => {
    const { code, stdout } = await command.runForPeople(uneventful);
    assert.equal(code, 0);
    assert.match(stdout, /^There were no faults, so little was tested/m);
  });

  ioTest("--bug list explains each bug in a sentence", async () => {
    await command.listsBugs(bugs);
  });

  testRefusals(command, refused);
}

/** Tests that each line is refused in one line. */
export function testRefusals(command: SimulateCommand, refused: readonly Refused[]): void {
  for (const [line, complaint] of refused) {
    ioTest(`${command.words.join(" ")} ${line} is refused in one line`, async () => {
      await command.refuses(line, complaint);
    });
  }
}
