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
  readonly #changed: Waiter = new Waiter(() => `The warnings were: ${this.warnings}`);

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

  /** Kills these nodes and deletes their state files, as when containers are recreated. */
  async destroy(names: string): Promise<void> {
    for (const name of names) {
      await this.nodes.get(name)!.close();
      this.nodes.delete(name);
      Deno.removeSync(`${this.#folder}/${name}.json`);
    }
  }

  addressOf(name: string): RingMachine["address"] {
    if (!this.#addresses.has(name)) this.move(name);
    return this.#addresses.get(name)!;
  }

  move(name: string): void {
    this.#addresses.set(name, { host: "127.0.0.1", port: freePort() });
  }

  /** Starts each node of `route` with the following one as its chosen successor. */
  async link(route: string, list: string): Promise<void> {
    for (let i = 0; i + 1 < route.length; i++) {
      await this.run(route[i], list, { next: list.indexOf(route[i + 1]) });
    }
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

  get warnings(): string {
    return this.#warnings.join("\n");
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
  await machines.warns(/^c: a changed machines file .* waiting for a, b \(3 of 5 are here\)/);
  assert.match(machines.nodes.get("d")!.status.waitsFor!, /waiting for a, b /);
  const before = await machines.fence("a");
  assert.equal(machines.nodes.get("d")!.stats.grants, 0);
  await machines.run("ab", "abcde");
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
    await Promise.all([..."abc"].map((name) => machines.fence(name)));
    await machines.stop("a");
    const before = await machines.fence("b");
    await machines.stop("bc");
    await machines.run("a", "a");
    await machines.warns(/^a: b at .*, c at .* could still grant the lock .* --dead b,c$/);
    await machines.run("a", "a", { deadNames: ["b", "c", "z"] });
    await machines.warns(/^a: --dead has no effect for z: .* are b, c$/);
    assert.ok(await machines.fence("a") > before);
  },
);

ioTest("new machines start no second ring while a listed one is unreachable", async () => {
  await using machines = new Machines();
  await machines.run("a", "a");
  machines.nodes.get("a")!.receive = () => {};
  await machines.run("de", "ade");
  const late = machines.fence("d");
  await machines.warns(/^d: the ring's first token needs all machines: waiting for a /);
  const before = await machines.fence("a");
  assert.equal(machines.nodes.get("d")!.stats.grants, 0);
  await machines.run("a", "ade");
  assert.ok(await late > before);
});

ioTest("with the start quorum majority, new machines wait for a ring that they reach", async () => {
  await using machines = new Machines();
  await machines.run("a", "a");
  await machines.fence("a");
  await machines.run("d", "ade", { startQuorum: "majority" });
  await machines.warns(/^d: a \(.*\) is in another ring/);
  await machines.run("e", "ade", { startQuorum: "majority" });
  const late = machines.fence("d");
  await machines.warns(/^d: a at .* could still grant the lock .* with the new file$/);
  const before = await machines.fence("a");
  assert.equal(machines.nodes.get("d")!.stats.grants, 0);
  await machines.run("a", "ade");
  assert.ok(await late > before);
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

ioTest("fencing numbers keep increasing after all state files are lost", async () => {
  await using machines = new Machines();
  await machines.run("abc", "abc");
  const before = Math.max(...await Promise.all([..."abc"].map((name) => machines.fence(name))));
  await machines.destroy("abc");
  await machines.run("abc", "abc");
  const after = await machines.fence("a");
  assert.ok(after > before && Number.isSafeInteger(after), `${after} after ${before}`);
});

ioTest("a node that has lost its state file rejoins only once all machines run", async () => {
  await using machines = new Machines();
  await machines.run("abc", "abc");
  const before = Math.max(...await Promise.all([..."abc"].map((name) => machines.fence(name))));
  await machines.stop("c");
  await machines.destroy("b");
  await machines.run("b", "abc");
  const late = machines.fence("b");
  await machines.warns(/^b: .* a new state file needs all machines: waiting for c /);
  assert.equal(machines.nodes.get("b")!.stats.blockReason, "list_change");
  await machines.run("c", "abc");
  assert.ok(await late > before);
});

ioTest("four of six machines run once they are linked into a circle", async () => {
  await using machines = new Machines();
  await machines.link("acbd", "abcdef");
  await machines.run("d", "abcdef");
  await machines.warns(/^a: .* waiting for e, f \(4 of 6 are here\)/);
  await machines.link("da", "abcdef");
  for (const name of "abcd") await machines.fence(name);
  assert.doesNotMatch(machines.warnings, /next nodes/);
  // A machine that was left out joins the running ring, although another is still absent.
  await machines.run("e", "abcdef");
  await machines.fence("e");
});

ioTest("three of six machines run once the file is shortened, without --dead", async () => {
  await using machines = new Machines();
  await machines.link("abca", "abcdef");
  await machines.warns(/^a: .* waiting for d, e, f \(3 of 6 are here\).* restart the nodes$/);
  await machines.run("abc", "abc");
  for (const name of "abc") await machines.fence(name);
});

ioTest("contradictory next nodes get a warning, and the ring runs anyway", async () => {
  await using machines = new Machines();
  await machines.link("aca", "abc");
  await machines.link("bc", "abc");
  for (const name of "abc") {
    await machines.warns(new RegExp(`^${name}: the chosen next nodes .* from b to c\\b`));
    await machines.fence(name);
  }
});

ioTest("a majority start that lacks machines says how many", async () => {
  await using machines = new Machines();
  await machines.run("a", "abc", { startQuorum: "majority" });
  await machines.warns(/^a: .* needs a majority: waiting for 1 of b, c \(1 of 3 is here\)/);
});
