/**
 * Replicated programs whose members are killed, paused, slowed down, cut off and restarted at
 * random. The clients' results must hold: no operation that took effect is lost, and none takes
 * effect before an operation that had ended when it started. No read is stale.
 */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { effort } from "../../effort.ts";
import { type VirtualProgram, VirtualPrograms } from "./virtual_programs.ts";

for (const kind of ["static", "open"] as const) {
  Deno.test(`whatever happens to its members, a replicated program is like a single one: ${kind}`, () => {
    for (let seed = 1; seed <= effort(9); seed++) runRandom(kind, seed);
  });
}

function runRandom(kind: "static" | "open", seed: number): void {
  const where = `seed ${seed}, ${kind}`;
  const random = new Random([seed, 3]);
  const network = new Random([seed, 5]);
  const readers = new Random([seed, 7]);
  const names = ["a", "b", "c", "d", "e"].slice(0, 2 + random.below(4));
  const loss = random.chance(0.5) ? 0 : random.between(0, 0.2);
  const slowest = random.between(1, 100);
  /** Links that are cut, one way each. */
  const cuts = new Set<string>();
  const isCut = (from: number, to: number) => cuts.has(`${from} ${to}`);
  const world = new VirtualPrograms({
    kind,
    seed,
    order: random.chance(0.8) ? "lamport" : "sequencer",
    names: kind === "static" ? names : [],
    hasLivenessConnections: random.chance(0.7),
    isCut: (from, to) => isCut(from, to) || isCut(to, from),
    networkModel: (from, to) => {
      if (isCut(from, to) || network.chance(loss)) return [];
      const copies = network.chance(0.1) ? 2 : 1;
      return Array.from({ length: copies }, () => network.between(0, slowest));
    },
  }, { logBytes: random.chance(0.5) ? 300 : 2 ** 20 });
  const latest = new Map(names.map((name) => [name, world.start(name)]));
  const slow = new Set<VirtualProgram>();
  const promptness = random.chance(0.5) ? 1 : random.between(0.02, 0.3);
  let isReading = true;
  const pass = (ms: number) => {
    const end = world.now + ms;
    while (world.now < end) {
      world.run(Math.min(end - world.now, random.between(1, 50)));
      for (const program of world.processes) {
        if (program.isActive && random.chance(promptness)) program.answer();
        if (isReading && !program.isLeaving && !isGone(program) && readers.chance(0.05)) {
          program.read();
        }
      }
    }
  };
  assert.ok(world.runUntil(() => areTogether([...latest.values()], names), 60_000), where);
  // A leaving member may have the only copy of some messages if the others are cut off meanwhile.
  const isAnyLeaving = () => [...latest.values()].some((each) => each.isLeaving && !isGone(each));
  const mayLeave = () =>
    cuts.size === 0 && !isAnyLeaving() && ![...latest.values()].some(({ isStopped }) => isStopped);
  const act = (name: string, text: string) => {
    const program = latest.get(name)!;
    const choice = random.float();
    if (isGone(program)) latest.set(name, world.start(name));
    else if (program.isStopped) program.isStopped = false;
    else if (choice < 0.1 && hasHeir(world, program)) world.kill(program);
    else if (choice < 0.14 && !isAnyLeaving()) program.isStopped = true;
    else if (choice < 0.18 && mayLeave() && hasHeir(world, program)) program.leave();
    else if (choice < 0.26) {
      if (cuts.size > 0) cuts.clear();
      else if (!isAnyLeaving()) {
        cut([...latest.values()].map(({ self }) => self.port), cuts, random);
      }
    } else if (choice < 0.3) {
      if (slow.delete(program)) program.group.setLagging(false);
      else if (!program.isLeaving) {
        slow.add(program);
        program.group.setLagging(true);
      }
    } else if (program.members.length > 0) program.say(text);
  };
  for (let step = 0; step < 100; step++) {
    const count = random.chance(0.15) ? 1 + random.below(names.length) : 1;
    for (let i = 0; i < count; i++) {
      const name = names[random.below(names.length)]!;
      act(name, `${name}${step}.${i}`);
    }
    pass(random.chance(0.1) ? random.between(0, 5000) : random.between(0, 200));
  }
  isReading = false;
  cuts.clear();
  for (const program of latest.values()) program.isStopped = false;
  for (const program of slow) if (program.isActive) program.group.setLagging(false);
  const startAgain = () => {
    for (const [name, program] of latest) if (isGone(program)) latest.set(name, world.start(name));
  };
  // An operator removes the dead members that may have delivered more than the survivors.
  const removeDead = () => {
    for (const { group, isActive } of latest.values()) {
      const { reason, waitingFor } = group.status(world.now);
      if (isActive && reason === "outdated") waitingFor.forEach((name) => world.remove(name));
    }
  };
  for (let i = 0; i < 100 && isAnyLeaving(); i++) {
    removeDead();
    startAgain(); // Without liveness connections, only that proves that the former processes are dead.
    pass(1000);
  }
  startAgain();
  const here = [...latest.values()];
  const haveAll = () =>
    areTogether(here, names) && here.every(({ operations }) => operations.every(hasEnded)) &&
    here.every(({ reads }) => reads.every(({ seen }) => seen !== null));
  for (let i = 0; i < 900 && !haveAll(); i++) {
    pass(100);
    if (i % 100 === 99) removeDead();
  }
  assert.ok(haveAll(), `${where}: they come together, and everything that they said takes effect`);
  pass(2000);
  // On a bad network, a message may take longer to reach the last member.
  const isAnyBehind = () => new Set(here.map(({ list }) => list.length)).size > 1;
  for (let i = 0; i < 300 && isAnyBehind(); i++) pass(100);
  const [{ list }] = here as [VirtualProgram];
  for (const { list: other, name } of here) assert.deepEqual(other, list, `${where}: ${name}`);
  check(world.processes, list, where);
}

