import assert from "node:assert/strict";
import { assertBadMachines } from "../../cli/bad_machines.ts";
import { ask } from "../../cli/nodes.ts";
import { assertRefused, portInUse, type Program, RunningProcess } from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { inRing, Ring, SHORT_LEASE, SHORTEST_LEASE } from "./rings.ts";

ioTest(
  "after start at one node the token visits all; lock holds it, and unlock releases it",
  async () => {
    await using ring = Ring.of("a", "b", "c");
    const a = ring.start("a");
    const b = ring.startProcess("b");
    const c = ring.start("c");
    await Promise.all([a, b, c].map((node) => node.event("listening")));
    assert.equal((await ask(a, "lock")).reason, "there is no token yet: start first");
    assert.equal((await ask(a, "unlock")).reason, "you don't have the lock");
    assert.deepEqual(await ask(b, "start"), { event: "ok", command: "start" });
    await Promise.all([a, b, c].map((node) => inRing(node, ring.names)));
    await Promise.all([a, b, c].map((node) => node.count("token", 5)));
    assert.match(String((await ask(c, "start")).reason), /^there is already a token/);
    for (const node of [a, b, c]) assertGrowing(node);

    assert.equal((await ask(a, "lock")).event, "ok");
    const { fence } = await a.event("locked");
    await b.event("holder", (event) => event.name === "a" && event.fence === fence);
    assert.equal((await ask(a, "lock")).reason, "this node already has the lock");
    assert.equal((await ask(b, "lock")).event, "ok");
    await b.event("busy", (event) => event.holder === "a");
    assert.equal((await ask(b, "lock")).reason, "this node is already waiting for the lock");
    assert.equal((await ask(b, "status")).state, "waiting");
    assert.equal(b.events("locked").length, 0);
    assert.equal((await ask(a, "unlock")).event, "ok");
    assert.ok(Number((await b.event("locked")).fence) > Number(fence));
    assert.equal((await ask(a, "unlock")).reason, "you don't have the lock");
    await ask(b, "quit");
    assert.equal((await b.end()).code, 0);
    await inRing(c, ["a", "c"]);
  },
);

function assertGrowing(node: Program): void {
  const values = node.events("token").map(({ value }) => Number(value));
  for (const [i, value] of values.entries()) {
    assert.ok(i === 0 || value > values[i - 1]!, `${values}`);
  }
}

ioTest("in an idle ring, --json has each hop", async () => {
  await using ring = Ring.of("a", "b", "c");
  const nodes = await ring.startAll();
  // With all three in the ring, each sees every third value. A node stalled by a busy machine may
  // be skipped, and then this takes longer.
  const hasEachHop = (node: Program) => {
    const values = node.events("token").map(({ value }) => Number(value)).slice(-10);
    return values.length === 10 && values.every((value, i) => value === values[0]! + 3 * i);
  };
  await Promise.all(nodes.map((node) => node.prints(() => hasEachHop(node))));
});

ioTest("two simultaneous starts create one token", async () => {
  await using ring = Ring.of("a", "b", "c");
  const nodes = ring.names.map((name) => ring.start(name, "--start"));
  await Promise.all(nodes.map((node) => inRing(node, ring.names)));
  await Promise.all(nodes.map((node) => node.count("token", 30)));
  const seen = nodes.flatMap((node) => node.events("token"));
  const last = Math.max(...seen.map(({ epoch }) => Number(epoch)));
  const values = seen.filter(({ epoch }) => epoch === last).map(({ value }) => value);
  assert.equal(new Set(values).size, values.length, "no value is at two nodes");
});

testWith("a Unix-only command")(
  "a minority reports no quorum, and doesn't grant the lock",
  async () => {
    await using ring = Ring.withLease(SHORT_LEASE, "a", "b", "c", "d", "e");
    const nodes = await ring.startAll();
    for (const node of nodes) await node.stop();
    const a = ring.start("a");
    const { reached, needed, machines } = await a.event("quorum", (event) => !event.quorum);
    assert.ok(Number(reached) < 3);
    assert.deepEqual({ needed, machines }, { needed: 3, machines: 5 });
    await a.complaint(
      /no quorum: only \d of 5 machines answers?; 3 are needed, so this node can't /,
    );
    await ask(a, "lock");
    const command = ["touch", `${ring.folder}/never`];
    const tried = await ring.runLockedHere("a", ["--try"], command);
    assert.equal(tried.code, 1);
    assert.match(tried.stderr, /no quorum: only \d of 5 machines/);
    const timedOut = await ring.runLockedHere("a", ["--timeout", "300ms"], command);
    assert.equal(timedOut.code, 124);
    await assert.rejects(Deno.stat(command[1]!), Deno.errors.NotFound);
    assert.equal(a.events("locked").length, 0);
    // Two more make a majority.
    const b = ring.start("b");
    const c = ring.start("c");
    await a.event("locked");
    await Promise.all([b, c].map((node) => node.event("holder", (event) => event.name === "a")));
  },
);

