import assert from "node:assert/strict";
import { ORDERS } from "../../../src/base/process.ts";
import { ON_TERMINAL } from "../../cli/on_terminal.ts";
import { assertRefused, type Ending, portInUse, RunningProcess } from "../../cli/processes.ts";
import { inFolder, readReport } from "../../cli/reports.ts";
import { runHere } from "../../cli/run_here.ts";
import { DatagramTap } from "../../compare/cli/datagram_tap.ts";
import { addressOf, Group, plain } from "../../compare/cli/group.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";

const FAST = ["--interval", "1-3ms"];

ioTest("a peer that is started twice is refused, and the first one stays", async () => {
  await using group = await Group.start(...plain(2));
  const before = group.manager.members().map(({ name, udp }) => ({ name, udp }));
  const { control } = await group.peers[0]!.event("listening");
  const { code, stderr } = await group.join("--name", "p0").end();
  assert.equal(code, 1);
  assert.ok(stderr.includes(`p0 is already running at ${control}`), stderr);
  assert.deepEqual(group.manager.members().map(({ name, udp }) => ({ name, udp })), before);
  await group.comparesCleanly(10, "--messages", "5", ...FAST);
});

ioTest("a peer that was killed is replaced before its lease expires", async () => {
  await using group = await Group.start(...plain(1));
  const killed = group.startPeer("--name", "p1");
  await killed.event("listening");
  killed.kill("SIGKILL");
  await killed.end();
  await group.join("--name", "p1").event("listening");
  await group.comparesCleanly(10, "--messages", "5", ...FAST);
});

testWith("POSIX signals")("a peer that was replaced while it was paused exits", async () => {
  await using group = await Group.start();
  const first = group.startPeer("--name", "p0");
  await first.event("listening");
  first.kill("SIGSTOP");
  await group.join("--name", "p0").event("listening");
  first.kill("SIGCONT");
  const { code, stderr } = await first.end();
  assert.equal(code, 1);
  assert.match(
    stderr,
    /\nmpcomm peer: another process has replaced this one at the manager: p0\n$/,
  );
  const ending = await group.compare("--peers", "1", "--messages", "2", "--interval", "1ms");
  assert.equal(ending.code, 0);
});

testWith("a pseudo-terminal")("a peer on a terminal shows how far it is", async () => {
  await using group = await Group.start(...plain(1));
  const words = ["peer", "--manager", group.address, "--name", "p1"];
  await using peer = RunningProcess.start(words, ON_TERMINAL);
  const compare = group.startCompareHere(
    "--peers",
    "2",
    "--messages",
    "10000",
    "--interval",
    "5ms",
  );
  await peer.prints((output) => /lamport: [1-9]\d* multicast, \d+ delivered/.test(output));
  compare.kill("SIGINT");
  await peer.prints((output) => output.includes("The run was cut short"));
});

testWith("POSIX signals")(
  "a peer keeps its own log, one run behind the other",
  () =>
    inFolder(async (dir) => {
      const log = `${dir}/own.jsonl`;
      await using group = await Group.start(...plain(1));
      const peer = group.startPeer("--name", "p1", "--log", log);
      await peer.event("listening");
      const out = `${dir}/out`;
      const { code } = await group.compare("--messages", "10", "--out", out, ...FAST);
      assert.equal(code, 0);
      const first = await Deno.readTextFile(`${out}/lamport/1.jsonl`);
      assert.equal((await group.compare("--messages", "3", "--out", out, ...FAST)).code, 0);
      const second = await Deno.readTextFile(`${out}/lamport/1.jsonl`);
      peer.kill("SIGTERM");
      assert.equal((await peer.end()).code, 143);
      const own = await Deno.readTextFile(log);
      const [id, other] = own.matchAll(/"start","run":"(\w+)"/g).map(([, id]) => id!);
      assert.notEqual(id, other);
      assert.equal(withoutViews(own), around(id!, first) + around(other!, second));
      assert.equal(own.match(/"event":"view"/g)?.length, 2);
      assert.equal(first.match(/"event":"deliver"/g)?.length, 20);
    }),
);

/**
 * A log without its views. A process notes the first one before it can know that there will be no
 * other; then the comparison server leaves it out.
 */
