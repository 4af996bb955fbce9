/**
 * Nodes of a ring on networks that change: firewalls that reject, and nodes that return at new
 * addresses.
 */

import assert from "node:assert/strict";
import { NamedMachines } from "../../cli/named_machines.ts";
import { whyNoNamespaces } from "../../cli/network_namespaces.ts";
import type { RunningProcess } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";
import { inRing } from "./rings.ts";

const reason = await whyNoNamespaces();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;
const options = { ignore: reason !== null };

const NAMES = ["a", "b", "c"];

/** Points a node's host name at a machine, and starts the node there. */
function start(machines: NamedMachines, name: string, place: number): RunningProcess {
  const machine = machines.all[place]!;
  const file = `${machines.folder}/machines.txt`;
  const state = `${machines.folder}/${name}.json`;
  const words = ["--name", name, "--state", state, "--lease", "3s", "--pace", "100ms", "--json"];
  machines.point(`${name}.test`, machine.address);
  return machines.start(machine, "tokenring", "--machines", file, "--start", ...words);
}

async function startAll(machines: NamedMachines): Promise<RunningProcess[]> {
  const lines = NAMES.map((name) => `${name} ${name}.test:7400\n`);
  await Deno.writeTextFile(`${machines.folder}/machines.txt`, lines.join(""));
  const nodes = NAMES.map((name, i) => start(machines, name, i));
  await Promise.all(nodes.map((node) => inRing(node, NAMES)));
  return nodes;
}

ioTest(`a node rejoins when its host name has a new IP address${skipped}`, options, async () => {
  await using machines = await NamedMachines.create(4);
  const [, , c] = await startAll(machines);
  await machines.lose(machines.all[2]!, c!);
  const moved = start(machines, "c", 3);
  await inRing(moved, NAMES);
  await moved.type("lock\n");
  await moved.event("locked");
});

ioTest(`a holder whose firewall rejects all input loses the lock${skipped}`, options, async () => {
  await using machines = await NamedMachines.create(3);
  const [a, b] = await startAll(machines) as [RunningProcess, RunningProcess];
  await a.type("lock\n");
  const { fence } = await a.event("locked");
  const rules = "meta l4proto tcp reject with tcp reset; meta l4proto udp reject";
  const chain = `chain i { type filter hook input priority 0; ${rules}; }`;
  await machines.execute(machines.all[0]!, "nft", `table ip f { ${chain}; }`);
  await b.type("lock\n");
  await a.event("lost");
  // It can still send, and asks for the lock again.
  await a.type("lock\n");
  assert.ok(Number((await b.event("locked")).fence) > Number(fence));
  await a.event("quorum", ({ quorum }) => quorum === false);
  assert.equal(a.events("locked").length, 1);
});
