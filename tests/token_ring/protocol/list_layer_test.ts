import assert from "node:assert/strict";
import { Acceptor } from "../../../src/token_ring/protocol/acceptor.ts";
import { EPOCHS_SKIPPED_FOR_DEAD, ListLayer } from "../../../src/token_ring/protocol/list_layer.ts";
import { MachineListTranslator } from "../../../src/token_ring/protocol/machine_list_translator.ts";
import type {
  ListQuery,
  ListReport,
  RingMessage,
} from "../../../src/token_ring/protocol/messages.ts";
import type { TokenRingOutbox } from "../../../src/token_ring/protocol/outbox.ts";
import type { ListHistory } from "../../../src/token_ring/protocol/ring_options.ts";
import { SimulatedStateFolder } from "../../../src/token_ring/simulator/simulated_state_folder.ts";
import { ringContext } from "./ring_context.ts";

const LEASE_MS = 1000;
const INCARNATION = 77;
const THREE = [0, 1, 2];

const otherRing = (sender, list, hasQuorum) => ({ sender, list, leaseMs: LEASE_MS, hasQuorum });

/** Node 0 of five. Each machine's ID is its number. */
function node(
  history: Partial<ListHistory>,
  isQuarantined = false,
  disk: Partial<TokenRingOutbox> = {},
) {
  const said: (RingMessage | [floor: number, isComplete: boolean])[] = [];
  const outbox: Partial<TokenRingOutbox> = {
    send: (_to, message) => void said.push(message),
    storeList: (floor, isComplete) => void said.push([floor, isComplete]),
    ...disk,
  };
  const context = ringContext(LEASE_MS, {
    size: 5,
    incarnation: INCARNATION,
    isQuarantined,
    history: { ids: [0], previous: [], floor: 0, isUsed: false, deadIds: [], ...history },
    outbox: outbox as TokenRingOutbox,
  });
  const quorum = { suspend() {} } as never;
  const change = new ListLayer(context, new Acceptor(context, 0), quorum, 0);
  /** Returns the ID of the query with which a waiting node answers a `hello`. */
  const queryId = () => {
    const saidCount = said.length;
    change.admit(1, { type: "hello", incarnation: 5, next: null });
    const [query] = said.splice(saidCount) as ListQuery[];
    return query?.incarnation ?? INCARNATION;
  };
  const report = (from: number, fields: Partial<ListReport> = {}) => {
    const defaults = {
      toIncarnation: queryId(),
      floor: 0,
      isEstablished: false,
      ids: [from],
      previous: [],
    };
    change.receiveReport(from, { type: "report", ...defaults, ...fields }, 1);
  };
  return { change, said, report, queryId };
}

Deno.test("a node waits for a majority of its previous list, and takes the highest floor", () => {
  const { change, said, report } = node({ previous: [THREE], floor: 4 });
  for (const joiner of [3, 4]) report(joiner);
  assert.deepEqual(change.waitReason, { reason: "previous-list", missing: [1, 2], needed: 1 });
  report(1, { previous: [THREE], floor: 9 });
  assert.deepEqual([change.waitReason, said], [null, [[9, true]]]);
});

Deno.test("a report to an earlier process doesn't count, nor one of a new machine with an old name", () => {
  const { change, report } = node({ previous: [THREE] });
  report(1, { toIncarnation: INCARNATION - 1 });
  report(2, { ids: [102] });
  assert.notEqual(change.waitReason, null);
  report(2, { ids: [102, 2] });
  assert.equal(change.waitReason, null);
});

Deno.test("a node counts only once its own previous lists have majorities", () => {
  const { change, report } = node({ previous: [THREE] });
  report(1, { previous: [[1, 4, 9], THREE] });
  assert.deepEqual(change.waitReason, { reason: "other-nodes", nodes: [1] });
  report(4);
  assert.equal(change.waitReason, null);
});

Deno.test("a late node joins a ring that a majority runs, but doesn't trust fewer", () => {
  const { change, report } = node({ previous: [[0, 8, 9]] });
  for (const other of [1, 2]) report(other, { isEstablished: true, floor: 6 });
  assert.notEqual(change.waitReason, null);
  report(3, { isEstablished: true });
  assert.deepEqual([change.waitReason, change.epochFloor], [null, 6]);
});

