/** Each rule of the checks of a durable group's invariants can fail, and allows what is safe. */

import assert from "node:assert/strict";
import { ForgedSteps, successorOf, viewOf } from "./forged_steps.ts";

type Scenario = (steps: ForgedSteps) => void;

/** A valid successor of view 1, which cuts off m2. */
const NEXT = successorOf("bc", 1);
const OTHER = successorOf("ab", 1);
const SNAPSHOT = { index: 1, view: 1 };
const FROZEN = { type: "frozen", ballot: 1, held: [1], accepted: null };

function stored(index: number, view = 1) {
  return { type: "stored", view, index };
}

function readReply(index: number, count = 1) {
  return { type: "read-index-reply", view: 1, count, index };
}

function served(changes) {
  return { event: "log-served", view: 1, lastIndex: 1, committedIndex: 0, ...changes };
}

function makeCopy(steps: ForgedSteps, name: string): void {
  steps.replaceDisk(name, { isCopy: true });
  steps.sync(name, { isUnconfirmedCopy: true });
}

/** Lets c copy an entry of view 2 before it stores that view. */
function copyAhead(steps: ForgedSteps): void {
  steps.store("b", steps.decide(OTHER));
  steps.append("a", 3);
  steps.append("c", 3, 2);
}

/** Lets a request a read while it has delivered m1. */
function requestRead(steps: ForgedSteps): void {
  steps.step("a", { event: "delivered", message: 1 });
  steps.step("a", { event: "read-requested", count: 1 });
}

