/** Safeguards that matter only in rare interleavings, each put directly into its situation. */

import assert from "node:assert/strict";
import { Random } from "../../../../src/base/random.ts";
import { judgeClaim } from "../../../../src/member/protocol/durable/admission.ts";
import { checkDurable } from "../../../../src/member/checkers/check_durable.ts";
import { CatchUp } from "../../../../src/member/protocol/durable/catch_up.ts";
import { DurableLog } from "../../../../src/member/protocol/durable/durable_log.ts";
import {
  DEFAULT_DURABLE_FACTORIES,
  DurableGroup,
} from "../../../../src/member/protocol/durable/durable_group.ts";
import { startingState } from "../../../../src/member/protocol/durable/identity.ts";
import { LogProvider } from "../../../../src/member/protocol/durable/log_provider.ts";
import type { FetchRequest, PaxosBody } from "../../../../src/member/protocol/durable/messages.ts";
import { ReplicaVerdicts } from "../../../../src/member/protocol/durable/replica_verdicts.ts";
import { planView } from "../../../../src/member/protocol/durable/view_plan.ts";
import { ProgramQueue } from "../../../../src/member/protocol/program_queue.ts";
import { zeroDurableCounts } from "../../../../src/member/simulator/durable/durable_options.ts";
import {
  SimulatedDisk,
  SimulatedStore,
} from "../../../../src/member/simulator/durable/simulated_disk.ts";
import { HEARTBEAT, SUCCESSOR } from "../../wire/durable_fixture.ts";
import { Scene } from "./scene.ts";

const GROUP_ID = "group";

/** Returns a log in view `number`. Each entry's content is the number of its own view. */
function logOf(entries: number[], number: number, baseIndex: number): DurableLog {
  const disk = new SimulatedDisk(new Random(1), zeroDurableCounts());
  const store = new SimulatedStore(disk, { onSyncStart() {}, onSynced() {}, onSnapshotStep() {} });
  const log = new DurableLog(store, { ...startingState(store, "a", "disk"), groupId: GROUP_ID });
  for (const view of entries) log.append(Uint8Array.of(view), view);
  const { roster } = SUCCESSOR;
  log.installView({ number, baseIndex, roster, members: [], recoveries: [], lineage: [] });
  return log;
}

function entriesOf(log: DurableLog): number[] {
  return log.store.read(1, Infinity).map(([view]) => view);
}

/** Lets `log` copy from `source`, one entry at a time. */
function connect(log: DurableLog, source: DurableLog) {
  const provider = new LogProvider(source);
  const requests: [number, FetchRequest][] = [];
  const catchUp = new CatchUp({
    log,
    fetch: (_, id, request) => requests.push([id, request]),
    fetchedBytes: () => 0,
    installView: (view) => log.installView(view),
    learner: () => null,
    hasPathFailed: () => false,
    fetchBytes: 1,
  });
  const { viewNumber: view, lastIndex } = source;
  const status = {
    ...HEARTBEAT.status,
    groupId: GROUP_ID,
    phase: "stopped" as const,
    view,
    lastIndex,
  };
  /** Serves the next request, and returns the function that delivers its reply. */
  function request(changes = {}) {
    catchUp.tick([{ ...HEARTBEAT, status }], true, 0);
    const [id, sent] = requests.pop()!;
    const reply = { ...provider.serve(sent, 0), ...changes };
    return () => catchUp.receive(id, reply, 0);
  }
  function exchange(count: number) {
    for (let i = 0; i < count; i++) request()();
  }
  return { request, exchange };
}

Deno.test("catching up drops the entries that a view has cut off, although none replace them", () => {
  const log = logOf([1, 1, 1], 1, 0);
  connect(log, logOf([1, 1], 2, 2)).exchange(2);
  assert.equal(log.viewNumber, 2);
  assert.deepEqual(entriesOf(log), [1, 1]);
});

Deno.test("catching up replaces entries of a view that the provider has no entry of", () => {
  const log = logOf([1, 2], 2, 1);
  connect(log, logOf([1, 3, 3], 4, 3)).exchange(3);
  assert.deepEqual(entriesOf(log), [1, 3, 3]);
});

Deno.test("a reply to an earlier request is ignored", () => {
  const log = logOf([1], 1, 0);
  const { request } = connect(log, logOf([1, 1, 2], 2, 2));
  const deliverFirst = request();
  deliverFirst();
  const deliverSecond = request();
  deliverFirst();
  deliverSecond();
  assert.deepEqual(entriesOf(log), [1, 1, 2]);
});