const RUNNING = ["a h:1", "b h:2", "c h:3", "d h:4", "e h:5"];
const REPLACED = ["a h:1", "b h:2", "c h:3", "f h:6", "g h:7"];
const ANCIENT = ["a h:1", "x h:8", "y h:9"];

/** Starts a process of machine a, which stores its state in `folder`. */
function startProcess(folder: SimulatedStateFolder, lines: string[]) {
  const ids = { ring: lines.join(), list: lines.join(), leaseMs: LEASE_MS };
  const state = folder.open({ ...ids, lines, boundAddress: "h:1", node: "a", self: 0 });
  const historyOf = (own: readonly string[]) =>
    new MachineListTranslator([], { ...state.lists, own }).initialHistory([]);
  const { change, report } = node(historyOf(state.lists.own), false, {
    storeList: (floor, isComplete) => state.storeList(floor, isComplete),
    storeReported: () => state.storeReported(),
  });
  return {
    change,
    answerChangingNode: () =>
      change.receiveQuery(1, { type: "query", incarnation: 5, isChanging: true }, 0),
    hearEstablished(...nodes: number[]) {
      for (const from of nodes) {
        report(from, { isEstablished: true, ids: historyOf([lines[from]!]).ids });
      }
    },
  };
}

Deno.test("a node that leaves an unfinished change waits for it, even if a majority runs its list", () => {
  for (const firstFile of [RUNNING, ["a h:1", "d h:4", "e h:5"], null]) {
    const folder = new SimulatedStateFolder(() => 0);
    if (firstFile !== null) startProcess(folder, firstFile).change.markEstablished(0);
    startProcess(folder, REPLACED).answerChangingNode();
    startProcess(folder, RUNNING).answerChangingNode(); // A further restart changes nothing.
    // Node b still has a's report. Once c has reported too, b, f and g can grant the lock, so a must
    // not make a majority with d and e.
    const { change, hearEstablished } = startProcess(folder, RUNNING);
    hearEstablished(2, 3, 4);
    assert.equal(change.waitReason?.reason, "previous-list", `${firstFile}`);
    hearEstablished(1);
    assert.equal(change.waitReason, null, `${firstFile}`);
  }
});

Deno.test("a late node joins a running majority if no unfinished change counts on it", () => {
  const folder = new SimulatedStateFolder(() => 0);
  // It has joined its first ring during a change, and has never voted.
  const first = startProcess(folder, ANCIENT);
  first.answerChangingNode();
  first.change.markEstablished(0);
  first.answerChangingNode();
  startProcess(folder, REPLACED); // No other node has this file.
  startProcess(folder, RUNNING).answerChangingNode();
  const { change, hearEstablished } = startProcess(folder, RUNNING);
  hearEstablished(2, 3, 4);
  assert.equal(change.waitReason, null);
});

Deno.test("a node neither reports nor continues while an earlier process's support may last", () => {
  const { change, said, report } = node({ previous: [THREE] }, true);
  const query = { type: "query", incarnation: 5, isChanging: true } as const;
  report(1);
  change.receiveQuery(1, query, LEASE_MS - 1);
  assert.deepEqual([change.waitReason, said], [{ reason: "other-nodes", nodes: [] }, []]);
  change.receiveQuery(1, query, LEASE_MS);
  // It stores that it has used the list before another node depends on that.
  assert.deepEqual(said.map((each) => "type" in each ? each.type : each), [
    [0, false],
    "report",
    [0, true],
  ]);
});

Deno.test("dead machines count after a lease, and the ring skips the epochs that they may have had", () => {
  const { change } = node({ previous: [THREE], floor: 4, deadIds: [1, 2] });
  change.advanceChange(0);
  assert.notEqual(change.waitReason, null);
  change.advanceChange(LEASE_MS);
  assert.deepEqual([change.waitReason, change.epochFloor], [null, 4 + EPOCHS_SKIPPED_FOR_DEAD]);
});

Deno.test("a new machine that hears of a change waits until a node has completed it", () => {
  const { change, report } = node({});
  change.receiveQuery(1, { type: "query", incarnation: 5, isChanging: true }, 0);
  report(2);
  assert.deepEqual(change.waitReason, { reason: "other-nodes", nodes: [1] });
  report(1, { isEstablished: true, floor: 6 });
  assert.deepEqual([change.waitReason, change.epochFloor], [null, 6]);
});

