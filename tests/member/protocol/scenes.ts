/** Steps that tests of programs in virtual time share. */

import assert from "node:assert/strict";
import type { VirtualNamedGroupOptions } from "../../multicast/protocol/discovery/virtual_named_group.ts";
import type { VirtualProgram, VirtualPrograms } from "./virtual_programs.ts";

/** Starts these, and waits until they are a group. */
export function begin<Names extends readonly string[]>(
  world: VirtualPrograms,
  ...names: Names
): { [Name in keyof Names]: VirtualProgram } {
  const programs = names.map((name) => world.start(name));
  assert.ok(world.runUntil(() => areTogether(...programs)), "they come together");
  return programs as { [Name in keyof Names]: VirtualProgram };
}

/** Whether each has exactly these in its latest view. */
export function areTogether(...programs: readonly VirtualProgram[]): boolean {
  const wanted = programs.map(({ name }) => name).toSorted().join();
  return programs.every(({ members }) => members.toSorted().join() === wanted);
}

/** A network that a test can partition. */
export class Partition {
  #isCut = (_from: number, _to: number) => false;

  /** The options that put a world on this network. */
  readonly network: Pick<VirtualNamedGroupOptions, "isCut" | "networkModel"> = {
    isCut: (from, to) => this.#isCut(from, to),
    networkModel: (from, to) => this.#isCut(from, to) ? [] : [1],
  };

  /** Cuts these off from all others. */
  isolate(...programs: readonly VirtualProgram[]): void {
    const ports = programs.map(({ self }) => self.port);
    this.#isCut = (from, to) => ports.includes(from) !== ports.includes(to);
  }

  isolateEach(): void {
    this.#isCut = () => true;
  }

  heal(): void {
    this.#isCut = () => false;
  }
}