Deno.test("a reply from a view that has ended meanwhile is ignored", () => {
  const log = logOf([1], 1, 0);
  const deliver = connect(log, logOf([1, 1], 1, 0)).request();
  log.installView({ ...log.state.view!, number: 2, baseIndex: 1 });
  deliver();
  assert.deepEqual(entriesOf(log), [1]);
});

Deno.test("a reply that contradicts the order of views is ignored", () => {
  const source = logOf([2, 2], 3, 2);
  const contradictions = [
    { viewStarts: [{ view: 1, index: 1 }] },
    { viewStarts: [{ view: 4, index: 1 }] },
    { view: { ...source.state.view, baseIndex: 0 } },
  ];
  for (const changes of contradictions) {
    const log = logOf([2], 2, 1);
    connect(log, source).request(changes)();
    assert.deepEqual([log.viewNumber, log.lastIndex], [2, 1]);
  }
});

Deno.test("a log is served only where it matches, and not while it is being copied", () => {
  const serve = (log: DurableLog, afterView: number) =>
    new LogProvider(log).serve({
      type: "fetch-log",
      groupId: GROUP_ID,
      name: "a",
      after: 2,
      afterView,
      maxBytes: 1,
    }, 0).type;
  assert.equal(serve(logOf([1, 1, 1], 1, 0), 1), "log");
  assert.equal(serve(logOf([1, 1, 1], 1, 0), 2), "mismatch");
  assert.equal(serve(logOf([1, 1, 2], 1, 0), 1), "unavailable");
});

/** A ballot of a that is higher than those of a group's start. */
const BALLOT = 100 * 256;

/** Returns the voter b of a running group with one message, to which the test speaks for a. */
function runningVoter() {
  const logs = new Map<string, DurableLog>();
  const factories = {
    ...DEFAULT_DURABLE_FACTORIES,
    makeLog: (store, state) => logs.getOrInsert(state.name, new DurableLog(store, state)),
  };
  const scene = new Scene({
    parts: {
      makeGroup: (options, program, outbox, now) =>
        new DurableGroup(options, program, outbox, now, factories),
    },
  });
  scene.start("abc");
  scene.send("a");
  const log = logs.get("b")!;
  const { number: view, members, roster } = log.state.view!;
  const voter = scene.process("b");
  function receive(body: PaxosBody, fromId = scene.process("a").id) {
    voter.act((group) =>
      group.receive({ type: "paxos", fromId, view, isUnconfirmedCopy: false, body }, voter.now)
    );
  }
  const successorAt = (cut: number) => ({ ...SUCCESSOR, members, roster, cut: [cut] });
  return { scene, log, view, receive, successorAt };
}

Deno.test("a promise ends the view at its voter", () => {
  const { scene, log, receive } = runningVoter();
  receive({ type: "freeze", ballot: BALLOT });
  assert.equal(log.state.vote.promisedBallot, BALLOT);
  assert.equal(scene.viewAt("b"), "");
});

Deno.test("a voter accepts a proposal only if its log reaches the cut", () => {
  for (const cut of [1, 2]) {
    const { log, receive, successorAt } = runningVoter();
    receive({ type: "propose", ballot: BALLOT, successor: successorAt(cut) });
    assert.equal(log.state.vote.accepted !== null, cut === 1);
  }
});

Deno.test("a decision removes the entries after its cut", () => {
  const { log, view, receive, successorAt } = runningVoter();
  log.append(log.store.read(1, 1)[0], view);
  receive({ type: "decided", successor: successorAt(1) });
  assert.deepEqual([log.viewNumber, log.lastIndex], [view + 1, 1]);
});

Deno.test("a voter neither accepts nor installs a view that cuts off committed entries", () => {
  for (const type of ["propose", "decided"] as const) {
    const { scene, log, view, receive, successorAt } = runningVoter();
    receive({ type, ballot: BALLOT, successor: successorAt(0) } as PaxosBody);
    assert.deepEqual([log.viewNumber, log.lastIndex, log.state.vote.accepted], [view, 1, null]);
    scene.isChecked = false;
    scene.run();
    assert.deepEqual(checkDurable(scene.history).map(({ property }) => property), ["quorum"]);
    // After a decision, the voter may have the only copy, so it stops.
    assert.equal(scene.viewAt("a"), type === "propose" ? "abc" : "ac");
  }
});