for (const count of [1, 2, 20]) {
  ioTest(`a ring of ${count} works`, async () => {
    const names = Array.from({ length: count }, (_, i) => `n${i}`);
    await using ring = Ring.of(...names);
    const nodes = await ring.startAll();
    const fences: number[] = [];
    for (const node of [nodes[0]!, nodes.at(-1)!]) {
      assert.equal((await ask(node, "lock")).event, "ok");
      fences.push(
        Number(
          (await node.event("locked", ({ fence }) => !fences.includes(fence as number))).fence,
        ),
      );
      assert.equal((await ask(node, "unlock")).event, "ok");
    }
    assert.ok(fences[1]! > fences[0]!);
    for (const node of nodes) {
      await ask(node, "quit");
      assert.equal((await node.end()).code, 0);
    }
  });
}

ioTest(
  "the ring continues with higher numbers after all nodes were restarted",
  async () => {
    await using ring = Ring.withLease(SHORTEST_LEASE, "a", "b", "c");
    let before = 0;
    for (let round = 0; round < 2; round++) {
      const nodes = round === 0
        ? await ring.startAll()
        : ring.names.map((name) => ring.start(name));
      await Promise.all(nodes.map((node) => inRing(node, ring.names)));
      await ask(nodes[1]!, "lock");
      const fence = Number((await nodes[1]!.event("locked")).fence);
      assert.ok(fence > before);
      before = fence;
      for (const node of nodes) await ask(node, "quit");
      for (const node of nodes) assert.equal((await node.end()).code, 0);
    }
  },
);

ioTest("--next chooses the token's route", async () => {
  await using ring = Ring.of("a", "b", "c");
  const nodes = [
    ring.start("a", "--start", "--next", "c"),
    ring.start("b"),
    ring.start("c", "--next", "b"),
  ];
  await Promise.all(nodes.map((node) => inRing(node, ring.names)));
  const { members } = nodes[1]!.events("view").at(-1)! as unknown as { members: string[] };
  const first = members.indexOf("a");
  assert.equal(members[(first + 1) % 3], "c");
});

testWith("POSIX signals")(
  "the end of a script's input doesn't stop the node, and a signal does",
  async () => {
    await using ring = Ring.of("a");
    const words = ["tokenring", "--machines", ring.file, "--name", "a", "--pace", "20ms", "--json"];
    const state = `${ring.folder}/state`;
    await using node = RunningProcess.start(words, { env: { XDG_STATE_HOME: state } });
    await node.type("start\n");
    await node.closeInput();
    await node.count("token", 5);
    const kept = Array.from(Deno.readDirSync(`${state}/mpcomm/tokenring`), ({ name }) => name);
    assert.match(kept.join(), /^\w+-a\.json$/, "its votes are where they belong");
    node.kill("SIGTERM");
    assert.equal((await node.end()).code, 143);
  },
);

