/** Scenes in which two rings with machines in common have each created a token, and then meet. */

import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { TokenRing } from "../../../src/token_ring/protocol/token_ring.ts";
import { ListExchange } from "../../../src/token_ring/wire/list_exchange.ts";
import { VirtualProcess, VirtualWorld } from "../../base/virtual_world.ts";
import { longTest } from "../../effort.ts";

const LEASE_MS = 1000;
const idOf = (name) => parseInt(name, 36);
const namesOf = (machines) => machines.map(({ name }) => name).join("");
const ignore = () => {};

interface BootOptions {
  readonly startQuorum?: "all";
  readonly dead?: string;
}

/** Nodes with one-letter names, whose users request the lock in a loop. */
class Machines extends VirtualWorld {
  readonly #nodes = new Map();
  readonly #votes = new Map();
  readonly #rivals = new Map();
  readonly #grantingLists = new Set();
  #incarnation = 0;
  /** The lease of each list that has a longer one. */
  readonly leases = new Map();
  /** The fencing number of each list's last grant. */
  readonly fences = new Map();
  /** Nodes with different lists reach each other only if one of them is named here. */
  connected = "";

  /** Starts or restarts each of `names` with a file that lists `list`, and lets them settle. */
  boot(names, list, previous: string[] = [], more = {}) {
    for (const name of names) this.#boot(name, list, previous, more);
    this.run(5 * LEASE_MS);
  }

  /** Restarts nodes with another file. They keep their rivals, as with one state file. */
  change(names, list, previous: string[], more = {}) {
    for (const name of names) {
      this.#rivals.set(name + list, this.#rivals.get(name + this.#nodes.get(name)?.list));
    }
    this.boot(names, list, previous, more);
  }

  kill(names) {
    for (const name of names) this.#nodes.get(name).process.end();
  }

  /** Ends nodes as Ctrl-C does. */
  stop(names) {
    for (const name of names) this.#nodes.get(name).process.do((ring, now) => ring.leave(now));
  }

  declareDead(names, at) {
    this.#nodes.get(at).process.do((ring, now) => ring.declareDead([...names].map(idOf), now));
  }

  /** Lets the rings settle, and returns the lists that still grant the lock after that. */
  granting() {
    this.run(5 * LEASE_MS);
    return this.grantingWithin(5 * LEASE_MS);
  }