Deno.test("a view that cuts off a delivered message is a violation, even if it never runs", () => {
  const { scene: { history }, view } = runningVoter();
  const stored = history.findLast((event) => event.event === "view-stored")!;
  const check = (baseIndex: number) =>
    checkDurable([...history, { ...stored, number: view + 1, baseIndex }])
      .map(({ property }) => property);
  assert.deepEqual(check(1), []);
  assert.deepEqual(check(0), ["durability"]);
});

Deno.test("a voter with entries of a later view neither promises nor installs a decision", () => {
  for (const type of ["freeze", "decided"] as const) {
    const { log, view, receive, successorAt } = runningVoter();
    log.append(log.store.read(1, 1)[0], view + 1);
    receive({ type, ballot: BALLOT, successor: successorAt(1) } as PaxosBody);
    assert.deepEqual([log.viewNumber, log.lastIndex, log.state.vote.promisedBallot], [view, 2, 0]);
  }
});

Deno.test("acknowledgements from another view commit nothing", () => {
  const { scene, log, view } = runningVoter();
  const [a, b, c] = [..."abc"].map((name) => scene.process(name));
  b.act((group) => {
    log.append(log.store.read(1, 1)[0], view);
    group.commit(b.now);
    for (const { id: fromId } of [a, c]) {
      group.receive({
        type: "stored",
        fromId,
        view: view - 1,
        index: 2,
        wantsReply: false,
        compareAt: 0,
      }, b.now);
    }
  });
  assert.deepEqual([log.lastIndex, log.committedIndex], [2, 1]);
});

Deno.test("a voter ignores the ballot of a running voter's duplicate", () => {
  const { scene, log, receive } = runningVoter();
  const duplicate = scene.cluster.addDuplicate(scene.server("a"), "copy", 5);
  scene.cluster.start(duplicate);
  scene.run(50);
  receive({ type: "freeze", ballot: BALLOT }, duplicate.process!.id);
  assert.equal(scene.viewAt("b"), "abc");
  assert.equal(log.state.vote.promisedBallot, 0);
});

Deno.test("a member admits no claimant before it could have heard the incumbent", () => {
  const witness = { self: HEARTBEAT.from, view: logOf([], 1, 0).state.view!, peers: [] };
  assert.equal(judgeClaim(HEARTBEAT, false, { ...witness, hasListened: false }), "ineligible");
  assert.equal(judgeClaim(HEARTBEAT, false, { ...witness, hasListened: true }), "eligible");
});

Deno.test("a learner that has been removed isn't promoted", () => {
  const view = logOf([], 1, 0).state.view!;
  const { from } = HEARTBEAT;
  const status = { ...HEARTBEAT.status, view: 1, isCaughtUp: true, change: null };
  const learner = { from: { ...from, name: "c", id: 4 }, status: { ...status, diskId: "c" } };
  assert.deepEqual(planView(view, [{ from, status }, learner])!.members, [from]);
});

Deno.test("a new disk gets its vote although catching up has filled its log", () => {
  const scene = new Scene();
  scene.start("abc");
  const view = scene.process("a").store.state!.view!;
  const processes = view.members.map((from, p) => {
    const isNew = from.name === "c";
    const status = {
      ...HEARTBEAT.status,
      diskId: isNew ? "new" : view.roster[p].diskId!,
      view: view.number,
      hasBeenVoter: !isNew,
      isUnconfirmedCopy: false,
      isCaughtUp: true,
      hears: view.members.map(({ id }) => id),
      change: null,
      pace: {
        slowIds: [],
        probationIds: [],
        learnerIds: [],
        isLearning: false,
        isFetchFailing: false,
        isProgramBehind: false,
        isLogFull: isNew,
      },
    };
    return { from, status };
  });
  assert.equal(planView(view, processes)!.roster[2].diskId, "new");
});

Deno.test("discarded messages don't return in the next view", () => {
  const messages = new ProgramQueue(undefined);
  messages.submit(false, Uint8Array.of(1));
  assert.equal(messages.discardWaiting(), 1);
  messages.rewind();
  assert.equal(messages.waitingCount, 0);
});

Deno.test("a replica that stays different keeps the range in which it diverged", () => {
  const verdicts = new ReplicaVerdicts({ positionAt: (index) => index, onDivergence() {} });
  for (const index of [10, 20]) {
    const digestOf = (name: string) => ({ index, value: name === "c" ? "json:02" : "json:01" });
    verdicts.update([..."abc"].map((name) => ({ name, digest: digestOf(name) })), 0);
  }
  const { position, from, to } = verdicts.get("c");
  assert.deepEqual([position, from, to], [20, 1, 10]);
});