/** By property and a part of the witness. */
const VIOLATIONS: Record<string, Record<string, Scenario>> = {
  "write-ahead": {
    "whose file a power cut may lose": (s) =>
      s.sync("a", { snapshot: SNAPSHOT }, { lacksSnapshotFile: true }),
    "announced a disk ID before": (s) => s.announce("a", { diskId: "new" }),
    "announced a group before": (s) => s.announce("a", { groupId: "new" }),
    "announced view 2 before": (s) => s.announce("a", { view: 2 }),
    "served view 2 before": (s) => s.step("a", served({ view: 2 })),
    "acknowledged entry 2 in view 1, but": (s) => s.send("b", stored(2)),
    "before syncing view 2": (s) => s.send("b", stored(1, 2)),
    "answered a read with entry 2": (s) => s.send("b", readReply(2)),
    "before syncing that view": (s) => s.vote("b", FROZEN, { view: 2 }),
    "before syncing its ballot": (s) => s.vote("b", FROZEN),
    "before syncing its acceptance": (s) => {
      s.promise("b");
      s.vote("b", { type: "accept", ballot: 1 });
    },
    "promised with entry 2": (s) => {
      s.promise("b");
      s.vote("b", { ...FROZEN, held: [2] });
    },
    "a#0 announced view 2 before": (s) => s.vote("a", { type: "decided", successor: NEXT }),
  },
  "disk-identity": {
    "took a disk ID that was used before": (s) => s.addMember("b"),
    "left its group": (s) => s.sync("b", { groupId: null, view: null }),
    "a disk that wasn't empty": (s) => s.sync("b", { groupId: "new" }),
    "counts its disk as an original": (s) => {
      makeCopy(s, "c");
      s.store("c", s.decide(OTHER), { isUnconfirmedCopy: false });
    },
    "announced its disk as an original": (s) => {
      makeCopy(s, "c");
      s.announce("c", { isUnconfirmedCopy: false });
    },
    "sent frozen in view 1 as an original": (s) => {
      makeCopy(s, "c");
      s.promise("c");
      s.vote("c", FROZEN, { isUnconfirmedCopy: false });
    },
    "sent frozen in view 1 with a disk that the roster doesn't list": (s) => {
      s.sync("b", { diskId: "new" });
      s.promise("b");
    },
    "takes part in view 2 with a disk": (s) => s.store("c", s.decide(NEXT), { diskId: "new" }),
  },
  "freeze": {
    "acknowledged entry 1 in view 1 after promising": (s) => {
      s.promise("b");
      s.send("b", stored(1));
    },
    "confirmed a read in view 1, of which it is no member": (s) => {
      s.restart("b");
      s.send("b", readReply(1));
    },
    "which isn't its stored view": (s) => {
      s.decide(OTHER);
      s.send("a", stored(1));
    },
    "announced that it is running in view 1 after": (s) => {
      s.promise("b");
      s.announce("b", { phase: "running" });
    },
    "multicast in view 1 after": (s) => {
      s.promise("b");
      s.step("b", { event: "frame-sent" });
    },
    "ordered entry 2 in view 1 after": (s) => {
      s.promise("b");
      s.append("b", 2);
    },
    "answered read 1 in view 1 after": (s) => {
      s.promise("a");
      s.step("a", { event: "readable", count: 1 });
    },
  },
  "paxos": {
    "went back from view 1": (s) => s.sync("b", { view: viewOf(0, successorOf("", 0)) }),
    "took back its promise": (s) => {
      s.promise("b", 2);
      s.promise("b", 1);
    },
    "took back its acceptance": (s) => {
      s.promise("ab");
      s.accept("ab", NEXT);
      s.sync("b", { vote: { promisedBallot: 2, accepted: null } });
    },
    "accepted ballot 1 in view 1 after promising ballot 2": (s) => {
      s.promise("ab");
      s.accept("a", NEXT);
      s.promise("b", 2);
      s.sync("b", { vote: { promisedBallot: 2, accepted: { ballot: 1, successor: NEXT } } });
    },
    "for ballot 1 of view 1 after promising ballot 2": (s) => {
      s.promise("b", 2);
      s.vote("b", FROZEN);
    },
    "after storing view 2": (s) => {
      s.decide(NEXT);
      s.vote("a", FROZEN, { view: 1 });
    },
    "without the value that it has accepted": (s) => {
      s.promise("ab");
      s.accept("ab", NEXT);
      s.vote("b", FROZEN);
    },
    "although a#0 has used that ballot": (s) => {
      s.promise("a");
      s.vote("a", { type: "freeze", ballot: 1 });
      makeCopy(s, "a");
      s.vote("a", { type: "freeze", ballot: 1 });
    },
    "accepted a second value": (s) => {
      s.promise("ab");
      s.accept("a", NEXT);
      s.accept("b", OTHER);
    },
    "with only the promises of a, b (a copy)": (s) => {
      makeCopy(s, "b");
      s.decide(NEXT);
    },
    "ignored the proposal of ballot 1": (s) => {
      s.promise("ab");
      s.accept("a", NEXT);
      s.restart("a");
      s.decide(OTHER, "ab", 2);
    },
    "with only the acceptances of a": (s) => {
      s.promise("ab");
      s.accept("a", NEXT);
      s.store("a", viewOf(2, NEXT));
    },
    "isn't the proposal that it has accepted": (s) => {
      s.promise("ab");
      s.accept("ab", NEXT);
      s.store("a", viewOf(2, OTHER));
    },
    "without having stored the view before it": (s) => s.store("a", viewOf(3, NEXT)),
    "stored another view 2": (s) => {
      s.decide(NEXT);
      s.store("b", viewOf(2, OTHER));
    },
    "announced another view 2": (s) => {
      s.decide(NEXT);
      s.vote("a", { type: "decided", successor: OTHER }, { view: 1 });
    },
  },
  "quorum": {
    "which are no majority": (s) => s.decide(successorOf("ab", 1, "abcd")),
    "in which c has no vote": (s) => s.decide(successorOf("ac", 1, "ab")),
    "changes c and d at once": (s) => s.decide(successorOf("ab", 1, "abd")),
    "started a group before a agreed": (s) => {
      s.addMember("d");
      s.sync("d", { groupId: "new", view: viewOf(0, successorOf("", 0, "ad")) });
    },
    "a first view that has members": (s) => {
      s.addMember("d");
      s.sync("d", { groupId: "new", view: viewOf(0, successorOf("d", 0, "d")) });
    },
  },
  "log-completeness": {
    "a snapshot of 0 entries, and a log from 2": (s) => s.sync("a", {}, { firstIndex: 2 }),
    "discarded entry 2 of view 1": (s) => s.sync("a", {}, { lastIndex: 1 }),
    "but must report 1": (s) => {
      s.promise("b");
      s.vote("b", { ...FROZEN, held: [0] });
    },
    "all members have synced 1 entries": (s) => s.decide(successorOf("ab", 0)),
    "with a longer log": (s) => {
      s.append("b", 2);
      s.decide(NEXT);
    },
    "accepted the cut 2 with 1 entries": (s) => s.decide(successorOf("ab", 2)),
    "whose cut is 2, with 1 entries": (s) => {
      s.append("b", 2);
      s.store("c", s.decide(successorOf("ab", 2)));
    },
    "decided the cut 0 for view 4, but 1 entries are final": (s) => {
      s.store("b", s.decide(successorOf("ab", 1, "ab")));
      s.decide(successorOf("a", 1, "a"));
      s.store("a", viewOf(4, successorOf("a", 0, "a")));
    },
  },
  "log-matching": {
    "which has ordered m2 there": (s) => s.append("b", 3),
    "which has ordered nothing there": (s) => s.append("b", 2, 2),
    "has entries, but no group": (s) => {
      s.addMember("d");
      s.append("d", 1, 1);
    },
    "but doesn't have it": (s) =>
      s.sync("b", { viewStarts: [{ view: 1, index: 1 }, { view: 2, index: 2 }] }),
    "which no disk has stored": (s) =>
      s.sync("a", { viewStarts: [{ view: 1, index: 1 }, { view: 2, index: 2 }] }),
    "starts view 2 at entry 3, but its cut is 1": (s) => {
      s.append("c", 2);
      s.store("b", s.decide(OTHER));
      s.append("a", 3);
      s.append("a", 4);
      s.append("c", 4, 2);
    },
    "kept entries that it cuts off": (s) => {
      s.append("c", 2);
      s.sync("c", { view: s.decide(OTHER) });
    },
    "has entry 2 of view 1, where the history has that of view 2": (s) => {
      s.append("c", 2);
      s.store("b", s.decide(OTHER));
      for (const name of "ab") s.append(name, 3);
      s.store("c", s.decide(successorOf("ab", 2)));
    },
    "differs from the history": (s) =>
      s.sync("a", { snapshot: SNAPSHOT }, { snapshotMessages: [2] }),
    "to which its log doesn't lead": (s) => s.sync("a", { snapshot: { index: 1, view: 0 } }),
    "sent frozen in view 1, although": (s) => {
      copyAhead(s);
      s.promise("c");
    },
    "served its log in view 1, although": (s) => {
      copyAhead(s);
      s.step("c", served({}));
    },
    "announced that it is stopped in view 1, although": (s) => {
      copyAhead(s);
      s.announce("c", {});
    },
  },
  "commit": {
    "delivered entry 2 before": (s) => {
      s.append("b", 2);
      for (const message of [1, 2]) s.step("a", { event: "delivered", message });
    },
    "where the disks have m1": (s) => s.step("a", { event: "delivered", message: 2 }),
    "restored a snapshot of entry 2": (s) => s.step("a", { event: "restored", sequence: [1, 2] }),
    "synced a snapshot of entry 2": (s) => s.sync("a", { snapshot: { index: 2, view: 1 } }),
    "reported the commit of entry 2": (s) => s.step("a", served({ committedIndex: 2 })),
    "announced that view 2 runs": (s) => {
      s.decide(OTHER);
      s.announce("a", { phase: "running" });
    },
    "has synced entry 2 in view 1, which it hasn't": (s) =>
      s.sync("a", { progress: [{ diskId: "disk-b", view: 1, index: 2 }] }),
  },
  "read-index": {
    "asked about read 1 before": (s) => s.send("a", { type: "read-index", view: 1, count: 1 }),
    "answered read 1 before": (s) => s.step("a", { event: "readable", count: 1 }),
    "confirmed a read with entry 0": (s) => s.send("b", readReply(0)),
    "which only {a} had confirmed": (s) => {
      requestRead(s);
      s.send("b", readReply(1), "a");
      s.step("a", { event: "read-requested", count: 2 });
      s.step("a", { event: "readable", count: 2 });
    },
    "from 0 entries, but all members had acknowledged 1": (s) => {
      s.step("a", { event: "read-requested", count: 1 });
      s.send("b", readReply(1), "a");
      s.step("a", { event: "readable", count: 1 });
    },
    "but view 2 was decided before it": (s) => {
      s.decide(OTHER);
      s.step("c", { event: "read-requested", count: 1 });
      s.step("c", { event: "readable", count: 1 });
    },
  },
};

