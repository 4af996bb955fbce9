import assert from "node:assert/strict";
import { SECRET_VARIABLE } from "../../../src/cli/secret_option.ts";
import { newSecret } from "../../../src/net/secret_file.ts";
import { optionArgs } from "../../../src/os/shell_quote.ts";
import { type Machine, Machines, whyNoNamespaces } from "../../cli/network_namespaces.ts";
import { assertClean, type Ending, RunningProcess, runsOf, runToEnd } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { addressOf } from "./group.ts";

const reason = await whyNoNamespaces();
/** Says in the list of tests why some are skipped. */
const skipped = reason === null ? "" : ` (skipped: ${reason})`;

ioTest(`manager, peers and comparison server on four machines find each other${skipped}`, {
  ignore: reason !== null,
}, async () => {
  await using machines = await Machines.create(4);
  const [first, second, third, fourth] = machines.all;
  await using manager = startManager(first!, "[::]:5678");
  await manager.event("listening");

  const at = `${first!.address}:5678`;
  await using p0 = startPeer(second!, at, "p0");
  await using p1 = startPeer(third!, at, "p1", "0.0.0.0:7001");
  const addresses = await Promise.all([p0, p1].map((peer) => addressOf(peer)));
  await manager.count("member", 2);
  const members = manager.events("member").map(({ name, address }) => `${name} ${address}`);
  assert.deepEqual(members.toSorted(), [`p0 ${addresses[0]}`, "p1 198.18.0.3:7001"]);
  assert.ok(addresses[0]!.startsWith(`${second!.address}:`), "it is reached as it reaches others");
  const ending = await compare(fourth!, at, "--order", "none,lamport");
  for (const run of runsOf(ending)) assertClean(run, 60);
  assert.equal(runsOf(ending).length, 2);
  assert.equal(ending.code, 0);

  await using hidden = startPeer(third!, at, "p3", "127.0.0.1:0");
  await hidden.complaint(/warning: no other machine can reach 127\.0\.0\.1: omit --listen/);
  await hidden.stop();

  // A peer that reaches the manager over loopback listens for the others too.
  const beside = "127.0.0.1:5678";
  await using local = startPeer(first!, beside, "local");
  await local.event("listening");
  const mixed = await compare(first!, beside, "--names", "local,p1");
  assertClean(runsOf(mixed)[0], 60);
  assert.equal(mixed.code, 0);

  // It advertises an unreachable address.
  await using lost = startPeer(second!, at, "p2", `${second!.address}:0`, "192.0.2.1:0");
  await lost.event("listening");
  const { stderr, code } = await compare(fourth!, at, "--names", "p1,p2");
  assert.match(stderr, /p2 doesn't answer at 192\.0\.2\.1, so the run uses 198\.18\.0\.2/);
  assert.equal(code, 0);

  const at6 = `[${first!.address6}]:5678`;
  await using q0 = startPeer(second!, at6, "q0", `[${second!.address6}]:7001`);
  await using q1 = startPeer(third!, at6, "q1", "[::]:7002");
  await Promise.all([q0, q1].map((peer) => peer.event("listening")));
  const ending6 = await compare(fourth!, at6, "--names", "q0,q1");
  assertClean(runsOf(ending6)[0], 60);
  assert.equal(ending6.code, 0);
});

ioTest(`a closed group is there for other machines by default${skipped}`, {
  ignore: reason !== null,
}, async () => {
  await using machines = await Machines.create(2);
  using folder = new TemporaryFolder();
  const secretFile = `${folder}/group.key`;
  await Deno.writeTextFile(secretFile, newSecret(null), { mode: 0o600 });
  const [first, second] = machines.all.map(({ prefix }) => ({
    prefix,
    env: { [SECRET_VARIABLE]: secretFile },
  }));
  await using manager = RunningProcess.start(["manager", "--json"], first);
  await manager.event("listening");
  const here = "127.0.0.1:5678";
  const there = `${machines.all[0]!.address}:5678`;
  const peer = (name: string, at: string) => ["peer", "--manager", at, "--name", name, "--json"];
  await using p0 = RunningProcess.start(peer("p0", here), first);
  await using p1 = RunningProcess.start(peer("p1", there), second);
  await manager.count("member", 2);
  const words = ["--messages", "30", "--interval", "2-5ms", "--json"];
  const ending = await runToEnd(["compare", "--manager", there, ...words], second);
  assertClean(runsOf(ending)[0], 60);
  assert.equal(ending.code, 0);
  const outsider = await runToEnd(["manager", "list", "--manager", there], machines.all[1]);
  assert.match(outsider.stderr, /198\.18\.0\.1 has another secret\..*'mpcomm secret show' there/);
  for (const { stderr } of [await p0.stop(), await p1.stop()]) assert.doesNotMatch(stderr, /warn/);
});

ioTest(`processes of a closed group are found again after their machine has moved${skipped}`, {
  ignore: reason !== null,
}, async () => {
  await using machines = await Machines.create(1);
  using folder = new TemporaryFolder();
  const secretFile = `${folder}/group.key`;
  await Deno.writeTextFile(secretFile, newSecret(null), { mode: 0o600 });
  const here = { prefix: machines.all[0]!.prefix, env: { [SECRET_VARIABLE]: secretFile } };
  await using manager = RunningProcess.start(["manager", "--json"], here);
  await manager.event("listening");
  const words = ["peer", "--manager", "127.0.0.1:5678", "--name", "p0", "--json"];
  await using _peer = RunningProcess.start(words, here);
  const { address } = await manager.event("member");
  await machines.moveFirst();
  const moved = String(address).replace(machines.all[0]!.address, "198.18.1.1");
  await manager.event("member", (event) => event.address === moved);
});

function startManager({ prefix }: Machine, listen: string): RunningProcess {
  return RunningProcess.start(["manager", "--listen", listen, "--json"], { prefix });
}

function startPeer(
  { prefix }: Machine,
  manager: string,
  name: string,
  listen?: string,
  advertise?: string,
): RunningProcess {
  const args = ["--manager", manager, "--name", name, "--json"];
  const more = optionArgs({ "--listen": listen, "--advertise": advertise });
  return RunningProcess.start(["peer", ...args, ...more], { prefix });
}

async function compare({ prefix }: Machine, manager: string, ...more: string[]): Promise<Ending> {
  const args = ["--manager", manager, "--messages", "30", "--interval", "2-5ms", "--json"];
  return await runToEnd(["compare", ...args, ...more], { prefix });
}