testWith("POSIX files")("an unusable default state folder isn't blamed on --state", async () => {
  await using ring = Ring.of("a");
  for (const action of [[], ["lock", "--", "true"]]) {
    const words = ["tokenring", "--machines", ring.file, "--name", "a", ...action];
    await using node = RunningProcess.start(words, { env: { XDG_STATE_HOME: ring.file } });
    const { code, stderr } = await node.end();
    assert.match(stderr, /^mpcomm tokenring: Cannot save the node's state: .*set XDG_STATE_HOME/);
    assert.equal(code, 2);
  }
});

ioTest("machines in another order and notation are the same ring", async () => {
  await using ring = Ring.of("b", "a");
  const file = `${ring.folder}/other.txt`;
  const [b, a] = ring.addresses;
  await Deno.writeTextFile(file, `a ${a}\nb ${b!.replace("127.0.0.1", "LocalHost")}\n`);
  const withFile = (words: string[]) => words.map((word) => word === ring.file ? file : word);
  const first = ring.start("b", "--start");
  await using second = startHere(withFile(ring.words("a", "--json")));
  await ring.meet([first, second]);
  await ask(second, "lock");
  await second.event("locked");
  const status = await runHere(withFile(ring.words("b", "status", "--json")));
  assert.equal(status.code, 0, status.stderr);
});

ioTest("two rings don't mix, and a node with another file is reported once", async () => {
  await using ring = Ring.of("a", "b");
  await Deno.writeTextFile(
    `${ring.folder}/other.txt`,
    `a ${ring.addresses[0]}\nz ${ring.addresses[1]}\n`,
  );
  const a = ring.start("a", "--start");
  await a.event("listening");
  const other = ["--machines", `${ring.folder}/other.txt`, "--state", `${ring.folder}/z.json`];
  await using _z = startHere(["tokenring", ...other, "--name", "z", "--json"]);
  const { reason } = await a.event("warning", ({ reason }) => /another ring/.test(`${reason}`));
  assert.equal(
    String(reason).split(". ")[0],
    `z (${ring.addresses[1]}) is in another ring: its --lease is 1.5s, not 1m; ` +
      "its machines file also lists z at " +
      `${ring.addresses[1]}; its machines file doesn't list b`,
  );
});

testWith("a Unix-only command")("bad machines files are refused with the line", async () => {
  for (const action of [[], ["lock", "--", "true"], ["status"]]) {
    await assertBadMachines("tokenring", "--machines", ...action);
  }
  const names = Array.from({ length: 65 }, (_, i) => `n${i}`);
  await using ring = Ring.of(...names);
  assertRefused(
    await runHere(ring.words("n0")),
    2,
    /machines\.txt: a ring has at most 64 machines$/m,
  );
});

testWith("a Unix-only command")("conflicting options are refused in one line", async () => {
  await using ring = Ring.of("a", "b");
  const cases: [words: string[], complaint: RegExp][] = [
    [["--machines", ring.file], /NAME is missing: choose a or b/],
    [["--name", "a"], /no machines\.txt or peers\.json/],
    ...[[], ["lock", "--", "true"], ["status"]].map((action): [string[], RegExp] => [
      ["--machines", ring.file, "--name", "n", ...action],
      /^mpcomm tokenring: No machine "n": choose a or b/,
    ]),
    [ring.words("a", "lock", "").slice(1), /COMMAND is missing: lock -- COMMAND/],
    [ring.words("a", "lock", "--").slice(1), /COMMAND is missing: lock -- COMMAND/],
    [ring.words("a", "--try").slice(1), /--try: only works with lock/],
    [ring.words("a", "--timeout", "1s").slice(1), /--timeout: only works with lock/],
    [
      ring.words("a", "lock", "--json", "--", "true").slice(1),
      /--json: can't be used with lock -- COMMAND/,
    ],
    [ring.words("a", "lock", "--start", "--", "true").slice(1), /--start: can't be used with lock/],
    [ring.words("a", "status", "x").slice(1), /status takes no arguments/],
    [ring.words("a", "unlock", "x").slice(1), /unlock takes no arguments/],
    [ring.words("a", "lok").slice(1), /did you mean lock/],
    [ring.words("a", "--next", "z").slice(1), /--next: No machine "z": choose b/],
    [ring.words("a", "--next", "a").slice(1), /--next: a is the node itself/],
    [ring.words("a", "--pace", "1h").slice(1), /--pace/],
    ...[["lock", "--", "true"], ["unlock"], ["status"]].map((action): [string[], RegExp] => [
      ["--machines", ring.file, ...action],
      /NAME is missing: choose a or b/,
    ]),
  ];
  for (const [words, complaint] of cases) {
    assertRefused(await runHere(["tokenring", ...words]), 2, complaint);
  }
});

ioTest("a damaged state is refused, and so is that of another node", async () => {
  await using ring = Ring.of("a", "b");
  const state = `${ring.folder}/a.json`;
  for (const content of ["", "{", "[]", '{"format":"mpcomm token ring 1"}', "x".repeat(5000)]) {
    await Deno.writeTextFile(state, content);
    const complaint = /^mpcomm tokenring: --state: .*a\.json: damaged, or not the state/;
    assertRefused(await runHere(ring.words("a")), 2, complaint);
    assert.equal(await Deno.readTextFile(state), content, "it stays as it is");
  }
  await Deno.remove(state);
  const a = ring.start("a");
  await a.event("listening");
  await ask(a, "quit");
  await a.end();
  await Deno.rename(state, `${ring.folder}/b.json`);
  assertRefused(await runHere(ring.words("b")), 2, /b\.json: it belongs to node a$/m);
});

ioTest("a node reports that its port is taken", async () => {
  await using ring = Ring.of("a");
  const port = Number(ring.addresses[0]!.split(":")[1]);
  const taken = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port });
  const line = portInUse("mpcomm tokenring", port);
  const ending = await runHere(ring.words("a"));
  taken.close();
  assertRefused(ending, 1, line);
});

ioTest("when the last machine arrives, every node says that all are in the ring", async () => {
  await using ring = Ring.of("a", "b", "c", "d");
  const nodes = ["a", "b", "c"].map((name) =>
    ring.start(name, "--start", "--start-quorum", "majority")
  );
  await Promise.all(nodes.map((node) => inRing(node, ["a", "b", "c"])));
  nodes.push(ring.start("d"));
  await Promise.all(nodes.map((node) => node.complaint(/In the ring: \w, \w, \w and \w/)));
});