function withoutViews(log: string): string {
  return log.replaceAll(/^\{"event":"view".*\n/gm, "");
}

/** What process 1 writes into its own log about such a run, besides views. */
function around(run: string, events: string): string {
  return `{"event":"start","run":"${run}","order":"lamport","process":1,"peers":2,"name":"p1"}\n` +
    `${events}{"event":"end","run":"${run}","process":1,"complete":true}\n`;
}

ioTest("a peer prints the members of each new view, and the departures", async () => {
  await using group = await Group.start(...plain(2));
  const killed = group.startPeer("--name", "p2");
  await killed.event("listening");
  const comparing = group.compare("--messages", "200", "--interval", "10ms");
  await killed.event("started");
  killed.kill("SIGKILL");
  const view = await group.peers[0]!.event("view");
  // If it is killed before the others have connected to it, it is only silent.
  assert.deepEqual((view.left as { name: string }[]).map(({ name }) => name), ["p2"]);
  assert.deepEqual([view.number, view.members], [2, ["p0", "p1"]]);
  await comparing;
});

ioTest("peers reach each other at their --advertise addresses", async () => {
  await using tap = DatagramTap.open();
  await using group = await Group.start(["--advertise", tap.address], ...plain(2));
  tap.forwardTo(await addressOf(group.peers[0]!));
  await group.comparesCleanly(30, "--messages", "10", ...FAST);
  assert.ok(tap.count > 0, "what is meant for process 0 goes the way that was advertised");
});

ioTest("port 0 in --advertise stands for the port of --listen", async () => {
  await using group = await Group.start(["--advertise", "localhost:0"], ...plain(1));
  const [port] = (await addressOf(group.peers[0]!)).split(":").slice(-1);
  const advertised = group.manager.members().find(({ name }) => name === "p0")!.udp;
  assert.deepEqual(advertised, { host: "localhost", port: Number(port) });
  await group.comparesCleanly(10, "--messages", "5", ...FAST);
});

ioTest("a port of --listen is the control port's number too", async () => {
  // The UDP port with this number must be free too.
  const port = String(freePort());
  await using group = await Group.start(["--control-port", port]);
  const { control } = await group.peers[0]!.event("listening");
  assertRefused(
    await peer(group.address, "--listen", String(control)),
    1,
    portInUse("mpcomm peer", port),
  );
  const other = group.join("--listen", String(control), "--control-port", "0");
  const listening = await other.event("listening");
  assert.equal(listening.address, control);
  assert.notEqual(listening.control, control);
});

ioTest("a peer's invalid options are reported in one line", async () => {
  await using group = await Group.start();
  const dir = await Deno.makeTempDir();
  try {
    const refusals: readonly (readonly [args: string[], code: number, line: RegExp])[] = [
      [["--log", `${dir}/no/such/folder.jsonl`], 2, /^mpcomm peer: --log: .*folder\.jsonl/],
      [["--log", dir], 2, new RegExp(`^mpcomm peer: --log: .*${RegExp.escape(dir)}`)],
      [["--topology", `${dir}/world`], 2, /^mpcomm peer: --topology: No topology ".*world"/],
      [["--topology", "lan", "--region", "mars"], 2, /^mpcomm peer: --region: .*"?mars"?/],
      [["--listen", "no-such-host.invalid:0"], 1, /^mpcomm peer: .*no-such-host\.invalid/],
    ];
    for (const [args, code, line] of refusals) {
      assertRefused(await peer(group.address, ...args), code, line);
    }
    await Deno.writeTextFile(`${dir}/world`, "home office delay=12ms\nhome office\n");
    assertRefused(
      await peer(group.address, "--topology", `${dir}/world`),
      2,
      new RegExp(`^mpcomm peer: --topology: ${RegExp.escape(dir)}/world:2: `),
    );
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
  assert.deepEqual(group.manager.members(), [], "none of them has registered");
});

ioTest("a region without a topology is a label, for lists and reports", async () => {
  await using group = await Group.start(["--region", "mars"], []);
  await inFolder(async (folder) => {
    const report = `${folder}/report.html`;
    await group.comparesCleanly(6, "--messages", "3", "--report", report);
    const { runs } = await readReport(report);
    assert.deepEqual(runs[0]!.processes.map(({ region }) => region), ["mars", null]);
  });
  const listed = group.manager.members().map(({ name, region }) => `${name} ${region}`);
  assert.deepEqual(listed.toSorted(), ["p0 mars", "p1 null"]);
});

ioTest("a peer without a manager reports an error", async () => {
  assertRefused(
    await peer("127.0.0.1:1"),
    1,
    "mpcomm peer: No manager at 127.0.0.1:1 (connection refused: is it running on this machine?)",
  );
  assertRefused(await peer("no-such-host.invalid:1"), 1, /^mpcomm peer: .*no-such-host\.invalid/);
});

async function peer(manager: string, ...args: string[]): Promise<Ending> {
  return await runHere(["peer", "--manager", manager, ...args]);
}

ioTest("peer --trace follows each run from its start, in every order", async () => {
  await using group = await Group.start(...plain(1));
  const words = ["peer", "--manager", group.address, "--name", "ada", "--trace"];
  await using peer = RunningProcess.start(words);
  await peer.output(/waits for a comparison server/);
  const { code } = await group.compare("--order", ORDERS.join(), "--messages", "2", ...FAST);
  assert.equal(code, 0);
  await peer.prints((output) => output.match(/delivered p0:stop/g)?.length === ORDERS.length);
  peer.kill("SIGKILL");
  const [, ...runs] = (await peer.end()).stdout.split(/^Running order .*\n/m);
  assert.equal(runs.length, ORDERS.length);
  for (const run of runs) {
    assert.match(run, /^\d\d:\d\d:\d\d\.\d{3} {2}ada installed view 1: /);
    assert.match(run, /handshake done.*ada multicast ada:2.*ada delivered ada:2/s);
    assert.match(run, /ada received p0:2.*ada delivered p0:2/s);
  }
});
