/** Programs whose IDs, contacts and links are all set by the test, so that no seed decides a step. */

import assert from "node:assert/strict";
import type { Millis, Order } from "../../../../src/base/process.ts";
import { areTogether } from "../../../member/protocol/scenes.ts";
import { type VirtualProgram, VirtualPrograms } from "../../../member/protocol/virtual_programs.ts";

type Programs = readonly VirtualProgram[];

export class Scene extends VirtualPrograms {
  /** By `FROM TO`, as ports. Other links take 1 ms. */
  readonly #delays = new Map<string, Millis>();

  /** Selects datagrams to drop, by the receiver's port and their bytes. */
  drops = (_to: number, _bytes: Uint8Array) => false;

  constructor(kind: "static" | "open", order: Order = "lamport") {
    super({ kind, order, hasLivenessConnections: false });
    this.setNetworkModel((from, to, _now, bytes) => {
      const delayMs = this.#delays.get(`${from} ${to}`) ?? 1;
      return delayMs === Infinity || this.drops(to, bytes) ? [] : [delayMs];
    });
  }

  /** Starts a program with a one-letter name. Later programs have higher IDs. */
  launch(name: string, port = contactOf(name).port): VirtualProgram {
    return this.add({ ...contactOf(name), port, id: this.processes.length + 1, incarnation: 0 });
  }

  /** Starts a program for each letter of `names`, with a members file of the letters of `file`. */
  launchWithFile(names: string, file: string): VirtualProgram[] {
    this.settings = { listId: Number.parseInt(file, 36), settingsHash: 7 };
    const programs = [...names].map((name) => this.launch(name));
    for (const program of programs) program.contacts = [...file].map(contactOf);
    return programs;
  }

  /** Gives these programs a manager's list of exactly themselves. */
  list(...programs: Programs): void {
    for (const program of programs) program.contacts = programs.map(({ self }) => self);
  }

  /** Starts a group with a member for each letter, and delivers `from NAME` of the first. */
  formGroup(names: string): VirtualProgram[] {
    const programs = this.kind === "static"
      ? this.launchWithFile(names, names)
      : [...names].map((name) => this.launch(name));
    if (this.kind === "open") this.list(...programs);
    this.expect(() => areTogether(...programs));
    programs[0].say(`from ${names[0]}`);
    this.expect(() => programs.every(({ list }) => list.length === 1));
    this.run(1000);
    return programs;
  }

  /** Sets the delay of the links in one direction. Infinity drops everything. */
  delay(senders: Programs, receivers: Programs, delayMs: Millis): void {
    for (const { self: from } of senders) {
      for (const { self: to } of receivers) this.#delays.set(`${from.port} ${to.port}`, delayMs);
    }
  }

  cut(these: Programs, those: Programs): void {
    this.delay(these, those, Infinity);
    this.delay(those, these, Infinity);
  }

  heal(): void {
    this.#delays.clear();
  }

  /** Makes the others exclude a member, which learns of that and is then cut off from them. */
  exclude(member: VirtualProgram, others: Programs): void {
    this.delay([member], others, Infinity);
    this.expect(() => areTogether(...others) && this.status(member).state === "joining");
    this.cut([member], others);
  }

  status({ group }: VirtualProgram) {
    return group.status(this.now);
  }

  /** Runs until the condition holds, and fails if it doesn't in time. */
  expect(condition: () => boolean, limitMs: Millis = 15_000): void {
    assert.ok(this.runUntil(condition, limitMs), `not within ${limitMs} ms: ${condition}`);
  }
}

export function hasBootstrapped({ events }: VirtualProgram): boolean {
  return events.some(({ type }) => type === "bootstrap");
}

function contactOf(name: string) {
  return { name, host: "10.0.0.1", port: name.charCodeAt(0) };
}
