/** Commands on cloud VMs: behind 1:1 NAT without hairpinning, and behind firewalls. */

import assert from "node:assert/strict";
import { DEAD_ADDRESS, NamedMachines } from "../../cli/named_machines.ts";
import { whyNoNamespaces } from "../../cli/network_namespaces.ts";
import type { RunningProcess } from "../../cli/processes.ts";
import { ioTest } from "../../permissions.ts";

const reason = await whyNoNamespaces();

/** The machines' public addresses, which are on no interface. */
const PUBLIC = ["198.18.9.1", "198.18.9.2", "198.18.9.3"];
const NODE_COMMANDS = ["chat", "gossip", "tokenring", "member", "member --data"];

/** Declares a test on three machines behind NAT. The first two are ada and ben in the file. */
function cloudTest(title: string, test: (cloud: NamedMachines) => Promise<void>): void {
  ioTest(
    reason === null ? title : `${title} (skipped: ${reason})`,
    { ignore: reason !== null },
    async () => {
      await using cloud = await NamedMachines.create(PUBLIC.length);
      for (const [i, machine] of cloud.all.entries()) {
        for (const [j, { address }] of cloud.all.entries()) {
          await cloud.execute(
            machine,
            "ip",
            "route",
            "add",
            PUBLIC[j],
            "via",
            i === j ? DEAD_ADDRESS : address,
          );
        }
        await addRule(
          cloud,
          i,
          "prerouting",
          `ip daddr ${PUBLIC[i]} ip daddr set ${machine.address}`,
        );
        await addRule(cloud, i, "postrouting", `ip daddr 198.18.9.0/24 ip saddr set ${PUBLIC[i]}`);
      }
      await Deno.writeTextFile(
        `${cloud.folder}/machines`,
        `ada ${PUBLIC[0]}:7001\nben ${PUBLIC[1]}:7001\n`,
      );
      await test(cloud);
    },
  );
}

function addRule(cloud: NamedMachines, place: number, hook: string, rule: string): Promise<void> {
  const chain = `chain at_${hook} { type filter hook ${hook} priority 0; ${rule}; }`;
  return cloud.execute(cloud.all[place], "nft", `table ip cloud { ${chain}; }`);
}

function start(cloud: NamedMachines, place: number, line: string): RunningProcess {
  return cloud.start(cloud.all[place], ...line.split(" "), "--json");
}

function startNode(cloud: NamedMachines, command: string, place: number): RunningProcess {
  const [name, other] = place === 0 ? ["ada", "ben"] : ["ben", "ada"];
  const state = `${cloud.folder}/state${place}`;
  const more = {
    "gossip": ` --add ${other}`,
    "tokenring": ` --start --state ${state}`,
    "member --data": ` ${state} --replace`,
  }[command] ?? "";
  return start(
    cloud,
    place,
    `${command}${more} --name ${name} --machines ${cloud.folder}/machines`,
  );
}

function untilTogether(node: RunningProcess, command: string): Promise<unknown> {
  return command === "gossip"
    ? node.event("peer")
    : node.event("view", ({ members }) => (members as string[]).length === 2);
}

/** Starts two peers, and on the third machine their manager and a comparison server. */
async function startExperiment(cloud: NamedMachines, options: string): Promise<RunningProcess> {
  await start(cloud, 2, `manager --advertise ${PUBLIC[2]}:6000 --state ${cloud.folder}/manager`)
    .event("listening");
  for (const i of [0, 1]) {
    start(cloud, i, `peer --manager ${PUBLIC[2]}:6000 --name p${i} --advertise ${PUBLIC[i]}:7001`);
  }
  return start(cloud, 2, `compare --manager 127.0.0.1:6000 --peers 2 ${options}`);
}

