/** Scenes of the rule in `start_rule.ts`: first starts, changed lists and lost state files. */

import assert from "node:assert/strict";
import { MAX_LEASE_MS } from "../../../src/token_ring/protocol/messages.ts";
import { LEASE_MS, linesOf, Machines } from "./machines.ts";

const MAJORITY = { startQuorum: "majority" } as const;

const waitsForMachines = (...missing) => ({ reason: "machines", missing });
const waitsForEarlier = (list) => ({ reason: "previous-list", remaining: linesOf(list) });

// --- the first start

Deno.test("the first start waits for every machine, and later tokens only for a majority", () => {
  const machines = new Machines();
  machines.boot("ab", "abc");
  assert.equal(machines.served(), "");
  assert.deepEqual(machines.ring("a").listWait, waitsForMachines(2));
  assert.equal(machines.ring("a").status.hasQuorum, false);
  machines.boot("c", "abc");
  assert.equal(machines.served(), "abc");
  machines.kill("c");
  machines.boot("ab", "abc", { starts: false });
  assert.equal(machines.served(), "ab");
});

Deno.test("the first start needs one request, and then takes a few round trips", () => {
  const machines = new Machines();
  machines.boot("abc", "abc", { starts: false, leaseMs: 60_000 });
  assert.equal(machines.served(), "");
  machines.do("a", (ring, now) => ring.start(now));
  assert.ok(machines.runUntil(() => machines.grants.length > 0) < 20);
});

Deno.test("a machine that has reported and stopped is missing again", () => {
  const machines = new Machines();
  machines.boot("ab", "abc");
  machines.run(LEASE_MS);
  machines.kill("b");
  machines.boot("c", "abc");
  assert.equal(machines.served(), "");
  assert.deepEqual(machines.ring("a").listWait, waitsForMachines(1));
});

Deno.test("new machines that can't reach a running ring start no second one", () => {
  const machines = Machines.running("ab");
  machines.isolate("ab");
  machines.boot("cde", "abcde");
  assert.equal(machines.served(), "ab");
});

Deno.test("the start quorum majority starts without a minority, which joins later", () => {
  const machines = new Machines();
  machines.boot("ab", "abcde", MAJORITY);
  assert.equal(machines.served(), "");
  machines.boot("c", "abcde");
  assert.equal(machines.served(), "abc");
  machines.boot("d", "abcde");
  assert.equal(machines.served(), "abcd");
});

Deno.test("the operator can allow a majority while the node waits", () => {
  const machines = new Machines();
  machines.boot("ab", "abc");
  assert.equal(machines.served(), "");
  machines.do("b", (ring, now) => ring.setStartQuorum("majority", now));
  assert.equal(machines.served(), "ab");
});

Deno.test("a majority whose chosen successors form a circle starts, and the rest joins later", () => {
  const machines = new Machines();
  machines.boot("abc", "abcde", { next: { a: "c", c: "b", b: "a" } });
  assert.equal(machines.served(), "abc");
  machines.boot("e", "abcde");
  assert.equal(machines.served(), "abce");
});

for (
  const [flaw, next] of Object.entries<Record<string, string>>({
    "is a minority": { a: "b", b: "a", c: "a" },
    "has a link that only follows from the file": { a: "b", c: "a" },
    "leads to an absent machine": { a: "b", b: "c", c: "d" },
  })
) {
  Deno.test(`a circle of successors doesn't start if it ${flaw}`, () => {
    const machines = new Machines();
    machines.boot("abc", "abcde", { next });
    assert.equal(machines.served(), "");
  });
}

Deno.test("a list that never had all its machines can be shortened without --dead", () => {
  const machines = new Machines();
  machines.boot("ab", "abcde");
  assert.equal(machines.served(), "");
  machines.boot("ab", "ab");
  assert.equal(machines.served(), "ab");
});

Deno.test("a counted node that missed the start joins while another machine is down", () => {
  const machines = new Machines();
  machines.isDelivered = (_from, to, { type }) => to !== "c" || type !== "started";
  machines.boot("c", "abc", { starts: false });
  machines.boot("ab", "abc");
  machines.runUntilJoined("a");
  machines.kill("c");
  assert.equal(machines.served(), "ab");
  machines.kill("a");
  machines.heal();
  machines.boot("c", "abc", { starts: false });
  assert.equal(machines.served(), "bc");
});

// --- changing the list

