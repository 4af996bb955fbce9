/** The checkers of groups of programs, on histories written by hand. */

import assert from "node:assert/strict";
import { checkMembers } from "../../../src/member/checkers/check_members.ts";
import type {
  ExitKind,
  MemberEvent,
  UntimedEvent,
} from "../../../src/member/history/member_history.ts";

/**
 * Writes a history, a millisecond for each event. Processes 0, 1 and 2 are a, b and c: they have
 * started group 1, and delivered m1.
 */
class HistoryWriter {
  readonly #events: MemberEvent[] = [];
  #processes = 0;
  now = 0;

  constructor() {
    for (const name of ["a", "b", "c"]) this.start(name);
    for (const process of [0, 1, 2]) this.bootstrap(process, 1, [0, 1, 2]);
    this.deliver(1, 0, 1, 2);
  }

  get violated(): string[] {
    return checkMembers(this.#events).map(({ property }) => property);
  }

  add(event: UntimedEvent): this {
    this.#events.push({ ...event, at: ++this.now });
    return this;
  }

  start(name: string, listed: string[] | null = ["a", "b", "c"]): this {
    const process = this.#processes++;
    return this.add({ event: "started", process, name, address: "", machine: process, listed });
  }

  bootstrap(process: number, group: number, members: number[]): this {
    this.add({ event: "bootstrap", process, listedAt: this.now });
    return this.add({ event: "view", process, group, number: 1, members, joiners: [] });
  }

  view(process: number, number: number, members: number[], joiners: number[] = []): this {
    return this.add({ event: "view", process, group: 1, number, members, joiners });
  }

  /** The first process sends the message, and all deliver it. */
  deliver(message: number, ...processes: number[]): this {
    this.add({ event: "sent", process: processes[0]!, message });
    for (const process of processes) this.add({ event: "delivered", process, message });
    return this;
  }

  end(how: ExitKind, ...processes: number[]): this {
    for (const process of processes) this.add({ event: "ended", process, how, reason: null });
    return this;
  }

  inspect(afterMs: number, ...reachable: number[]): this {
    this.now += afterMs;
    return this.add({ event: "inspected", reachable });
  }
}

/** b and c have delivered m2 without a, and crashed. */
function withOutdatedMember(): HistoryWriter {
  return new HistoryWriter().deliver(2, 1, 2).end("crashed", 1, 2);
}

Deno.test("members that deliver one sequence at their own pace violate nothing", () => {
  assert.deepEqual(new HistoryWriter().deliver(2, 0, 1).deliver(3, 0).violated, []);
});

Deno.test("two running members that diverge are a split, regardless of warnings and removals", () => {
  const history = new HistoryWriter().deliver(2, 1, 2).add({ event: "minority", process: 0 })
    .add({ event: "removed", process: 0, name: "d", isWrong: false });
  assert.deepEqual(history.deliver(3, 0).violated, ["one-sequence"]);
});

Deno.test("a removal excuses a split only with members that the survivor's file lacks", () => {
  const revived = (name: string) =>
    new HistoryWriter().view(1, 2, [1, 2]).end("left", 2).start(name).view(1, 3, [1, 3], [3])
      .add({ event: "restored", process: 3, sequence: [1] }).view(3, 3, [1, 3], [3])
      .deliver(2, 1, 3).end("crashed", 1)
      .add({ event: "removed", process: 0, name: "b", isWrong: false }).deliver(3, 0).violated;
  assert.deepEqual(revived("d"), []);
  assert.deepEqual(revived("a"), [], "the survivor's own replacement");
  assert.deepEqual(revived("c"), ["one-sequence"]);
});

Deno.test("a removal becomes wrong if the member rejoins elsewhere before the next removal", () => {
  const split = (name) =>
    new HistoryWriter().view(1, 2, [1, 2]).end("left", 2)
      .add({ event: "removed", process: 0, name, isWrong: false })
      .start("c").view(1, 3, [1, 3], [3])
      .add({ event: "restored", process: 3, sequence: [1] }).view(3, 3, [1, 3], [3])
      .deliver(2, 1, 3).end("crashed", 1)
      .add({ event: "removed", process: 0, name: "b", isWrong: false }).deliver(3, 0).violated;
  assert.deepEqual(split("c"), []);
  assert.deepEqual(split("d"), ["one-sequence"]);
});

Deno.test("a split after a wrong removal must end soon after both sides can talk", () => {
  const split = () =>
    new HistoryWriter().add({ event: "removed", process: 0, name: "b", isWrong: true })
      .deliver(2, 1, 2).deliver(3, 0).inspect(0, 0, 1, 2);
  assert.deepEqual(split().end("failed", 0).inspect(20_000, 1, 2).violated, []);
  assert.deepEqual(split().inspect(20_000, 1, 2).violated, []);
  const withoutQuorums = split().view(0, 2, [0, 2]).view(1, 2, [1, 2]).end("crashed", 2);
  assert.deepEqual(withoutQuorums.inspect(20_000, 0, 1).violated, []);
  assert.deepEqual(split().inspect(20_000, 0, 1, 2).violated, ["split-detection"]);
});

Deno.test("a bootstrap beside a running member is a split, unless its name was taken over", () => {
  const beside = (name: string) => new HistoryWriter().end("crashed", 1, 2).start(name);
  assert.deepEqual(beside("b").bootstrap(3, 2, [3]).violated, ["one-sequence"]);
  assert.deepEqual(beside("a").bootstrap(3, 2, [3]).deliver(2, 3).violated, []);
});

Deno.test("only a manager that lost its state, and hasn't heard the group since, excuses a second", () => {
  const second = (...events: UntimedEvent[]) => {
    const history = new HistoryWriter().start("d", null);
    for (const event of events) history.add(event);
    return history.bootstrap(3, 2, [3]).deliver(2, 3).violated;
  };
  assert.deepEqual(second(), ["one-sequence"]);
  assert.deepEqual(second({ event: "manager-reset" }), []);
  assert.deepEqual(second({ event: "manager-reset" }, { event: "registered", process: 1 }), [
    "one-sequence",
  ]);
});

Deno.test("an outdated member may continue only after a removal or a warning", () => {
  const continued = (history: HistoryWriter) => history.view(0, 2, [0]).deliver(3, 0).violated;
  assert.deepEqual(continued(withOutdatedMember()), ["durability"]);
  assert.deepEqual(continued(withOutdatedMember().add({ event: "minority", process: 0 })), []);
  const removal = { event: "removed", process: 0, name: "b", isWrong: false } as const;
  assert.deepEqual(continued(withOutdatedMember().add(removal)), []);
});

Deno.test("a warning may follow the loss at the same moment, but not later", () => {
  const warnedAfter = (ms: number) => {
    const history = withOutdatedMember().deliver(3, 0);
    history.now += ms - 1;
    return history.add({ event: "minority", process: 0 }).violated;
  };
  assert.deepEqual(warnedAfter(0), []);
  assert.deepEqual(warnedAfter(1), ["durability"]);
});

Deno.test("an excluded process may outlive its group, but not go on beside the next one", () => {
  const outlived = () =>
    new HistoryWriter().view(1, 2, [1, 2]).end("left", 1, 2).start("b")
      .bootstrap(3, 2, [3]).deliver(2, 3);
  assert.deepEqual(outlived().violated, []);
  assert.deepEqual(outlived().deliver(3, 0).violated, ["one-sequence"]);
});

Deno.test("a warning doesn't excuse the loss of what follows a later agreement", () => {
  const history = new HistoryWriter().add({ event: "minority", process: 0 }).deliver(2, 0, 1, 2)
    .deliver(3, 1, 2).end("crashed", 1, 2).deliver(4, 0);
  assert.deepEqual(history.violated, ["durability"]);
});

Deno.test("a start with empty state after a total loss must be announced", () => {
  const lost = () => new HistoryWriter().end("crashed", 0, 1, 2).start("a");
  assert.deepEqual(lost().bootstrap(3, 2, [3]).deliver(2, 3).violated, []);
  assert.deepEqual(lost().view(3, 2, [3]).deliver(2, 3).violated, ["durability"]);
});

Deno.test("an announced start may repeat the lost group's first message, but loses none of its own", () => {
  const restarted = () =>
    new HistoryWriter().deliver(2, 0, 1, 2).end("crashed", 0, 1, 2).start("a").start("b")
      .bootstrap(3, 2, [3, 4]).deliver(1, 3, 4);
  assert.deepEqual(restarted().deliver(3, 3, 4).violated, []);
  assert.deepEqual(restarted().deliver(2, 4).end("crashed", 4).deliver(3, 3).violated, [
    "durability",
  ]);
});

Deno.test("a state transfer may replay what a program has delivered, but not take it back", () => {
  const restored = () => new HistoryWriter().add({ event: "restored", process: 0, sequence: [] });
  const replayed = restored().add({ event: "delivered", process: 0, message: 1 });
  assert.deepEqual(replayed.view(0, 2, [0, 1, 2]).violated, []);
  assert.deepEqual(restored().view(0, 2, [0, 1, 2]).violated, ["durability"]);
});

Deno.test("a leave with an undelivered message must report an error", () => {
  const sent = () => new HistoryWriter().add({ event: "sent", process: 0, message: 2 });
  assert.deepEqual(sent().end("left", 0).violated, ["clean-leave"]);
  assert.deepEqual(sent().end("leave-failed", 0).violated, []);
});

Deno.test("the last member with the state must not leave silently while a joiner receives it", () => {
  const joining = () => new HistoryWriter().end("left", 1, 2).start("d").view(0, 2, [0, 3], [3]);
  assert.deepEqual(joining().end("left", 0).violated, ["clean-leave"]);
  assert.deepEqual(joining().end("leave-failed", 0).violated, []);
  const served = joining().end("left", 0).add({ event: "restored", process: 3, sequence: [1] });
  assert.deepEqual(served.view(3, 2, [0, 3], [3]).violated, []);
});

Deno.test("a message is delivered once", () => {
  const history = new HistoryWriter().add({ event: "delivered", process: 0, message: 1 });
  assert.deepEqual(history.violated, ["integrity"]);
});

Deno.test("a restored state replaces the messages that count as delivered", () => {
  const redelivered = (message: number) =>
    new HistoryWriter().deliver(2, 0, 1, 2)
      .add({ event: "restored", process: 0, sequence: [1] })
      .add({ event: "delivered", process: 0, message });
  assert.deepEqual(redelivered(2).violated, []);
  assert.ok(redelivered(1).violated.includes("integrity"));
});

Deno.test("a fork is found after more messages than the stack has frames", () => {
  const history = new HistoryWriter();
  for (let message = 2; message <= 30_000; message++) history.deliver(message, 0, 1);
  assert.deepEqual(history.deliver(30_001, 0).deliver(30_002, 1).violated, ["one-sequence"]);
});

Deno.test("an operator may be needed only without a majority of the latest view", () => {
  const stuck = (...reachable: number[]) =>
    new HistoryWriter().add({ event: "operator-needed", reachable }).violated;
  assert.deepEqual(stuck(0), []);
  assert.deepEqual(stuck(0, 2), ["self-recovery"]);
});

Deno.test("or if a second group has died, to which members may have yielded", () => {
  const afterSplit = () =>
    new HistoryWriter().start("d", ["d"]).bootstrap(3, 2, [3]).end("crashed", 3);
  const stuck = { event: "operator-needed", reachable: [0, 2] } as const;
  assert.deepEqual(afterSplit().add(stuck).violated, []);
  assert.deepEqual(afterSplit().view(0, 2, [0, 1, 2]).add(stuck).violated, ["self-recovery"]);
});

Deno.test("or if the other side was a member that had missed its group's last view", () => {
  const afterLeaving = () => new HistoryWriter().view(0, 2, [0, 1]).end("crashed", 0, 1);
  const stuck = (history) =>
    history.start("d", ["d"]).bootstrap(3, 2, [3])
      .add({ event: "operator-needed", reachable: [3] }).violated;
  assert.deepEqual(stuck(afterLeaving()), []);
  assert.deepEqual(stuck(afterLeaving().end("crashed", 2)), ["self-recovery"]);
});

Deno.test("the group waits for a member that falls behind, but not for a joiner", () => {
  const violated = (backlog: "none" | "joiner" | "member", isBlocking: boolean | null) =>
    new HistoryWriter().add({ event: "reading", process: 0, backlog, isBlocking }).violated;
  assert.deepEqual(violated("member", true), []);
  assert.deepEqual(violated("joiner", false), []);
  assert.deepEqual(violated("none", null), []);
  assert.deepEqual(violated("member", false), ["receiver"]);
  assert.deepEqual(violated("joiner", true), ["receiver"]);
  assert.deepEqual(violated("none", true), ["receiver"]);
});

Deno.test("a joiner that is behind holds back its own messages until it leaves", () => {
  const behind = () =>
    new HistoryWriter().add({ event: "reading", process: 0, backlog: "joiner", isBlocking: false });
  assert.deepEqual(behind().deliver(2, 1, 0, 2).violated, []);
  assert.deepEqual(behind().deliver(2, 0, 1, 2).violated, ["receiver"]);
  assert.deepEqual(behind().add({ event: "leaving", process: 0 }).deliver(2, 0, 1, 2).violated, []);
});

Deno.test("a leave times out a minute after its last state transfer", () => {
  const poll = (clock: number, isHandingOverState: boolean, hasTimedOut: boolean) =>
    ({ event: "leave-polled", process: 0, clock, isHandingOverState, hasTimedOut }) as const;
  const leaving = () =>
    new HistoryWriter().add(poll(0, false, false)).add(poll(70_000, true, false));
  assert.deepEqual(leaving().add(poll(130_000, false, true)).violated, []);
  assert.deepEqual(leaving().add(poll(129_000, false, true)).violated, ["clean-leave"]);
  assert.deepEqual(leaving().add(poll(130_000, true, true)).violated, ["clean-leave"]);
  assert.deepEqual(leaving().add(poll(130_000, false, false)).violated, ["clean-leave"]);
});

Deno.test("a start with empty state obeys its policy, and says whether a state was lost", () => {
  const restarted = (policy: "always" | "first", isRefused: boolean) =>
    new HistoryWriter().end("crashed", 0, 1, 2).start("a")
      .add({ event: "earlier-run", process: 3, source: "run marker" })
      .add({ event: "bootstrap-decided", process: 3, policy, isRefused });
  assert.deepEqual(restarted("first", true).violated, []);
  assert.deepEqual(restarted("first", false).violated, ["loss"]);
  assert.deepEqual(restarted("always", true).violated, ["loss"]);
  const ready = (origin: "first" | "after-loss") =>
    restarted("always", false).bootstrap(3, 2, [3]).add({ event: "ready", process: 3, origin });
  assert.deepEqual(ready("after-loss").violated, []);
  assert.deepEqual(ready("first").violated, ["loss"]);
  const falseAlarm = new HistoryWriter().add({ event: "ready", process: 0, origin: "after-loss" });
  assert.deepEqual(falseAlarm.violated, ["loss"]);
});

Deno.test("a leave doesn't abandon a joiner that a later view has excluded", () => {
  const history = new HistoryWriter().start("d");
  for (const process of [0, 1, 2]) history.view(process, 2, [0, 1, 2, 3], [3]);
  history.view(0, 3, [0]).end("left", 0, 1, 2);
  assert.deepEqual(history.violated, []);
});

Deno.test("a members file can't lead to a group while joiners have all of its members' names", () => {
  const startAlone = (name, listed?) =>
    new HistoryWriter().end("crashed", 0, 1, 2).start("a").start(name, listed).start("b")
      .bootstrap(5, 2, [5]).deliver(2, 5).bootstrap(3, 3, [3]).violated;
  assert.deepEqual(startAlone("b"), []);
  assert.deepEqual(startAlone("b", ["b", "c"]), ["one-sequence"], "a can't have heard from it");
  assert.deepEqual(startAlone("c"), ["one-sequence"]);
});

Deno.test("a survivor's replacement excuses no split while a listed member runs with it", () => {
  const history = new HistoryWriter().view(1, 2, [1, 2]).start("a").view(1, 3, [1, 2, 3], [3])
    .add({ event: "restored", process: 3, sequence: [1] }).view(3, 3, [1, 2, 3], [3])
    .deliver(2, 1, 2, 3).end("crashed", 1)
    .add({ event: "removed", process: 0, name: "b", isWrong: false }).deliver(3, 0);
  assert.deepEqual(history.violated, ["one-sequence"]);
});
