/**
 * Participants and coordinators that move, or sit behind a rejecting firewall. Each outage lasts longer
 * than td, and must still lose nothing.
 */

import assert from "node:assert/strict";
import { NamedMachines } from "../../cli/named_machines.ts";
import { type Machine, whyNoNamespaces } from "../../cli/network_namespaces.ts";
import { Program, type RunningProcess } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { NATS_ENV, NATS_SERVER, WITHOUT_SYNC } from "../nats_cluster.ts";
import { got, runCommands } from "./persistent_group.ts";

const NO_NAMESPACES = await whyNoNamespaces();
const NO_NFT = NO_NAMESPACES ?? await new Deno.Command("sh", { args: ["-c", "command -v nft"] })
  .output().then(({ success }) => success ? null : "it needs nft");
const NO_NATS = NO_NAMESPACES ?? (NATS_SERVER === null ? "it needs nats-server" : null);

const COORDINATOR = "coordinator.test:5000";
const NEW_ADDRESS = "198.18.0.100";

function test(name: string, reason: string | null, run: () => Promise<void>): void {
  ioTest(reason === null ? name : `${name} (skipped: ${reason})`, { ignore: reason !== null }, run);
}

async function startCoordinator(
  network: NamedMachines,
  machine: Machine,
  store = `${network.folder}/messages.db`,
): Promise<RunningProcess> {
  network.point("coordinator.test", machine.address);
  const options = ["--listen", "0.0.0.0:5000", "--td", "0.2", "--store", store, "--json"];
  const coordinator = network.start(machine, "coordinator", ...options, ...WITHOUT_SYNC);
  await coordinator.event("listening");
  return coordinator;
}

async function join(
  network: NamedMachines,
  machine: Machine,
  id: string,
  ...more: string[]
): Promise<RunningProcess> {
  const options = [
    "--id",
    id,
    "--log",
    `${network.folder}/${id}.log`,
    "--coordinator",
    COORDINATOR,
  ];
  const participant = network.start(machine, "participant", ...options, "--json", ...more);
  await runCommands(participant, "join");
  await participant.event("connected");
  return participant;
}

function textsOf(participant: Program): unknown[] {
  return participant.events("message").map(({ text }) => text);
}

test("join falls back when a firewall begins to reject, and loses nothing", NO_NFT, async () => {
  await using network = await NamedMachines.create(2);
  const [first, second] = network.all;
  await startCoordinator(network, first!);
  const ada = await join(network, first!, "ada");
  const ben = await join(network, second!, "ben", "--listen", "0.0.0.0:7001");
  const rule = "type filter hook input priority 0; tcp dport 7001 reject with tcp reset;";
  await network.execute(second!, "nft", `table ip f { chain i { ${rule} }; }`);

  // Until the warning, later messages let the coordinator prune those that are older than td.
  const sent: string[] = [];
  const isWarned = () =>
    ben.events("warning").some(({ reason }) => /can't connect/.test(`${reason}`));
  while (!isWarned()) {
    assert.ok(sent.push(`message ${sent.length}`) < 300, "there is no warning");
    await runCommands(ada, `msend ${sent.at(-1)}`);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  await got(ben, sent.at(-1)!);
  assert.deepEqual(textsOf(ben), sent);
});

test("participants whose machine gets a new address continue there", NO_NAMESPACES, async () => {
  await using network = await NamedMachines.create(2);
  const [first, second] = network.all;
  network.point("laptop.test", second!.address);
  await startCoordinator(network, first!);
  const ada = await join(network, first!, "ada");
  const movers = await Promise.all([
    join(network, second!, "default"),
    join(network, second!, "any", "--listen", "0.0.0.0:7001"),
    join(network, second!, "named", "--listen", "laptop.test:7002"),
    join(network, second!, "advertised", "--listen", "0.0.0.0:0", "--advertise", "laptop.test:0"),
  ]);
  await network.readdress(second!, NEW_ADDRESS);
  network.point("laptop.test", NEW_ADDRESS);
  await runCommands(ada, "msend meanwhile");
  for (const mover of movers) await mover.count("connected", 2);
  await runCommands(movers[0]!, "msend afterwards");
  for (const mover of movers) {
    await got(mover, "afterwards");
    assert.deepEqual(textsOf(mover), ["meanwhile", "afterwards"]);
    assert.deepEqual(mover.events("outbound"), [], "its new address can be reached");
  }
});

test("a coordinator and a participant restart on other machines", NO_NAMESPACES, async () => {
  await using network = await NamedMachines.create(5);
  const [first, second, third, fourth, fifth] = network.all;
  const coordinator = await startCoordinator(network, first!);
  const ada = await join(network, second!, "ada");
  const ben = await join(network, third!, "ben");
  await runCommands(ada, "msend before");
  await got(ben, "before");

  await network.lose(first!, coordinator);
  await startCoordinator(network, fourth!);
  await runCommands(ada, "msend between");
  await got(ben, "between");

  await network.lose(third!, ben);
  const moved = await join(network, fifth!, "ben");
  await runCommands(ada, "msend after");
  await got(moved, "after");
  assert.deepEqual([...textsOf(ben), ...textsOf(moved)], ["before", "between", "after"]);
});

test("a follower relays to a leader whose machine gets a new address", NO_NATS, async () => {
  await using network = await NamedMachines.create(3);
  const [first, second, third] = network.all;
  const [command, ...args] = [...first!.prefix, NATS_SERVER!.command];
  args.push("--jetstream", "--store_dir", network.folder, "--http_port", "8222");
  const child = new Deno.Command(command!, {
    args,
    env: NATS_ENV,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  });
  await using server = new Program("nats-server", child.spawn(), "SIGKILL");
  await server.complaint(/Server is ready/);
  const store = `nats://${first!.address}`;
  const leader = await startCoordinator(network, second!, store);
  const terms = () => leader.events("role").filter(({ role }) => role === "leader").length;
  await leader.prints(() => terms() === 1);
  // The participant knows only this one.
  const follower = await startCoordinator(network, third!, store);
  await follower.event("role", ({ leader }) => leader === `${second!.address}:5000`);
  const ada = await join(network, first!, "ada");

  // Stopped, it can't take over while the leader reconnects to the server.
  follower.kill("SIGSTOP");
  await network.readdress(second!, NEW_ADDRESS);
  await leader.prints(() => terms() === 2);
  follower.kill("SIGCONT");
  await follower.event("role", ({ leader }) => leader === `${NEW_ADDRESS}:5000`);
  await runCommands(ada, "msend afterwards");
  await got(ada, "afterwards");
});