Deno.test("a change needs all machines of the new list", () => {
  const machines = Machines.running("abc");
  machines.boot("abc", "abcd");
  assert.equal(machines.served(), "");
  assert.deepEqual(machines.ring("a").listWait, waitsForMachines(3));
  machines.boot("d", "abcd");
  assert.equal(machines.served(), "abcd");
});

Deno.test("a change needs a majority of the earlier list", () => {
  const machines = Machines.running("abc");
  machines.isolate("bc");
  machines.boot("ade", "ade");
  assert.equal(machines.served(), "bc");
  assert.deepEqual(machines.ring("a").listWait, waitsForEarlier("bc"));
  assert.deepEqual(machines.ring("d").listWait, { reason: "other-nodes", nodes: [0] });
  machines.heal();
  machines.boot("abde", "abde");
  assert.equal(machines.served(), "abde");
});

Deno.test("the two halves of a list can't move to different lists", () => {
  const machines = Machines.running("abcd");
  machines.boot("ab", "ab");
  machines.boot("cd", "cd");
  assert.equal(machines.served(), "");
});

Deno.test("a change waits until a removed holder's lease has expired", () => {
  const machines = Machines.running("abc", { leaseMs: 5 * LEASE_MS });
  machines.runUntil(() => machines.grants.at(-1)!.machine === "b");
  machines.holdMs = Infinity;
  machines.runUntil(() => machines.grants.at(-1)!.machine === "c");
  machines.holdMs = 200;
  machines.boot("abd", "abd");
  assert.ok(machines.runUntilJoined("d") >= 5 * LEASE_MS, "the earlier list's lease counts");
  assert.equal(machines.served(), "abd");
});

Deno.test("machines that are declared dead count towards the earlier list, after a lease", () => {
  const machines = Machines.running("abc");
  machines.kill("bc");
  machines.boot("ad", "ad");
  assert.equal(machines.served(), "");
  assert.deepEqual(machines.ring("a").removedLines, linesOf("bc"));
  machines.do("a", (ring, now) => ring.declareDead(["b"], now));
  assert.ok(machines.runUntilJoined("d") >= LEASE_MS);
  assert.equal(machines.served(), "ad");
});

Deno.test("a machine that is still listed can't be declared dead", () => {
  const machines = Machines.running("abc");
  machines.isolate("bc");
  machines.boot("ad", "abd", { ...MAJORITY, dead: "b" });
  assert.equal(machines.served(), "bc");
});

Deno.test("a machine that moves with its state file counts towards the earlier list", () => {
  const machines = Machines.running("abc");
  machines.kill("c");
  machines.moveDisk("a", "x");
  machines.boot("xb", "a@x b");
  assert.equal(machines.served(), "bx");
});

Deno.test("a machine doesn't count for the one that has replaced it under its name", () => {
  const machines = Machines.running("abc");
  machines.kill("a");
  machines.boot("xbc", "a@x bc");
  assert.equal(machines.served(), "bcx");
  machines.boot("a", "ab");
  machines.run(LEASE_MS);
  machines.boot("b", "ab");
  assert.equal(machines.served(), "cx");
});

Deno.test("a machine doesn't count for the machine that has its name after it has moved, either", () => {
  const machines = Machines.running("abc");
  machines.moveDisk("a", "y");
  machines.boot("xbc", "a@x bc");
  assert.equal(machines.served(), "bcx");
  machines.boot("y", "a@y b");
  machines.run(LEASE_MS);
  machines.boot("b", "a@y b");
  assert.equal(machines.served(), "cx");
});

Deno.test("renamed nodes can't return to their old list by taking their old names back", () => {
  const machines = Machines.running("abc");
  machines.boot("abcde", "x@a y@b cde");
  assert.equal(machines.served(), "abcde");
  machines.boot("ab", "abc");
  assert.equal(machines.served(), "cde");
});

Deno.test("a mistyped address that reaches an unrelated ring leaves no trace", () => {
  const machines = Machines.running("xyz");
  machines.boot("p", "p q@z");
  machines.run(LEASE_MS);
  machines.kill("xyz");
  machines.boot("pq", "pq");
  assert.equal(machines.served(), "pq");
});