  grantingWithin(durationMs) {
    this.#grantingLists.clear();
    this.run(durationMs);
    return [...this.#grantingLists].sort();
  }

  #boot(name, list, previous, { startQuorum, dead = "" }: BootOptions) {
    const self = list.indexOf(name);
    const incarnation = ++this.#incarnation;
    const leaseMs = this.leases.get(list) ?? LEASE_MS;
    const send = (bytes, to) => {
      const isLinked = this.#nodes.get(to)?.list === list ||
        [name, to].some((end) => this.connected.includes(end));
      if (isLinked) this.after(1, () => this.#nodes.get(to)?.receive(bytes, name));
    };
    const receive = (bytes, hostname) =>
      process.do((ring, now) => {
        const decoded = exchange.decode(bytes, { hostname, port: 1 });
        assert.ok(decoded !== "malformed");
        if (decoded !== null) ring.receive(decoded.from, decoded.message, now);
      });
    const exchange = new ListExchange({
      self,
      machines: [...list].map((name) => ({ name, address: { host: name, port: 1 } })),
      leaseMs,
      group: idOf(list),
      isEncrypted: false,
      destinations: { hasHost: (host) => list.includes(host), hasAddress: () => true },
      now: () => this.now,
      computeListId: ({ machines }, onId) =>
        this.after(0, () => process.do(() => onId(idOf(namesOf(machines))))),
      describeDifferences: () => "it lists other machines",
      send: (bytes, { host }) => send(bytes, host),
      sendToNode: (bytes, node) => send(bytes, list[node]),
      receive: ignore,
      warn: ignore,
      ageMs: () => process.protocol.ageMs(this.now),
      onOtherList: (sender, machines, leaseMs, ageMs) => {
        const other = { sender: idOf(sender.name), list: [...namesOf(machines)].map(idOf) };
        if (ageMs === null) return process.protocol.onStopNotice(other.sender, this.now);
        const hasQuorum = ageMs !== undefined;
        return process.protocol.onOtherList({ ...other, leaseMs, hasQuorum }, this.now);
      },
    });
    const outbox = {
      send: (to, message) => send(exchange.codecFor(to).encode(message).slice(), list[to]),
      sendToOtherRing: (id, query) => {
        const to = id.toString(36);
        if (!list.includes(to)) send(exchange.codecFor(self).encode(query).slice(), to);
      },
      storeVote: (vote) => this.#votes.set(name, vote),
      granted: (request, fence) => {
        this.fences.set(list, fence);
        this.#grantingLists.add(list);
        this.after(100, () => {
          process.do((ring, now) => ring.unlock(request, now));
          process.do((ring, now) => ring.lock(request + 1, now));
        });
      },
      storeRivals: (rivals) => this.#rivals.set(name + list, rivals),
      storeList: (_floor, isComplete) => isComplete && this.#rivals.delete(name + list),
      tokenArrived: ignore,
      viewChanged: ignore,
      quorumChanged: ignore,
      extended: ignore,
      lost: ignore,
      busy: ignore,
      left: () => {
        exchange.announceStop();
        process.end();
      },
    };
    const options = {
      self,
      size: list.length,
      incarnation,
      next: null,
      leaseMs,
      idleHoldMs: 100,
      startQuorum,
      vote: this.#votes.get(name) ?? { epoch: 0, candidate: 0 },
      isQuarantined: this.#nodes.has(name),
      history: {
        ids: [idOf(name)],
        previous: previous.map((names) => [...names].map(idOf)),
        floor: 0,
        isUsed: false,
        deadIds: [...dead].map(idOf),
        rivals: this.#rivals.get(name + list),
      },
    };
    const random = new Random([incarnation]);
    const process = new VirtualProcess(
      this,
      () => new TokenRing(options, outbox, random, this.now),
    );
    this.#nodes.get(name)?.process.end();
    this.#nodes.set(name, { list, process, receive });
    process.do((ring, now) => ring.start(now));
    process.do((ring, now) => ring.lock(1, now));
  }
}

longTest(
  "a ring of new machines stops, even if the old nodes restarted before the rings met",
  () => {
    const machines = new Machines();
    machines.boot("abc", "abc");
    machines.boot("defg", "abcdefg");
    machines.boot("abc", "abc");
    assert.deepEqual(machines.granting(), ["abc", "abcdefg"]);
    machines.connected = "defg";
    assert.deepEqual(machines.granting(), ["abc"]);
    machines.boot("ab", "abcdefg", ["abc"]);
    assert.deepEqual(machines.granting(), ["abcdefg"]);
  },
);

Deno.test("the older ring stops if only it lists a node of the other ring", () => {
  const machines = new Machines();
  machines.boot("ab", "abc");
  machines.boot("cde", "cde");
  assert.deepEqual(machines.granting(), ["abc", "cde"]);
  machines.connected = "cde";
  assert.deepEqual(machines.granting(), ["cde"]);
});

Deno.test("a ring stops even if it has completed a change from a third list", () => {
  const machines = new Machines();
  machines.boot("abc", "abc");
  machines.boot("de", "de");
  machines.boot("de", "ade", ["de"]);
  assert.deepEqual(machines.granting(), ["abc", "ade"]);
  machines.connected = "de";
  assert.deepEqual(machines.granting(), ["abc"]);
});

Deno.test("a whole ring stops when one of its nodes meets the other ring", () => {
  const machines = new Machines();
  machines.boot("abc", "abc");
  machines.boot("defg", "adefg");
  assert.deepEqual(machines.granting(), ["abc", "adefg"]);
  machines.connected = "d";
  assert.deepEqual(machines.granting(), ["abc"]);
});

Deno.test("rings that list each other's nodes don't both continue, and merge under one file", () => {
  const machines = new Machines();
  machines.boot("ab", "abc");
  machines.boot("cde", "abcde");
  assert.deepEqual(machines.granting(), ["abc", "abcde"]);
  machines.connected = "cde";
  assert.ok(machines.granting().length < 2);
  machines.boot("ab", "abcde", ["abc"]);
  assert.deepEqual(machines.granting(), ["abcde"]);
});

Deno.test("a stopped ring doesn't continue because a node of the other ring has a mistyped file", () => {
  const machines = new Machines();
  machines.boot("ab", "abc");
  machines.boot("cde", "cde");
  machines.connected = "cd";
  assert.deepEqual(machines.granting(), ["cde"]);
  machines.boot("c", "abcx", ["cde"]);
  assert.deepEqual(machines.granting(), ["cde"]);
});

Deno.test("a stopped ring doesn't wait for the machines of a mistyped file", () => {
  const machines = new Machines();
  machines.connected = "c";
  machines.boot("ab", "abc");
  machines.boot("c", "c");
  assert.deepEqual(machines.granting(), ["c"]);
  machines.boot("c", "cxy", ["c"]);
  machines.boot("c", "abc", ["c"]);
  assert.deepEqual(machines.granting(), ["abc"]);
});

/** Returns a ring of a, b and c that has yielded to a ring of `rival`, whose nodes all run. */
function yieldingTo(rival, connected = rival, leaseMs = LEASE_MS) {
  const machines = new Machines();
  machines.leases.set(rival, leaseMs);
  machines.boot("ab", "abc");
  machines.boot(rival, rival);
  machines.connected = connected;
  assert.deepEqual(machines.granting(), [rival]);
  return machines;
}

Deno.test("a ring resumes with higher fences each time that a rival has stopped", () => {
  const machines = yieldingTo("c");
  for (let round = 0; round < 3; round++) {
    const lastFence = Math.max(...machines.fences.values());
    machines.stop("c");
    assert.deepEqual(machines.grantingWithin(LEASE_MS), []);
    assert.deepEqual(machines.grantingWithin(3 * LEASE_MS), ["abc"]);
    assert.ok(machines.fences.get("abc") > lastFence);
    machines.boot("c", "c");
    assert.deepEqual(machines.granting(), ["c"]);
  }
  assert.ok(machines.fences.get("abc") < 1010e9, "the epochs are skipped only once");
});

Deno.test("a ring waits for the longer lease of a rival that is gone", () => {
  const machines = yieldingTo("c", "c", 20 * LEASE_MS);
  machines.stop("c");
  assert.deepEqual(machines.grantingWithin(20 * LEASE_MS), []);
  assert.deepEqual(machines.grantingWithin(3 * LEASE_MS), ["abc"]);
});

Deno.test("a ring also waits for that lease if its own node is back on the rival's machine", () => {
  const machines = yieldingTo("c", "c", 20 * LEASE_MS);
  machines.boot("c", "abc");
  assert.deepEqual(machines.grantingWithin(16 * LEASE_MS), []);
  assert.deepEqual(machines.grantingWithin(3 * LEASE_MS), ["abc"]);
  assert.ok(machines.fences.get("abc") > machines.fences.get("c"));
});

Deno.test("a node that only heard of the rival from another node resumes too", () => {
  const machines = yieldingTo("c", "a");
  machines.stop("c");
  assert.deepEqual(machines.granting(), ["abc"]);
});

Deno.test("a ring yields while the rival has a quorum without the machine that they share", () => {
  const machines = yieldingTo("cde");
  machines.stop("c");
  assert.deepEqual(machines.grantingWithin(20 * LEASE_MS), ["cde"]);
  machines.stop("d");
  assert.deepEqual(machines.granting(), ["abc"]);
});

Deno.test("a ring resumes although the rival's last node has joined it and waits for the others", () => {
  const machines = yieldingTo("cde");
  machines.boot("c", "abc", ["cde"]);
  assert.deepEqual(machines.granting(), ["cde"]);
  machines.stop("de");
  assert.deepEqual(machines.granting(), ["abc"]);
});

for (const ending of ["partition", "kill", "stop"]) {
  Deno.test(`after a ${ending} of the old ring, new machines wait for the operator`, () => {
    const machines = new Machines();
    machines.connected = "c";
    machines.boot("c", "c");
    machines.boot("ab", "abc");
    if (ending === "partition") machines.connected = "";
    else machines[ending]("c");
    assert.ok(!machines.granting().includes("abc"));
    machines.boot("ab", "abc");
    assert.ok(!machines.granting().includes("abc"));
    machines.kill("c");
    machines.declareDead("c", "a");
    assert.deepEqual(machines.granting(), ["abc"]);
    assert.ok(machines.fences.get("abc") > machines.fences.get("c"));
  });
}

Deno.test("a ring keeps yielding through a partition and a restart", () => {
  const machines = yieldingTo("c");
  machines.connected = "";
  assert.deepEqual(machines.grantingWithin(30 * LEASE_MS), ["c"]);
  machines.boot("ab", "abc");
  assert.deepEqual(machines.granting(), ["c"]);
  machines.connected = "c";
  machines.run(LEASE_MS);
  machines.stop("c");
  assert.deepEqual(machines.granting(), ["abc"]);
  machines.boot("ab", "abc");
  assert.deepEqual(machines.granting(), ["abc"]);
});

Deno.test("after a lost stop notice, a ring resumes a lease after the operator's command", () => {
  const machines = yieldingTo("c", "c", 10 * LEASE_MS);
  machines.connected = "";
  machines.stop("c");
  assert.deepEqual(machines.grantingWithin(30 * LEASE_MS), []);
  machines.declareDead("c", "b");
  assert.deepEqual(machines.grantingWithin(10 * LEASE_MS), []);
  assert.deepEqual(machines.grantingWithin(3 * LEASE_MS), ["abc"]);
});

Deno.test("an answer revokes a stop notice, and the operator's command", () => {
  const machines = yieldingTo("c");
  machines.stop("c");
  machines.run(100);
  machines.boot("c", "c");
  machines.declareDead("c", "a");
  assert.deepEqual(machines.grantingWithin(LEASE_MS), ["c"]);
  machines.connected = "";
  assert.deepEqual(machines.granting(), ["c"]);
});

Deno.test("the stop notices of a minority don't speak for the rival's silent nodes", () => {
  const machines = yieldingTo("cde", "c");
  machines.stop("c");
  assert.deepEqual(machines.granting(), ["cde"]);
});

Deno.test("a rival's quorum revokes the stop notices of nodes that restarted unnoticed", () => {
  const machines = yieldingTo("cde");
  for (const name of "de") {
    machines.connected = "c" + name;
    machines.stop(name);
    machines.run(LEASE_MS);
    machines.connected = "c";
    machines.boot(name, "cde");
  }
  machines.connected = "";
  assert.deepEqual(machines.granting(), ["cde"]);
});

Deno.test("rings that yield to each other don't take the other's wait for its end", () => {
  for (const connected of ["cde", "c"]) {
    const machines = new Machines();
    machines.boot("ab", "abc");
    machines.boot("cde", "abcde");
    machines.connected = connected;
    machines.run(5 * LEASE_MS);
    assert.ok(machines.grantingWithin(30 * LEASE_MS).length < 2);
    machines.stop("cde");
    assert.deepEqual(machines.granting(), ["abc"]);
  }
});

for (const claim of ["a stop notice", "the operator's command"]) {
  Deno.test(`after a long partition, a rival is asked again and can revoke ${claim}`, () => {
    const machines = yieldingTo("cde");
    machines.stop("c");
    machines.run(3 * LEASE_MS);
    machines.connected = "";
    machines.run(5 * LEASE_MS);
    machines.connected = "cde";
    if (claim === "a stop notice") {
      machines.stop("d");
      machines.run(LEASE_MS / 2);
      machines.boot("d", "cde");
    } else machines.declareDead("de", "a");
    assert.deepEqual(machines.granting(), ["cde"]);
  });
}

Deno.test("restarted new machines remember a ring that had no quorum when they met it", () => {
  const machines = new Machines();
  machines.boot("cde", "cde");
  machines.kill("de");
  machines.run(5 * LEASE_MS);
  machines.connected = "cde";
  machines.boot("ab", "abc");
  machines.connected = "";
  machines.boot("de", "cde");
  machines.boot("ab", "abc");
  assert.deepEqual(machines.granting(), ["cde"]);
});

Deno.test("a stored typo is forgotten for good once it is corrected", () => {
  const machines = new Machines();
  machines.connected = "c";
  machines.boot("c", "cxy");
  machines.boot("a", "abcde");
  machines.kill("c");
  machines.boot("ac", "abcde");
  machines.kill("c");
  machines.boot("a", "abcde");
  machines.boot("bd", "abcde");
  assert.deepEqual(machines.granting(), ["abcde"]);
});

for (const isRevoked of [false, true]) {
  Deno.test(`a stop notice${isRevoked ? "'s revocation" : ""} survives a restart`, () => {
    const machines = yieldingTo("c", "c", 10 * LEASE_MS);
    machines.stop("c");
    machines.run(LEASE_MS);
    if (isRevoked) machines.boot("c", "c");
    machines.connected = "";
    machines.boot("ab", "abc");
    assert.ok(!machines.grantingWithin(4 * LEASE_MS).includes("abc"));
    assert.deepEqual(machines.granting(), [isRevoked ? "c" : "abc"]);
  });
}

Deno.test("a node that was down during a stop notice waits for the operator", () => {
  const machines = yieldingTo("c");
  machines.kill("b");
  machines.stop("c");
  machines.run(5 * LEASE_MS);
  machines.boot("b", "abc");
  assert.deepEqual(machines.granting(), []);
  machines.declareDead("c", "b");
  assert.deepEqual(machines.granting(), ["abc"]);
});

Deno.test("a stop notice to another node doesn't override the rival's own answer", () => {
  const machines = yieldingTo("cde");
  machines.kill("b");
  machines.stop("cde");
  machines.run(5 * LEASE_MS);
  machines.connected = "b";
  machines.boot("c", "cde");
  machines.boot("b", "abc");
  machines.connected = "";
  machines.boot("d", "cde");
  assert.deepEqual(machines.granting(), ["cde"]);
});

for (const ending of ["a stop notice", "start --dead", "a restart with --dead"]) {
  Deno.test(`a ring that gets a third file keeps yielding until ${ending}`, () => {
    const machines = yieldingTo("c");
    machines.connected = "";
    machines.change("ab", "abd", ["abc"]);
    machines.boot("d", "abd");
    assert.deepEqual(machines.granting(), ["c"]);
    machines.connected = "c";
    machines.declareDead("c", "a");
    assert.deepEqual(machines.granting(), ["c"], "the rival's answer revokes the command");
    if (ending === "a stop notice") machines.stop("c");
    else machines.kill("c");
    if (ending === "start --dead") machines.declareDead("c", "b");
    if (ending === "a restart with --dead") machines.boot("ab", "abd", ["abc"], { dead: "c" });
    assert.deepEqual(machines.granting(), ["abd"]);
    assert.ok(machines.fences.get("abd") > machines.fences.get("c"));
  });
}

Deno.test("rings that yield to each other merge under a third file", () => {
  const machines = new Machines();
  machines.boot("ab", "abc");
  machines.boot("cde", "abcde");
  machines.connected = "cde";
  machines.run(5 * LEASE_MS);
  machines.change("ab", "abcdef", ["abc"]);
  machines.change("cde", "abcdef", ["abcde"]);
  assert.deepEqual(machines.granting(), ["abcdef"]);
});

Deno.test("a node that waits for a rival doesn't complete the start quorum of a third file", () => {
  const machines = new Machines();
  machines.connected = "c";
  machines.boot("c", "c");
  machines.boot("a", "abc");
  machines.connected = "";
  machines.change("a", "ade", []);
  machines.boot("de", "ade", [], { startQuorum: "all" });
  assert.deepEqual(machines.granting(), ["c"]);
  machines.kill("c");
  machines.declareDead("c", "a");
  assert.deepEqual(machines.granting(), ["ade"]);
});