for (const command of NODE_COMMANDS) {
  cloudTest(
    `${command} works with public addresses, but not under another machine's name`,
    async (cloud) => {
      // Ada's datagrams reach ben while he is still starting.
      await startNode(cloud, command, 0).event("listening");
      const ben = startNode(cloud, command, 1);
      await ben.complaint(/198.18.9.2 isn't on an interface .* listening on 0.0.0.0:7001/);
      await untilTogether(ben, command);
      const { code, stderr } = await startNode(cloud, command, 2).end();
      assert.match(stderr, /another process already answers at 198.18.9.2:7001/);
      assert.equal(code, 1);
    },
  );

  cloudTest(`${command} names a UDP address that doesn't answer, and recovers`, async (cloud) => {
    await addRule(cloud, 1, "input", "meta l4proto udp drop");
    const [, ben] = [0, 1].map((place) => startNode(cloud, command, place));
    await ben.complaint(/over UDP from ada at 198.18.9.1:7001, .*firewall.* 198.18.9.2:7001 here/);
    await cloud.execute(cloud.all[1], "nft", "flush chain ip cloud at_input");
    await untilTogether(ben, command);
  });
}

cloudTest("gossip names a node whose --advertise is stale", async (cloud) => {
  await addRule(cloud, 2, "input", "drop");
  const ada = startNode(cloud, "gossip", 0);
  startNode(cloud, `gossip --add ada --advertise ${PUBLIC[2]}:7001`, 1);
  await ada.complaint(/ben sends from 198.18.9.2, but advertises 198.18.9.3:7001.* restart ben/);
});

cloudTest("a node that is a quorum by itself needs --listen behind NAT", async (cloud) => {
  const { folder } = cloud;
  await Deno.writeTextFile(`${folder}/one`, `ada ${PUBLIC[0]}:7001\n`);
  const startAda = (place: number, command: string, file = "one") =>
    start(cloud, place, `${command} --name ada --machines ${folder}/${file}`);
  const assertRefuses = async (node: RunningProcess) => {
    await node.complaint(/ada would form a group alone.* --listen 0.0.0.0:7001/);
    assert.equal((await node.end()).code, 1);
  };
  const [ring, durable] = [`tokenring --state ${folder}/vote`, `member --data ${folder}/data`];
  for (const command of [ring, "chat", "member", durable]) {
    await assertRefuses(startAda(1, command));
  }
  const lock = (place: number, command: string) =>
    start(cloud, place, `${command} ada lock --machines ${folder}/one -- true`);
  await assertRefuses(lock(1, ring));
  assert.equal((await lock(0, `${ring} --listen 0.0.0.0:7001`).end()).code, 0);

  const member = startAda(0, `${durable} --listen 0.0.0.0:7001`);
  await member.event("view");
  await member.closeInput();
  await member.end();
  // The stored roster decides, whatever the file lists.
  await assertRefuses(startAda(1, durable, "machines"));
});

cloudTest("a lock's temporary node says so if it widens a loopback address", async (cloud) => {
  const { folder } = cloud;
  cloud.point("vm", "127.0.1.1");
  await Deno.writeTextFile(`${folder}/one`, "ada vm:7001\n");
  const line = `tokenring ada lock --machines ${folder}/one --state ${folder}/vote -- true`;
  const { code, stderr } = await start(cloud, 0, line).end();
  assert.match(stderr, /as vm, .* 0.0.0.0:7001/);
  assert.equal(code, 0);
});

cloudTest("a ring's clients reach their node, and learn that UDP is blocked", async (cloud) => {
  await addRule(cloud, 1, "input", "meta l4proto udp reject");
  const [, ben] = [0, 1].map((place) => startNode(cloud, "tokenring", place));
  await ben.event("listening");
  const client = `tokenring ben --machines ${cloud.folder}/machines`;
  await cloud.start(cloud.all[1], ...`${client} lock -- true`.split(" ")).complaint(
    /no answer over UDP from ada/,
  );
  const { waitsFor, leaseMs } = await start(cloud, 1, `${client} status`).event("status");
  assert.match(String(waitsFor), /over UDP/);
  assert.equal(leaseMs, 10_000, "the default lease of separate machines");
});

cloudTest(
  "a server whose name is 127.0.1.1 delivers to a participant's public address",
  async (cloud) => {
    cloud.point("vm", "127.0.1.1");
    await Deno.writeTextFile(`${cloud.folder}/conf`, "host = vm:5000\ntd = 9\n");
    await start(cloud, 0, `coordinator ${cloud.folder}/conf --store :memory:`).complaint(
      /as vm, .* 0.0.0.0:5000/,
    );
    const participant = start(
      cloud,
      1,
      `participant --id a --log ${cloud.folder}/log --coordinator ${PUBLIC[0]}:5000 ` +
        `--advertise ${PUBLIC[1]}:5001`,
    );
    await participant.type("register 5001\nmsend hello\n");
    await participant.complaint(/listening on 0.0.0.0:5001/);
    await participant.event("message");
  },
);

cloudTest("--listen with a name for 127.0.1.1 stays on loopback, and warns", async (cloud) => {
  cloud.point("vm", "127.0.1.1");
  const manager = start(cloud, 0, "manager --listen vm:5678");
  assert.equal((await manager.event("listening")).address, "127.0.1.1:5678");
  await manager.complaint(/vm is 127.0.1.1 here/);
});

cloudTest("compare names the peer that UDP doesn't reach", async (cloud) => {
  await addRule(cloud, 1, "input", "meta l4proto udp drop");
  const compare = await startExperiment(cloud, "--messages 1 --order none");
  await compare.complaint(
    /p1 at 198.18.9.2:7001 gets no answer over UDP from p0 at 198.18.9.1:7001/,
  );
});

cloudTest("--advertise leaves a manager its default address and its groups", async (cloud) => {
  const first = start(cloud, 0, "manager");
  await first.event("listening");
  const member = start(cloud, 0, "member --manager 127.0.0.1:5678 --group g --name ada");
  await member.event("view");
  await first[Symbol.asyncDispose]();
  await member[Symbol.asyncDispose]();
  for (const address of [`${PUBLIC[0]}:6000`, `${cloud.all[0].address}:5678`]) {
    await using manager = start(cloud, 0, `manager --advertise ${address}`);
    await manager.event("listening");
    for (const [place, at] of ["127.0.0.1:5678", address].entries()) {
      const { stderr } = await start(cloud, place, `manager list --manager ${at}`).end();
      assert.match(stderr, /ada.* may still be alive/);
    }
    const { stderr } = await start(cloud, 0, `manager --advertise ${address}`).end();
    assert.match(stderr, /by another group manager/);
  }
});

const BULK = "--messages 5000 --payload 1000 --interval 0ms --order lamport";

/** Returns the number of bytes that the first machine's only counter has seen. */
async function readCounter(
  { all: [{ prefix: [command, ...args] }] }: NamedMachines,
): Promise<number> {
  const { stdout } = await new Deno.Command(command, { args: [...args, "nft", "list ruleset"] })
    .output();
  return Number(/bytes (\d+)/.exec(new TextDecoder().decode(stdout))![1]);
}

cloudTest("peers send no datagram that the kernel's path MTU would fragment", async (cloud) => {
  const { address } = cloud.all[0];
  await cloud.execute(
    cloud.all[1],
    "ip",
    "route",
    "change",
    PUBLIC[0],
    "via",
    address,
    "mtu",
    "1400",
  );
  await addRule(cloud, 0, "prerouting", "ip frag-off & 0x3fff != 0 counter");
  assert.equal((await (await startExperiment(cloud, BULK)).end()).code, 0);
  assert.equal(await readCounter(cloud), 0);
});