Deno.test("a node is needed while a machine without its state file waits to join", () => {
  const machines = new Machines();
  machines.boot("ab", "ab", { locks: false });
  machines.run(3 * LEASE_MS);
  assert.ok(!machines.ring("a").isNeeded(machines.now));
  machines.erase("b");
  machines.boot("b", "ab", { locks: false });
  machines.run(LEASE_MS / 2);
  assert.ok(machines.ring("a").isNeeded(machines.now));
  machines.run(3 * LEASE_MS);
  assert.ok(!machines.ring("a").isNeeded(machines.now));
});

Deno.test("waiting nodes don't flood a path that loses their reports", () => {
  const machines = new Machines();
  let queries = 0;
  machines.isDelivered = (_from, _to, { type }) => type === "query" && ++queries > 0;
  machines.boot("ab", "ab");
  machines.run(1000);
  assert.ok(queries >= 8 && queries <= 12, `${queries}`);
});

Deno.test("a machine that moves to another machine's address doesn't count for both", () => {
  const machines = Machines.running("abc");
  machines.moveDisk("b", "x");
  machines.moveDisk("a", "b");
  machines.isolate("b");
  machines.boot("b", "a@b");
  machines.boot("xc", "b@x c");
  assert.equal(machines.served(), "cx");
});

/** Machine a reports to d with the list "abd", and returns to "abc". Then b moves to "abd". */
function undoChange(): Machines {
  const machines = Machines.running("abc");
  machines.boot("ad", "abd");
  machines.run(10);
  assert.deepEqual(machines.ring("d").listWait, waitsForMachines(1));
  machines.boot("a", "abc");
  machines.run(10);
  machines.boot("b", "abd");
  machines.run(10);
  assert.deepEqual(machines.ring("d").listWait, { reason: "confirmation" }, "all have reported");
  return machines;
}

Deno.test("the report of a machine that has returned to its old list starts no ring", () => {
  const machines = undoChange();
  assert.equal(machines.served(), "ac");
  assert.deepEqual(machines.ring("d").listWait, waitsForMachines(0));
});

Deno.test("a machine that was back in its old list between two reports restarts the wait", () => {
  const machines = undoChange();
  machines.run(0.9 * LEASE_MS);
  machines.boot("a", "abd");
  assert.ok(machines.runUntilJoined("d") >= LEASE_MS);
  assert.equal(machines.served(), "abd");
});

Deno.test("a typo that no start has counted is undone with only a majority running", () => {
  const machines = Machines.running("abc");
  machines.kill("c");
  machines.boot("ab", "abx");
  assert.equal(machines.served(), "");
  machines.boot("ab", "abc");
  assert.equal(machines.served(), "ab");
});

Deno.test("a machine that a start has counted can't return to its old list alone", () => {
  const machines = Machines.running("abc");
  machines.isDelivered = (_from, to, { type }) => to !== "a" || !/started|report/.test(type);
  machines.boot("abd", "abd");
  machines.runUntilJoined("d");
  machines.heal();
  machines.boot("a", "abc");
  assert.equal(machines.served(), "bd");
  machines.boot("b", "abc");
  assert.equal(machines.served(), "abc");
});

Deno.test("of two overlapping changes, only the one with the old majority starts", () => {
  const machines = Machines.running("abc");
  machines.boot("ad", "abd");
  machines.boot("ce", "bce");
  assert.equal(machines.served(), "");
  machines.boot("b", "abd");
  assert.equal(machines.served(), "abd");
  machines.boot("b", "bce");
  assert.equal(machines.served(), "ad");
  assert.deepEqual(machines.ring("b").listWait, waitsForEarlier("ad"));
});

Deno.test("a change after an unfinished one needs a majority of both earlier lists", () => {
  const machines = Machines.running("abc");
  // The machines commit themselves, but none of them learns that the others have.
  machines.isDelivered = (_from, _to, message) => !(message.type === "report" && message.isBinding);
  machines.boot("abdef", "abdef");
  machines.run(2 * LEASE_MS);
  machines.kill("bcdef");
  machines.heal();
  machines.boot("a", "abdef");
  assert.deepEqual(machines.ring("a").listWait, waitsForMachines(1, 2, 3, 4));
  machines.boot("a", "a");
  assert.deepEqual(machines.ring("a").listWait, waitsForEarlier("bcdef"));
  machines.boot("a", "a", { dead: "de" });
  assert.deepEqual(machines.ring("a").listWait, waitsForEarlier("bc"));
  machines.boot("a", "a", { dead: "bd" });
  assert.equal(machines.served(), "a");
});

