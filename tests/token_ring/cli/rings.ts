/**
 * A token ring beside a test.
 *
 * @module
 */

import assert from "node:assert/strict";
import { Nodes } from "../../core/cli/nodes.ts";
import {
  type Ending,
  type Program,
  type RunningProcess,
  runToEnd,
} from "../../core/cli/processes.ts";
import { runHere } from "../../core/cli/run_here.ts";
import { ioTest } from "../../permissions.ts";

/** The lease of these rings: longer than a busy machine may stand still. */
const LEASE = "60s";

/** The lease of rings in tests that wait for its end. */
export const SHORT_LEASE = "5s";

/** The same, where it does no harm that a busy machine loses a lease now and then. */
export const SHORTEST_LEASE = "1s";

/** The nodes of a machines file. */
export class Ring extends Nodes {
  protected readonly usual = ["--pace", "20ms", "--json"];
  readonly #lease: string;

  /** A ring of these; nobody runs yet. */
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

  /** The words that make a program a node, which keeps its votes in the folder. */
  words(name: string, ...more: string[]): string[] {
    const own = ["--name", name, "--state", `${this.folder}/${name}.json`];
    return ["tokenring", "--machines", this.file, ...own, "--lease", this.#lease, ...more];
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

  /** Runs `lock -- COMMAND` in the test's own process: what the command prints isn't heard. */
  async runLockedHere(
    name: string,
    options: readonly string[],
    command: readonly string[],
  ): Promise<Ending> {
    return await runHere(this.#lockWords(name, options, command));
  }

  /** Resolves when somebody waits for the lock at a node. Nobody tells of it, so the node is asked
   * again as soon as it has answered. */
  async untilWaiting(name: string): Promise<void> {
    for (;;) {
      const { code, events, stderr } = await runHere(this.words(name, "status", "--json"));
      assert.equal(code, 0, stderr);
      if (Number(events[0]?.waiting) > 0) return;
    }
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
  ioTest({ name, fn, ignore: Deno.build.os === "windows" });
}