for (const [property, scenarios] of Object.entries(VIOLATIONS)) {
  Deno.test(`each rule of ${property} can fail`, () => {
    for (const [witness, scenario] of Object.entries(scenarios)) {
      const steps = new ForgedSteps();
      scenario(steps);
      const { violation } = steps;
      const isFound = violation?.startsWith(`${property}: `) && violation.includes(witness);
      assert.ok(isFound, `expected "${witness}", but got ${violation}`);
    }
  });
}

Deno.test("a voter may copy entries after its promise, and answer a confirmed read before it", () => {
  const steps = new ForgedSteps();
  requestRead(steps);
  steps.send("b", readReply(1), "a");
  steps.step("a", { event: "readable", count: 1 });
  steps.promise("ab");
  steps.step("a", served({ lastIndex: 2 }));
  steps.append("b", 2);
  steps.store("b", steps.decide(successorOf("ab", 2)));
  assert.equal(steps.violation, null);
});

Deno.test("a view may not replace several disks", () => {
  const steps = new ForgedSteps();
  for (const name of "abc") steps.restart(name);
  steps.promise("abc");
  steps.accept("abc", {
    members: [..."abc"].map((name) => ({ name, id: steps.idOf(name) })),
    roster: [..."abc"].map((name) => ({ name, diskId: `new-${name}` })),
    cut: [1],
  });
  assert.match(steps.violation!, /changes a and b and c at once/);
});

Deno.test("only a declared rollback excuses a view that cuts off a committed entry", () => {
  for (const isRollback of [true, false]) {
    const steps = new ForgedSteps();
    for (const name of "ab") {
      const { state } = steps.imageOf(name);
      const image = { ...steps.imageOf(name), state: { ...state, viewStarts: [] } };
      steps.replaceDisk(name, { isRollback, image: { ...image, lastIndex: 0, written: [] } });
    }
    steps.decide(successorOf("ab", 0));
    assert.equal(steps.violation === null, isRollback);
  }
});

Deno.test("after a rollback, the invariants are checked until the history forks", () => {
  const steps = new ForgedSteps();
  steps.replaceDisk("b", { isRollback: true });
  steps.vote("b", FROZEN);
  assert.match(steps.violation!, /^write-ahead/);
});
