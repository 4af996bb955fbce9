/** Well-formed input breaks no invariant, however little sense it makes. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { Participant } from "../../../src/persistent/protocol/participant.ts";
import { effort } from "../../effort.ts";
import { firstSeed } from "../../seeds.ts";
import { CoordinatorHost } from "./coordinator_host.ts";
import { Stage } from "./replication/stage.ts";

const COMMANDS = ["register", "reconnect", "disconnect", "deregister", "msend"] as const;
const payload = new Uint8Array(1);

/** Draws fields from ranges so small that they often match the state. */
class Input extends Random {
  of<const T>(values: readonly T[]): T {
    return values[this.below(values.length)];
  }

  get id() {
    return this.of(["A", "B"]);
  }

  get seq() {
    return this.chance(0.05) ? Number.MAX_SAFE_INTEGER : this.below(6);
  }

  get address() {
    return { host: this.of(["a", "b", "c.outbound.invalid"]), port: 1 };
  }

  get epochs() {
    return Array.from(
      { length: this.below(3) },
      () => ({ id: this.of(["e1", "e2"]), after: this.seq }),
    );
  }

  get timeline() {
    const restores = [{
      store: this.of(["s", "t"]),
      after: this.seq,
      upTo: this.seq,
      at: this.seq,
    }];
    const deletions = [{ first: this.seq, last: this.seq }];
    const history = this.of([undefined, { epochs: this.epochs, restores, deletions }]);
    return { store: this.of(["s", "t"]), history };
  }

  position(store: string) {
    if (this.chance(0.8)) return undefined;
    return { store, logged: this.seq, epochs: this.epochs, isMember: this.chance(0.5) };
  }
}

/** Tests random sequences of the steps that `prepare` returns. */
function testRandomSteps(name: string, prepare: (input: Input) => (() => unknown)[]): void {
  Deno.test(`random input breaks no invariant of ${name}`, () => {
    const seed = firstSeed();
    for (let run = 0; run < effort(200); run++) {
      const input = new Input([seed, run]);
      const steps = prepare(input);
      for (let i = 0; i < 500; i++) input.of(steps)();
    }
  });
}

/** The network's input to a coordinator or a leader. */
function networkSteps(input: Input, current: () => { core; store: string; now: number }) {
  const sessions = { A: "none", B: "none" };
  let lastLink = 0;
  const steps = [
    ({ core, store, now }) => {
      const { id, address } = input;
      const type = input.of([...COMMANDS, "move", "msend"]);
      const request = `r${input.below(300)}`;
      if (type === "register" || type === "reconnect") sessions[id] = request;
      const position = input.position(store);
      const session = sessions[id];
      core.request(
        0,
        { type, request, id, session, address, takeOver: true, position, payload },
        now,
      );
    },
    ({ core, store, now }) => {
      const { id, seq } = input;
      core.linkOpened(
        ++lastLink,
        id,
        sessions[id],
        input.of([0, seq]),
        now,
        undefined,
        input.position(store),
      );
    },
    ({ core, now }) => core.linkFailed(input.id, sessions[input.id], now, input.chance(0.5)),
    ({ core, now }) => core.acknowledged(lastLink - input.below(4), input.seq, now),
    ({ core, now }) => core.linkClosed(lastLink - input.below(8), now),
  ];
  return steps.map((step) => () => step(current()));
}

testRandomSteps("a coordinator", (input) => {
  const host = new CoordinatorHost({ tdMs: 500 });
  host.deliver = () => {};
  return [
    ...networkSteps(
      input,
      () => ({ core: host.coordinator, store: host.log.store, now: host.now }),
    ),
    () => {
      host.log.failure = input.chance(0.2) ? "the disk is full" : null;
      host.endTurn();
      host.wait(input.below(1000));
      if (input.chance(0.05)) host.restart(host.now - input.below(5000));
    },
  ];
});

testRandomSteps("a leader", (input) => {
  const stage = new Stage();
  const one = stage.start("one");
  return [
    ...networkSteps(input, () => ({ core: one.term, store: one.term!.log.store, now: one.now })),
    () => {
      one.watchDeadline();
      stage.pass(input.of([1, 300]));
    },
  ];
});

testRandomSteps("a participant", (input) => {
  const core = new Participant("A", { store: "s", logged: input.seq, isMember: true });
  const standing = () => input.of(["online", "offline", "unknown", "replaced"]);
  const request = () => input.of(["r1", "r2"]);
  const link = () => input.below(2);
  return [
    () => {
      const command = { type: input.of(COMMANDS), address: input.address, takeOver: true, payload };
      if (core.refusalReason(command.type) === null) core.startCommand(command, request());
    },
    () => core.handleReply({ type: "ok", request: request(), seq: input.seq, ...input.timeline }),
    () => core.handleReply({ type: "error", request: request(), reason: "", standing: standing() }),
    () => core.applyStatus(standing(), core.stateVersion),
    () =>
      core.open(link(), { id: "A", session: request(), after: input.seq, ...input.timeline }, 0),
    () => core.deliver(link(), [{ seq: input.seq || 1, at: input.seq, sender: "B", payload }]),
    () => core.linkClosed(link(), input.of([null, "replaced", "left"])),
    () => core.markSynced(input.seq),
    () => core.takeAcknowledgement(Infinity),
  ];
});

Deno.test("an invalid acknowledgement in the turn of a deregistration stores no member", () => {
  const host = new CoordinatorHost();
  const link = host.join("A");
  host.ask({ type: "deregister", id: "A" });
  host.acknowledge(link, 99);
  assert.deepEqual([...host.log.members()], []);
});
