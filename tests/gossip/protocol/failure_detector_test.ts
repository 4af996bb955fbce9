import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import {
  type DetectorOutbox,
  FailureDetector,
} from "../../../src/gossip/protocol/failure_detector.ts";
import type { MembershipOptions } from "../../../src/gossip/protocol/gossip_options.ts";
import { MemberTable } from "../../../src/gossip/protocol/member_table.ts";
import {
  type MemberRecord,
  type MembershipMessage,
  type MemberState,
  PORT_CHECK_PROBE,
} from "../../../src/gossip/protocol/messages.ts";
import { record } from "../wire/gossip_fixture.ts";

const OPTIONS: MembershipOptions = {
  probeIntervalMs: 1000,
  probeTimeoutMs: 400,
  indirectProbes: 2,
  suspicionMs: 5000,
};

/** A detector, its member table, and its outputs as lines of text. */
class Bench implements DetectorOutbox {
  readonly table = new MemberTable(new Random(1));
  readonly detector: FailureDetector;
  #lines: string[] = [];
  now = 0;

  constructor(...names: string[]) {
    this.detector = new FailureDetector(OPTIONS, this.table, this, new Random(2), 0);
    for (const name of names) this.learn(name);
  }

  learn(name: string, state: MemberState = "alive", incarnation = 1): void {
    const said = record(name, state, incarnation);
    const change = this.table.put(said, 0);
    assert.notEqual(change, "nothing", `it is known that ${name} is ${state}`);
    this.detector.memberChanged(said, change, this.now);
  }

  /** Ticks at each deadline for `ms`. Returns the outputs. */
  run(ms: number): string[] {
    const end = this.now + ms;
    while (this.detector.deadline <= end) {
      assert.ok(this.detector.deadline >= this.now, "it was called for that already");
      this.now = this.detector.deadline;
      this.detector.tick(this.now);
    }
    this.now = end;
    return this.take();
  }

  /** Advances to the start of a period. Returns the outputs at that time. */
  runToPing(): string[] {
    for (;;) {
      this.now = this.detector.deadline;
      this.detector.tick(this.now);
      const lines = this.take();
      if (lines.length > 0) return lines;
    }
  }

  take(): string[] {
    const lines = this.#lines;
    this.#lines = [];
    return lines;
  }

  send(address: string, body: MembershipMessage): void {
    const target = "target" in body ? ` ${body.target}` : "";
    const probe = "probe" in body ? ` ${body.probe}` : "";
    this.#lines.push(`${body.type}${target}${probe} to ${address}`);
  }

  checkPort(address: string): void {
    this.#lines.push(`check ${address}`);
  }

  piggyback({ name, state }: MemberRecord): void {
    this.#lines.push(`${state === "suspect" ? "confront" : "attach"} ${name}`);
  }

  reportFailure({ name, state, incarnation }: MemberRecord): void {
    this.#lines.push(`${name} is ${state}`);
    this.learn(name, state, incarnation);
  }
}

Deno.test("a member that answers in time isn't pinged again in that period", () => {
  const bench = new Bench("ada");
  for (let probe = 1; probe <= 5; probe++) {
    assert.deepEqual(bench.runToPing(), [`ping ada ${probe} to ada:1`]);
    bench.detector.receiveAck({ type: "ack", target: "ada", probe });
    assert.deepEqual(bench.run(OPTIONS.probeIntervalMs - 1), []);
  }
});

Deno.test("a silent member is pinged again and indirectly, and is a suspect at the end of the period", () => {
  const bench = new Bench("ada", "ben", "cyd");
  const [ping] = bench.runToPing();
  const target = ping!.split(" ")[1]!;
  assert.deepEqual(bench.run(399), [ping]);
  const asked = bench.run(1).toSorted();
  const others = ["ada", "ben", "cyd"].filter((name) => name !== target);
  assert.deepEqual(
    asked,
    [
      `check ${target}:1`,
      ...others.map((name) => `ping-request ${target} 1 to ${name}:1`),
      ping,
    ].toSorted(),
  );
  assert.deepEqual(bench.run(599), [ping, ping]);
  assert.equal(bench.run(1)[0], `${target} is suspect`);
});

Deno.test("an indirect ack counts, and so does any message from the member", () => {
  for (const answer of ["ack", "message"]) {
    const bench = new Bench("ada");
    bench.runToPing();
    bench.run(900);
    if (answer === "ack") bench.detector.receiveAck({ type: "ack", target: "ada", probe: 1 });
    else bench.detector.recordMessageFrom("ada");
    assert.deepEqual(bench.run(100), ["ping ada 2 to ada:1"]);
  }
});

Deno.test("an ack for another probe or from another member doesn't count", () => {
  const bench = new Bench("ada");
  bench.runToPing();
  bench.detector.receiveAck({ type: "ack", target: "ada", probe: 7 });
  bench.detector.receiveAck({ type: "ack", target: "ben", probe: 1 });
  bench.detector.recordMessageFrom("ben");
  assert.ok(bench.run(1000).includes("ada is suspect"));
});