Deno.test("a waiting node keeps a ring that it has heard of, even with a third file", () => {
  const machines = Machines.running("abc");
  machines.boot("d", "cd");
  machines.run(LEASE_MS);
  machines.isolate("abc");
  machines.boot("de", "de");
  assert.equal(machines.served(), "abc");
  assert.deepEqual(machines.ring("d").listWait, waitsForEarlier("abc"));
});

Deno.test("a majority of new machines doesn't start beside a ring that it has heard of", () => {
  const machines = Machines.running("ab");
  machines.boot("cde", "abcde", MAJORITY);
  assert.equal(machines.served(), "ab");
  machines.boot("ab", "abcde");
  assert.equal(machines.served(), "abcde");
});

Deno.test("another node's typo doesn't become an earlier list", () => {
  const machines = new Machines();
  machines.boot("a", "ab");
  machines.boot("b", "abxyz");
  assert.equal(machines.served(), "");
  machines.boot("b", "ab");
  assert.equal(machines.served(), "ab");
});

Deno.test("a list with an impossible lease doesn't make a node's reports malformed", () => {
  const machines = new Machines();
  machines.boot("a", "ab");
  machines.do("a", (ring, now) => ring.onOtherList(linesOf("a"), MAX_LEASE_MS + 1, "quorum", now));
  machines.boot("b", "ab");
  assert.equal(machines.served(), "ab");
});

Deno.test("a node in a ring ignores other lists", () => {
  const machines = Machines.running("abc");
  machines.do("a", (ring, now) => ring.onOtherList(linesOf("axy"), LEASE_MS, "quorum", now));
  assert.equal(machines.served(), "abc");
  assert.deepEqual(machines.ring("a").removedLines, []);
});

// --- lost state files

Deno.test("a machine without its state file waits for all machines, and then for a lease", () => {
  const machines = Machines.running("abc");
  const sentTypes = new Set();
  machines.isDelivered = (from, _to, { type }) => {
    if (from === "c") sentTypes.add(type);
    return true;
  };
  machines.kill("b");
  machines.erase("c");
  machines.boot("c", "abc");
  assert.equal(machines.served(), "");
  assert.deepEqual(machines.ring("c").listWait, waitsForMachines(1));
  machines.boot("b", "abc");
  machines.run(LEASE_MS - 1);
  assert.deepEqual(sentTypes, new Set(["query"]), "it neither votes nor supports");
  assert.equal(machines.served(), "abc");
});

Deno.test("a machine without its state file supports no token that it may have voted against", () => {
  const machines = Machines.running("abc");
  const { epoch } = machines.ring("a").status;
  machines.erase("c");
  machines.boot("c", "abc");
  machines.isDelivered = (from, _to, message) => {
    if (from === "c" && message.type === "support") assert.ok(message.epoch > epoch);
    return true;
  };
  assert.equal(machines.served(), "abc");
  assert.ok(machines.ring("c").status.epoch > epoch);
});

Deno.test("a machine without its state file doesn't count towards an earlier list", () => {
  const machines = Machines.running("abc");
  machines.boot("bcde", "bcde");
  assert.equal(machines.served(), "bcde");
  // Machine a still has the first list, and b forgets that it has left it.
  machines.erase("b");
  machines.isolate("ab");
  machines.boot("ab", "ab");
  assert.equal(machines.served(), "cde");
  assert.deepEqual(machines.ring("a").listWait, waitsForEarlier("c"));
});

Deno.test("an earlier list has ended if all its machines report, even without state files", () => {
  const machines = Machines.running("abc");
  machines.erase("bc");
  machines.boot("abcd", "abcd");
  assert.equal(machines.served(), "abcd");
});

Deno.test("a machine that joined late isn't taken for a new one after losing its state file", () => {
  const machines = new Machines();
  machines.boot("ab", "abc", { next: { a: "b", b: "a" } });
  assert.equal(machines.served(), "ab");
  machines.boot("c", "abc");
  assert.equal(machines.served(), "abc");
  // Machine a holds the lock with c's support alone, which c then forgets.
  machines.runUntil(() => machines.grants.at(-1)!.machine === "c");
  machines.holdMs = Infinity;
  machines.runUntil(() => machines.grants.at(-1)!.machine === "a");
  machines.isolate("b");
  machines.run(2 * LEASE_MS);
  machines.isolate("a");
  machines.erase("c");
  machines.boot("c", "abc");
  assert.equal(machines.served(), "");
  machines.holdMs = 200;
  machines.heal();
  machines.runUntilJoined("c");
});