Deno.test("a new machine waits while another list that it has heard of could have a majority", () => {
  const { change, report } = node({});
  change.receiveOtherList(otherRing(3, [0, 1, 2, 3], false), 0);
  assert.deepEqual(change.waitReason, { reason: "other-list", missing: [1, 2, 3] });
  report(1);
  assert.equal(change.waitReason, null);
});

Deno.test("a node of a running ring ignores other lists", () => {
  const { change } = node({});
  change.markEstablished(0);
  change.receiveOtherList(otherRing(8, [0, 8, 9], false), 0);
  change.receiveQuery(1, { type: "query", incarnation: 5, isChanging: true }, 0);
  assert.equal(change.waitReason, null);
});

Deno.test("a ring stops for an older one, until a majority of that has joined it", () => {
  const { change, report } = node({});
  change.markEstablished(0);
  change.receiveOtherList(otherRing(9, [1, 2, 9], true), 0);
  report(3, { isEstablished: true });
  assert.deepEqual(change.waitReason, { reason: "other-list", missing: [1, 2, 9] });
  assert.equal(change.admit(3, { type: "renew" } as never), false);
  report(1, { previous: [[1, 2, 9]], floor: 5 });
  assert.notEqual(change.waitReason, null);
  report(2, { previous: [[1, 2, 9]], floor: 7 });
  assert.deepEqual([change.waitReason, change.epochFloor], [null, 7]);
  // A node of the older ring takes a while to notice that it has no quorum.
  change.receiveOtherList(otherRing(9, [1, 2, 9], true), 2);
  assert.equal(change.waitReason, null);
  // Much later, the same message means that the ring is back.
  change.receiveOtherList(otherRing(9, [1, 2, 9], true), 3 * LEASE_MS);
  assert.notEqual(change.waitReason, null);
});

Deno.test("a new machine that has joined ignores a late answer from a removed machine", () => {
  for (const hasReport of [false, true]) {
    const { change, report } = node({});
    change.receiveOtherList(otherRing(1, [1, 2, 9], true), 0);
    if (hasReport) report(1);
    change.markEstablished(1);
    change.receiveOtherList(otherRing(9, [1, 2, 9], true), 2);
    assert.equal(change.waitReason, null);
  }
});

Deno.test("an answer that its sender's stop notice has overtaken doesn't revoke the notice", () => {
  const { change } = node({});
  change.markEstablished(0);
  change.receiveOtherList(otherRing(1, [1], true), 0);
  change.advanceChange(100 * LEASE_MS);
  assert.notEqual(change.waitReason, null);
  change.receiveStopNotice(1, 100 * LEASE_MS);
  change.receiveOtherList(otherRing(1, [1], true), 100 * LEASE_MS + 50);
  change.advanceChange(103 * LEASE_MS);
  assert.equal(change.waitReason, null);
});

Deno.test("a report from before a machine started another ring doesn't show that it has switched", () => {
  const { change, report, queryId } = node({});
  change.markEstablished(0);
  const beforeFirstRing = queryId();
  change.receiveOtherList(otherRing(1, [1], true), 0);
  report(1, { toIncarnation: beforeFirstRing });
  change.advanceChange(100 * LEASE_MS);
  assert.notEqual(change.waitReason, null);

  // The machine switches to this node's list, and then starts its ring again.
  const beforeSecondRing = queryId();
  report(1);
  for (const hasQuorum of [false, true]) {
    change.receiveOtherList(otherRing(1, [1], hasQuorum), 101 * LEASE_MS);
  }
  report(1, { toIncarnation: beforeSecondRing });
  change.advanceChange(200 * LEASE_MS);
  assert.notEqual(change.waitReason, null);

  // An answer that is only repeated doesn't make the reports in transit obsolete.
  const beforeRepetition = queryId();
  change.receiveOtherList(otherRing(1, [1], true), 201 * LEASE_MS);
  report(1, { toIncarnation: beforeRepetition });
  change.advanceChange(300 * LEASE_MS);
  assert.equal(change.waitReason, null);
});

