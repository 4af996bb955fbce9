import assert from "node:assert/strict";
import { RingNode, type TokenRingHostOptions } from "../../../src/token_ring/host/ring_node.ts";
import type { RingMachine } from "../../../src/token_ring/wire/list_datagrams.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { Waiter } from "../../waiter.ts";

/** Nodes with one-letter names, whose machines files change. */
class Machines implements AsyncDisposable {
  readonly #folder = new TemporaryFolder();
  readonly #addresses = new Map<string, RingMachine["address"]>();
  readonly nodes = new Map<string, RingNode>();
  readonly #warnings: string[] = [];
  readonly #changed = new Waiter(() => `The warnings were: ${this.#warnings.join("\n")}`);

  /** Starts or restarts each of `names` with a file that lists `list`. */
  async run(names: string, list: string, more: Partial<TokenRingHostOptions> = {}): Promise<void> {
    const machines = [...list].map((name) => ({ name, address: this.addressOf(name) }));
    await this.stop(names);
    for (const name of names) {
      const node = await RingNode.open({
        machines,
        self: list.indexOf(name),
        next: null,
        leaseMs: 500,
        idleHoldMs: 20,
        stateFile: `${this.#folder}/${name}.json`,
        onEvent: (event) => {
          if (event.type === "warning") this.#warnings.push(`${name}: ${event.reason}`);
          this.#changed.notify();
        },
        ...more,
      });
      this.nodes.set(name, node);
      node.start();
    }
  }

  async stop(names: string): Promise<void> {
    await Promise.all([...names].map((name) => this.nodes.get(name)?.leave()));
  }

  addressOf(name: string): RingMachine["address"] {
    if (!this.#addresses.has(name)) this.move(name);
    return this.#addresses.get(name)!;
  }

  move(name: string): void {
    this.#addresses.set(name, { host: "127.0.0.1", port: freePort() });
  }

  rename(name: string, newName: string): void {
    this.#addresses.set(newName, this.addressOf(name));
  }

  /** Takes the lock at a node and releases it. Returns the fencing number. */
  async fence(name: string): Promise<number> {
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    const ignore = () => {};
    const handle = this.nodes.get(name)!.lock({
      granted: resolve,
      refused: reject,
      extended: ignore,
      lost: ignore,
      busy: ignore,
      quorum: ignore,
    });
    const fence = await promise;
    await handle.unlock();
    return fence;
  }

  async warns(pattern: RegExp): Promise<void> {
    await this.#changed.until(
      `${pattern}`,
      () => this.#warnings.some((each) => pattern.test(each)),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.values().map((node) => node.close()));
    this.#folder[Symbol.dispose]();
  }
}

ioTest("in a rolling change from three machines to five, one list grants at a time", async () => {
  await using machines = new Machines();
  await machines.run("abc", "abc");
  await Promise.all([..."abc"].map((name) => machines.fence(name)));
  await machines.run("cde", "abcde");
  const late = machines.fence("d");
  await machines.warns(/^c: the machines file has changed.* waiting for 1 of a, b to run with/);
  assert.match(
    machines.nodes.get("d")!.status.waitsFor!,
    /waiting for c to finish the change.* restart this node/,
  );
  const before = await machines.fence("a");
  assert.equal(machines.nodes.get("d")!.stats.grants, 0);
  await machines.run("b", "abcde");
  assert.ok(await late > before);
});

ioTest(
  "fencing numbers keep increasing when machines are removed, reordered and moved",
  async () => {
    await using machines = new Machines();
    let last = 0;
    for (const list of ["abcd", "cba", "ab"]) {
      await machines.stop("abcd");
      for (const name of list) machines.move(name);
      await machines.run(list, list);
      const fences = await Promise.all([...list].map((name) => machines.fence(name)));
      assert.ok(Math.min(...fences) > last, `${fences} after ${last}`);
      last = Math.max(...fences);
    }
  },
);

ioTest(
  "without a majority of the previous list, a node continues once the others are declared dead",
  async () => {
    await using machines = new Machines();
    await machines.run("abc", "abc");
    await machines.fence("a");
    await machines.stop("a");
    const before = await machines.fence("b");
    await machines.stop("bc");
    await machines.run("a", "a");
    await machines.warns(/^a: .* waiting for 1 of b, c .* --dead/);
    await machines.run("a", "a", { deadNames: ["b", "c", "z"] });
    await machines.warns(/^a: --dead has no effect for z: .* are b, c$/);
    assert.ok(await machines.fence("a") > before);
  },
);

ioTest("a ring stops when it meets one of its machines in another ring", async () => {
  await using machines = new Machines();
  await machines.run("a", "a");
  await machines.fence("a");
  // The older ring hears nothing until the other has a token.
  const older = machines.nodes.get("a")!;
  const { receive } = older;
  older.receive = () => {};
  await machines.run("de", "ade");
  await machines.fence("d");
  older.receive = receive;
  await machines.warns(/^[de]: another ring with some of these machines is running, in which a /);
  const before = await machines.fence("a");
  await machines.run("a", "ade");
  assert.ok(await machines.fence("d") > before);
});

ioTest("a second process can't be the same node by listening at another address", async () => {
  await using machines = new Machines();
  await machines.run("a", "a");
  const first = machines.nodes.get("a")!;
  machines.nodes.delete("a");
  const listen = { host: "127.0.0.1", port: freePort() };
  await assert.rejects(
    machines.run("a", "a", { listen }),
    /a is already running at another address/,
  );
  await first.leave();
  await machines.run("a", "a", { listen });
  assert.deepEqual(machines.nodes.get("a")!.address, listen);
});

ioTest(
  "a ring follows a rival to its unlisted machines, and resumes when they are gone",
  async () => {
    await using machines = new Machines();
    await machines.run("ab", "abc");
    await machines.fence("a");
    await machines.run("cde", "cde", { startQuorum: "all" });
    await machines.warns(/^a: another ring .* --dead c,d,e$/);
    await machines.warns(/^d: [ab] \(.*\) is in another ring/);
    const rivalFence = await machines.fence("d");
    await machines.stop("cde");
    assert.ok(await machines.fence("b") > rivalFence);
    await machines.warns(/^a: the other ring has ended/);
    await machines.fence("a");
    const { blockReason, waitsFor, hasQuorum } = machines.nodes.get("a")!.stats;
    assert.deepEqual([blockReason, waitsFor, hasQuorum], [null, undefined, true]);
  },
);

for (const ending of ["stops", "is replaced at its address"]) {
  ioTest(`a third file without the rival's machine waits until the rival ${ending}`, async () => {
    await using machines = new Machines();
    await machines.run("ab", "abc");
    await machines.fence("a");
    await machines.run("c", "c");
    const rivalFence = await machines.fence("c");
    await machines.warns(/^a: another ring .* --dead c$/);
    await machines.warns(/^b: another ring .* --dead c$/);
    if (ending !== "stops") machines.rename("c", "d");
    await machines.run("ab", "abd");
    assert.match(machines.nodes.get("a")!.status.waitsFor!, /^another ring .* --dead c$/);
    if (ending === "stops") {
      await machines.warns(/^c: . \(.*\) is in another ring: .*\bd\b/);
      await machines.stop("c");
    } else {
      await machines.nodes.get("c")!.close();
      await machines.run("d", "abd");
    }
    assert.ok(await machines.fence("a") > rivalFence);
  });
}