Deno.test("a suspect is notified until it refutes the suspicion or times out", () => {
  const silent = new Bench("ada");
  silent.runToPing();
  silent.run(1000);
  const lines = silent.run(4999);
  assert.ok(lines.filter((line) => line === "confront ada").length >= 10);
  assert.ok(!lines.some((line) => line.includes("dead")));
  assert.deepEqual(silent.run(1), ["ada is dead"]);
  assert.deepEqual(silent.run(10_000), []);

  const alive = new Bench("ada");
  alive.runToPing();
  alive.run(3000);
  alive.learn("ada", "alive", 2);
  alive.detector.recordMessageFrom("ada");
  alive.take();
  assert.ok(!alive.run(999).includes("confront ada"));
});

Deno.test("halfway through its own suspicion, a node asks all others about the suspect, once", () => {
  const bench = new Bench("ada");
  bench.runToPing();
  bench.run(1000);
  for (const name of ["ben", "cyd"]) bench.learn(name);
  const asked = (ms: number) =>
    bench.run(ms).filter((line) => line.startsWith("ping-request ada 0")).toSorted();
  assert.deepEqual(asked(2499), []);
  assert.deepEqual(asked(1), ["ping-request ada 0 to ben:1", "ping-request ada 0 to cyd:1"]);
  assert.deepEqual(asked(2400), []);
});

Deno.test("another node's suspicion has the same timeout, and that node notifies the suspect", () => {
  const bench = new Bench("ada", "ben");
  bench.learn("ada", "suspect");
  const lines: string[] = [];
  for (let i = 0; i < 499; i++) {
    lines.push(...bench.run(10));
    bench.detector.recordMessageFrom("ada");
    bench.detector.recordMessageFrom("ben");
  }
  assert.ok(!lines.some((line) => line.startsWith("check") || line.includes("dead")));
  assert.ok(bench.run(20).includes("ada is dead"));
});

Deno.test("a new suspicion of a later incarnation has its full time", () => {
  const bench = new Bench("ada");
  bench.learn("ada", "suspect");
  bench.run(4000);
  bench.learn("ada", "suspect", 2);
  assert.ok(!bench.run(4999).includes("ada is dead"));
  assert.ok(bench.run(1).includes("ada is dead"));
});

Deno.test("a silent member that refuses is dead a timeout later, if there is no other member to ask", () => {
  const bench = new Bench("ada");
  bench.runToPing();
  bench.run(400);
  bench.detector.refused("ben:1", bench.now);
  assert.deepEqual(bench.take(), [], "that is another address");
  bench.detector.refused("ada:1", bench.now);
  assert.ok(!bench.run(399).includes("ada is dead"));
  assert.ok(bench.run(1).includes("ada is dead"));
});

/** Ada is a suspect, and her port has just refused. Ben and cyd answer their probes. */
function refusedBench(): { bench: Bench; run: (ms: number) => string[] } {
  const bench = new Bench("ada", "ben", "cyd");
  bench.learn("ada", "suspect");
  bench.detector.refused("ada:1", bench.now);
  const run = (ms: number) =>
    Array.from({ length: ms }, () => {
      bench.detector.recordMessageFrom("ben");
      bench.detector.recordMessageFrom("cyd");
      return bench.run(1);
    }).flat();
  return { bench, run };
}

const NACK = { type: "nack", target: "ada" } as const;

Deno.test("after a refusal all others are asked, and their nacks shorten the suspicion", () => {
  for (const [nacks, afterMs] of [[["ben", "cyd"], 400], [["ben"], 1600], [[], 5000]] as const) {
    const { bench, run } = refusedBench();
    assert.deepEqual(bench.take().filter((line) => line.startsWith("ping-request")), [
      `ping-request ada ${PORT_CHECK_PROBE} to ben:1`,
      `ping-request ada ${PORT_CHECK_PROBE} to cyd:1`,
    ]);
    for (const name of nacks) bench.detector.receiveNack(NACK, name, bench.now);
    assert.ok(!run(afterMs - 1).includes("ada is dead"), `${nacks.length} nacks`);
    assert.ok(run(1).includes("ada is dead"), `${nacks.length} nacks`);
  }
});

Deno.test("a distant member's ack counts, although each round trip exceeds the probe timeout", () => {
  const { bench, run } = refusedBench();
  bench.detector.receiveNack(NACK, "ben", bench.now);
  assert.ok(!run(2 * 500).includes("ada is dead"));
  bench.detector.receiveAck({ type: "ack", target: "ada", probe: PORT_CHECK_PROBE });
  assert.ok(!run(3000).includes("ada is dead"));
});