Deno.test("a node waits for each of two other rings as long as that ring's lease", () => {
  const { change } = node({});
  change.markEstablished(0);
  change.receiveOtherList({ ...otherRing(1, [1], true), leaseMs: 10 * LEASE_MS }, 0);
  change.receiveStopNotice(1, 0);
  change.receiveOtherList(otherRing(2, [2], true), 9 * LEASE_MS);
  change.receiveStopNotice(2, 9 * LEASE_MS);
  change.advanceChange(12 * LEASE_MS);
  assert.equal(change.waitReason, null);
});

Deno.test("a new machine keeps waiting for a ring that only one of its machines has left", () => {
  const { change, report } = node({});
  change.receiveOtherList(otherRing(1, [1, 8, 9], true), 0);
  report(1);
  change.advanceChange(100 * LEASE_MS);
  assert.deepEqual(change.waitReason, { reason: "other-list", missing: [8, 9] });
});

Deno.test("a stopped machine counts with its floor, once its last promise has expired", () => {
  const { change } = node({ previous: [[0, 8, 9]], floor: 4 });
  change.addStoppedMachine(
    { ids: [8], previous: [[0, 8, 9]], floor: 6, quarantineMs: LEASE_MS },
    0,
  );
  assert.notEqual(change.waitReason, null);
  change.advanceChange(LEASE_MS);
  assert.deepEqual([change.waitReason, change.epochFloor], [null, 6]);
});

Deno.test("a machine counts as dead a lease after another has reported from its address", () => {
  const { change, report } = node({ previous: [[0, 8, 9]], replacements: new Map([[8, 1]]) });
  report(1);
  change.advanceChange(LEASE_MS);
  assert.notEqual(change.waitReason, null);
  change.advanceChange(2 * LEASE_MS);
  assert.deepEqual([change.waitReason, change.epochFloor], [null, EPOCHS_SKIPPED_FOR_DEAD]);
});

Deno.test("dead and replaced machines count only after the previous list's longer lease", () => {
  const folder = new SimulatedStateFolder(() => 0);
  const open = (lines: string[], leaseMs: number) => {
    const ids = { ring: lines.join(), list: lines.join() };
    return folder.open({ ...ids, lines, boundAddress: "h:1", node: "a", self: 0, leaseMs });
  };
  const first = open(["a h:1", "b h:2", "c h:3"], 5 * LEASE_MS);
  first.storeList(0, false);
  first.recordExit(0);
  // The operator tries the new file without `--dead` first.
  open(["a h:1", "d h:2"], LEASE_MS).recordExit(0);
  const state = open(["a h:1", "d h:2"], LEASE_MS);
  const history = new MachineListTranslator([], state.lists).initialHistory(["c"]);
  const dead = node(history);
  const replaced = node({ ...history, deadIds: [] });
  replaced.report(1, { ids: [...history.replacements!.values()] });
  for (const { change } of [dead, replaced]) {
    change.advanceChange(5 * LEASE_MS - 1);
    assert.notEqual(change.waitReason, null);
    change.advanceChange(6 * LEASE_MS);
    assert.equal(change.waitReason, null);
  }
  state.storeList(0, true);
  assert.equal(open(["a h:1"], LEASE_MS).lists.previousLeaseMs, undefined);
});

Deno.test("a wait for moved machines gives their old addresses, and the --dead that ends it", () => {
  const describe = (current: string[], deadNames: string[] = []) => {
    const previous = [["a h:1", "b h:2", "c h:3"]];
    const lists = { current, previous, own: ["a h:1"], floor: 1, isUsed: false };
    const translator = new MachineListTranslator([], { ...lists, earlier: [], bound: "h:1" });
    const { change } = node(translator.initialHistory(deadNames));
    return translator.describeWait(change.waitReason!, deadNames);
  };
  const moved = ["a h:1", "b h:4", "c h:5"];
  assert.match(describe(moved), /b at h:2, c at h:3\. .* aren't just unreachable.* --dead b,c$/);
  assert.match(describe(moved, ["b", "c"]), /leases of b at h:2, c at h:3 to expire$/);
  assert.match(describe(["a h:1", "b h:2", "c h:5"]), /has c at h:3\. .* --dead c$/);
  assert.match(describe(["a h:1", "b h:2", "c h:3", "d h:4"]), /remove them from the file/);
});