/** Cuts a group in two, or some pairs off from each other, or some links one way. */
function cut(ports: readonly number[], cuts: Set<string>, random: Random): void {
  const way = random.float();
  const side = new Set(ports.filter(() => way < 0.4 && random.chance(0.4)));
  for (const from of ports) {
    for (const to of ports) {
      if (side.has(from) !== side.has(to)) cuts.add(`${from} ${to}`);
      if (way < 0.4 || from === to) continue;
      if (way >= 0.7 && random.chance(0.25)) cuts.add(`${from} ${to}`);
      if (way < 0.7 && from < to && random.chance(0.3)) {
        cuts.add(`${from} ${to}`);
        cuts.add(`${to} ${from}`);
      }
    }
  }
}

function check(programs: readonly VirtualProgram[], list: readonly string[], where: string): void {
  assert.equal(new Set(list).size, list.length, `${where}: everything takes effect once`);
  const places = new Map(list.map((text, place) => [text, place]));
  for (const { name, list: own } of programs) {
    assert.deepEqual(own, list.slice(0, own.length), `${where}: ${name} was right until its end`);
  }
  for (const { needed, seen } of programs.flatMap(({ reads }) => reads)) {
    assert.ok(
      seen === null || seen >= needed,
      `${where}: a read saw ${seen} of ${needed} messages`,
    );
  }
  const operations = programs.flatMap((program) => program.operations).filter(hasEnded);
  for (const { text } of operations) assert.ok(places.has(text), `${where}: ${text} isn't lost`);
  const byStart = operations.toSorted((one, other) => one.start - other.start);
  for (const [i, earlier] of byStart.entries()) {
    for (const later of byStart.slice(i + 1)) {
      if (later.start <= earlier.end) continue;
      const isInOrder = places.get(earlier.text)! < places.get(later.text)!;
      assert.ok(isInOrder, `${where}: ${earlier.text} had ended before ${later.text} began`);
    }
  }
}

function hasEnded({ end }: { readonly end: number }): boolean {
  return end < Infinity;
}

function isGone({ isDead, group }: VirtualProgram): boolean {
  return isDead || group.hasLeft;
}

function areTogether(programs: readonly VirtualProgram[], names: readonly string[]): boolean {
  const wanted = names.toSorted().join();
  return programs.every(({ members }) => members.toSorted().join() === wanted);
}

/**
 * Whether enough others have the latest state. In Lamport's order one is enough, since every member
 * has all delivered messages. With a sequencer, only a majority is known to have them.
 */
function hasHeir({ processes, order }: VirtualPrograms, program: VirtualProgram): boolean {
  const views = processes.flatMap(({ events }) => events.filter((event) => event.type === "view"));
  const newest = views.reduce((best, view) => view.number > best.number ? view : best);
  const heirs = processes.filter((other) =>
    other !== program && !isGone(other) && !other.isStopped && !other.isLeaving &&
    other.group.view?.number === newest.number
  );
  return order === "lamport" ? heirs.length > 0 : 2 * heirs.length > newest.members.length;
}