Deno.test("one member that reaches the suspect outweighs the nacks, and later refusals", () => {
  const { bench, run } = refusedBench();
  bench.detector.receiveNack(NACK, "ben", bench.now);
  bench.detector.receiveAck({ type: "ack", target: "ada", probe: PORT_CHECK_PROBE });
  bench.take();
  bench.detector.refused("ada:1", bench.now);
  assert.deepEqual(bench.take(), []);
  assert.ok(!run(4999).includes("ada is dead"));
});

Deno.test("a node that is asked to verify a refusal reports the port's answer", () => {
  const bench = new Bench("ada", "ben");
  const ask = (address: string, probe: number) => {
    bench.detector.receivePingRequest(
      { type: "ping-request", target: "ada", address, probe },
      { name: "ben", address: "ben:1" },
    );
    return bench.take().filter((line) => line.startsWith("check"));
  };
  assert.deepEqual(ask("ada:1", 7), [], "an ordinary request, as from a released node");
  assert.deepEqual(ask("other:1", PORT_CHECK_PROBE), [], "only members' addresses are tried");
  assert.deepEqual(ask("ada:1", PORT_CHECK_PROBE), ["check ada:1"]);
  bench.detector.accepted("ada:1");
  assert.deepEqual(bench.take(), [`ack ada ${PORT_CHECK_PROBE} to ben:1`]);
  ask("ada:1", PORT_CHECK_PROBE);
  bench.detector.refused("ada:1", bench.now);
  assert.deepEqual(bench.take(), ["nack ada to ben:1"]);
  bench.detector.recordMessageFrom("ada");
  ask("ada:1", PORT_CHECK_PROBE);
  bench.detector.refused("ada:1", bench.now);
  assert.deepEqual(bench.take(), [], "this port refuses although ada is alive");
});

Deno.test("a member that has answered isn't declared dead because of a late result", () => {
  const bench = new Bench("ada");
  bench.runToPing();
  bench.run(400);
  bench.detector.receiveAck({ type: "ack", target: "ada", probe: 1 });
  bench.detector.refused("ada:1", bench.now);
  assert.deepEqual(bench.run(1000).filter((line) => line.includes("dead")), []);
});

Deno.test("a ping for another node is sent, and its ack is relayed once", () => {
  const bench = new Bench();
  const request = { type: "ping-request", target: "ada", address: "ada:1", probe: 77 } as const;
  bench.detector.receivePingRequest(request, { name: "ben", address: "ben:1" });
  assert.deepEqual(bench.take(), ["ping ada 1 to ada:1"]);
  bench.detector.receiveAck({ type: "ack", target: "cyd", probe: 1 });
  assert.deepEqual(bench.take(), [], "that was a different node");
  for (let i = 0; i < 2; i++) bench.detector.receiveAck({ type: "ack", target: "ada", probe: 1 });
  assert.deepEqual(bench.take(), ["ack ada 77 to ben:1"]);
});

Deno.test("of very many requests the oldest are forgotten", () => {
  const bench = new Bench();
  const request = { type: "ping-request", target: "ada", address: "ada:1" } as const;
  for (let i = 1; i <= 1000; i++) {
    bench.detector.receivePingRequest({ ...request, probe: i }, { name: "ben", address: "ben:1" });
  }
  bench.take();
  for (let i = 1; i <= 1000; i++) {
    bench.detector.receiveAck({ type: "ack", target: "ada", probe: i });
  }
  const answers = bench.take();
  assert.equal(answers.length, 256);
  assert.equal(answers.at(-1), "ack ada 1000 to ben:1");
});

Deno.test("each member is probed once in a round, in another order each time (SWIM, 4.3)", () => {
  const names = ["ada", "ben", "cyd", "dan", "eve", "fay"];
  const bench = new Bench(...names);
  const rounds = new Set<string>();
  for (let round = 0; round < 20; round++) {
    const probed = names.map(() => {
      const target = bench.runToPing()[0]!.split(" ")[1]!;
      bench.detector.recordMessageFrom(target);
      return target;
    });
    assert.deepEqual(probed.toSorted(), names);
    rounds.add(probed.join());
  }
  assert.ok(rounds.size > 15);
});

Deno.test("a new member is probed in the current round, and a departed one isn't", () => {
  for (let already = 0; already < 4; already++) {
    const bench = new Bench("ada", "ben", "cyd", "dan", "eve");
    const next = () => {
      const target = bench.runToPing()[0]!.split(" ")[1]!;
      bench.detector.recordMessageFrom(target);
      return target;
    };
    const probed = Array.from({ length: already + 1 }, next);
    const gone = ["ada", "ben", "cyd", "dan", "eve"].find((name) => !probed.includes(name))!;
    bench.learn(gone, "left");
    bench.learn("new");
    while (probed.length < 5) probed.push(next());
    assert.ok(probed.includes("new") && !probed.includes(gone), `${probed}`);
  }
});

Deno.test("a lone node sends no probes, and starts when a member joins", () => {
  const bench = new Bench();
  assert.deepEqual(bench.run(5000), []);
  bench.learn("ada");
  assert.equal(bench.run(1000)[0], "ping ada 1 to ada:1");
});
