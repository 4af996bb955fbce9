/** A token ring for tests. */

import assert from "node:assert/strict";
import { Nodes } from "../../cli/nodes.ts";
import { type Ending, type Program, type RunningProcess, runToEnd } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { testWith } from "../../requirements.ts";
import { poll } from "../../waiter.ts";

/** The default lease in tests, longer than any stall of a busy machine. */
const LEASE = "60s";

/** The lease for tests that wait for its expiry. */
export const SHORT_LEASE = "5s";

/** A still shorter lease, for tests that tolerate a busy machine losing it occasionally. */
export const SHORTEST_LEASE = "1s";

/** The nodes of a machines file. */
export class Ring extends Nodes {
  protected readonly defaults = ["--pace", "20ms", "--json"];
  readonly #lease: string;

  /** Creates a ring of these nodes without starting them. */
  static of(...names: string[]): Ring {
    return new Ring(names, LEASE);
  }

  /** The same with another lease. */
  static withLease(lease: string, ...names: string[]): Ring {
    return new Ring(names, lease);
  }

  private constructor(names: readonly string[], lease: string) {
    super(names);
    this.#lease = lease;
  }

  /** Returns the arguments for a node that keeps its state file in the folder. */
  words(name: string, ...more: string[]): string[] {
    return this.wordsWithoutLease(name, "--lease", this.#lease, ...more);
  }

  wordsWithoutLease(name: string, ...more: string[]): string[] {
    const own = ["--name", name, "--state", `${this.folder}/${name}.json`];
    return ["tokenring", "--machines", this.file, ...own, ...more];
  }

  async meet(nodes: readonly Program[]): Promise<void> {
    await Promise.all(nodes.map((node) => inRing(node, this.names)));
  }

  /** The first node starts the ring. */
  protected joining(i: number): string[] {
    return i === 0 ? ["--start"] : [];
  }

  /** Starts `lock -- COMMAND`, which is a process: its stdout is the command's. */
  lock(name: string, options: readonly string[], command: readonly string[]): RunningProcess {
    return this.runProcess(this.#lockWords(name, options, command));
  }

  /** Runs `lock -- COMMAND` to its end, as a process. */
  async runLocked(
    name: string,
    options: readonly string[],
    command: readonly string[],
  ): Promise<Ending> {
    return await runToEnd(this.#lockWords(name, options, command));
  }

  /** Runs `lock -- COMMAND` in the test's own process, without capturing the command's output. */
  async runLockedHere(
    name: string,
    options: readonly string[],
    command: readonly string[],
  ): Promise<Ending> {
    return await runHere(this.#lockWords(name, options, command));
  }

  /**
   * Resolves when a request is waiting at a node. No event reports that, so this polls the status.
   */
  async untilWaiting(name: string): Promise<void> {
    await poll(`waiting request at ${name}`, async () => {
      const { code, events, stderr } = await runHere(this.words(name, "status", "--json"));
      assert.equal(code, 0, stderr);
      return Number(events[0]?.waiting) > 0;
    });
  }

  #lockWords(name: string, options: readonly string[], command: readonly string[]): string[] {
    return this.words(name, "lock", ...options, "--", ...command);
  }
}

/** Resolves when the view of a node has exactly these names in it. */
export async function inRing(node: Program, names: readonly string[]): Promise<void> {
  const wanted = [...names].sort().join(" ");
  await node.event("view", ({ members }) => {
    return [...members as string[]].sort().join(" ") === wanted;
  });
}

/** Declares a test that needs signals, process groups or a shell, as `lock -- COMMAND` does. */
export function test(name: string, fn: () => Promise<void>): void {
  testWith("POSIX signals")(name, fn);
}
