import assert from "node:assert/strict";
import type { ReplicaDivergence } from "../../../../src/member/protocol/durable/replica_verdicts.ts";
import { Scene } from "./scene.ts";

/** Longer than the interval of comparisons. */
const ROUND_MS = 6000;

class ComparedScene extends Scene {
  /** By name: the digests of programs that don't give the true one. */
  digests: Record<string, string | null> = {};
  readonly alarms: Record<string, ReplicaDivergence[]> = { a: [], b: [], c: [] };
  snapshotCount = 0;

  constructor(...options: ConstructorParameters<typeof Scene>) {
    super(...options);
    this.cluster.onStart = ({ name, program }) => {
      const { digestOf } = program;
      program.onDivergence = (divergence) => this.alarms[name]!.push(divergence);
      program.onOutvoted = () => {};
      program.digestOf = (file) => {
        this.snapshotCount++;
        return name in this.digests ? this.digests[name]! : digestOf(file);
      };
    };
    this.start("abc");
  }

  /** Sends messages, and returns a's verdicts after the next comparison. */
  compare(messageCount: number): string[] {
    this.send("a", messageCount);
    this.run(ROUND_MS);
    return this.process("a").group!.replicas.map(({ state }) => state);
  }
}

/** Its programs differ as a test says. */
class ReadinessScene extends Scene {
  constructor(differences = {}) {
    super();
    this.hasDifferingPrograms = true;
    this.cluster.onStart = ({ name, program }) => program.difference = differences[name];
    this.start("abc");
  }

  /** Returns the members that are ready after the next comparison. */
  compare(): string {
    this.send("a");
    this.run(ROUND_MS);
    return this.cluster.runningProcesses
      .filter(({ program }) => program.pipe.readiness.phase === "ready")
      .map(({ name }) => name).sort().join("");
  }
}

Deno.test("a replica isn't ready while a majority has other values", () => {
  const scene = new ReadinessScene({ c: "values" });
  assert.equal(scene.compare(), "ab");
  scene.switchOff("b");
  assert.equal(scene.compare(), "a");
  scene.process("c").program.difference = undefined;
  assert.equal(scene.compare(), "ac");
});

Deno.test("without a majority of equal values, all replicas stay ready", () => {
  const scene = new ReadinessScene({ b: "values", c: "values" });
  assert.equal(scene.compare(), "abc");
  scene.switchOff("b");
  assert.equal(scene.compare(), "ac");
});

Deno.test("lists in another order don't make a replica unready, even if they once agreed", () => {
  const scene = new ReadinessScene();
  scene.compare();
  scene.process("c").program.difference = "order";
  assert.equal(scene.compare(), "abc");
});

Deno.test("a restarted program may have another form, but a running one may not change it", () => {
  const differences: Record<string, string> = {};
  const scene = new ReadinessScene(differences);
  scene.compare();
  differences.c = "form";
  scene.switchOff("c");
  scene.start("c");
  assert.equal(scene.compare(), "abc");
  const { program } = scene.process("c");
  program.difference = undefined;
  scene.compare();
  program.difference = "form";
  scene.isChecked = false; // The checker takes another form for harmless.
  assert.equal(scene.compare(), "ab");
});

Deno.test("the checker finds a replica that stays ready with wrong values", () => {
  const scene = new ReadinessScene({ c: "values" });
  scene.process("c").program.onOutvoted = () => {};
  assert.throws(() => scene.compare(), /is ready, although a majority has other values/);
});

Deno.test("all members name the replica that differs, once, until it is equal again", () => {
  const scene = new ComparedScene();
  assert.deepEqual(scene.compare(3), ["same", "same", "same"]);
  scene.digests = { c: "fnv:wrong" };
  assert.deepEqual(scene.compare(4), ["same", "same", "diverged"]);
  scene.switchOff("b");
  assert.deepEqual(scene.compare(1), ["same", "same", "diverged"]);
  scene.digests = {};
  assert.deepEqual(scene.compare(1), ["same", "same", "same"]);
  const alarms = [{ members: ["c"], from: 4, to: 7 }];
  assert.deepEqual(scene.alarms, { a: alarms, b: alarms, c: alarms });
  assert.equal(scene.counts.snapshots, 0, "a comparison doesn't truncate the log");
});

Deno.test("without a majority of equal states, all replicas are named", () => {
  const scene = new ComparedScene();
  scene.digests = { a: "fnv:1", b: "fnv:2", c: "fnv:3" };
  scene.compare(2);
  assert.deepEqual(scene.alarms.b, [{ members: ["a", "b", "c"], from: 1, to: 2 }]);
});

Deno.test("an idle group takes no snapshots, except to check a restarted program", () => {
  const scene = new ComparedScene();
  scene.compare(2);
  scene.compare(0);
  assert.equal(scene.snapshotCount, 3);
  scene.switchOff("c");
  scene.digests = { c: "fnv:wrong" };
  scene.start("c");
  assert.deepEqual(scene.alarms.a, [{ members: ["c"], from: 2, to: 2 }]);
  assert.equal(scene.snapshotCount, 4);
});

Deno.test("an opaque state is unchecked and asked only once, while the others are compared", () => {
  const scene = new ComparedScene();
  scene.digests = { a: null };
  scene.compare(1);
  assert.deepEqual(scene.compare(1), ["unchecked", "same", "same"]);
  assert.equal(scene.snapshotCount, 5);
});

Deno.test("a program's own digest isn't compared with those that members compute", () => {
  const scene = new ComparedScene();
  scene.digests = { c: "own:1" };
  assert.deepEqual(scene.compare(1), ["same", "same", "unchecked"]);
});

Deno.test("a program that never answers doesn't keep the others from being compared", () => {
  const scene = new ComparedScene();
  scene.process("a").program.requestSnapshot = () => {};
  scene.digests = { c: "fnv:wrong" };
  assert.deepEqual(scene.compare(1), ["unchecked", "diverged", "diverged"]);
});

Deno.test("programs that are always busy with a snapshot are compared too", () => {
  const scene = new ComparedScene({ logBytes: 100 });
  scene.drawDuration = () => 0;
  for (const name of "abc") {
    const process = scene.process(name);
    const after = process.after.bind(process);
    process.after = (_delayMs, action) => after(900, action);
  }
  for (let i = 0; i < 60; i++) scene.send("b", 3);
  const states = scene.process("a").group!.replicas.map(({ state }) => state);
  assert.deepEqual(states, ["same", "same", "same"]);
});
