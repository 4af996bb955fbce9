/** Peers with the plain command, on VMs in several regions and behind a home router. */

import assert from "node:assert/strict";
import { NamedMachines } from "../../cli/named_machines.ts";
import { whyNoNamespaces } from "../../cli/network_namespaces.ts";
import { NFT, whyNoFirewall } from "../../cloud/firewall.ts";
import { output } from "../../cloud/ssh_host.ts";
import { moveBehindNat, openOnly, privateAddress } from "../../cloud/vpc.ts";
import { ioTest } from "../../permissions.ts";
import { poll } from "../../waiter.ts";

const reason = await whyNoNamespaces() ?? await whyNoFirewall();

/** The public address of the first VM. */
const MANAGER = "198.18.0.1";

/** Declares a test on three VMs. The first runs the manager, and shares a region with the second. */
function cloudTest(title: string, test: (cloud: NamedMachines) => Promise<void>): void {
  const name = reason === null ? title : `${title} (skipped: ${reason})`;
  ioTest(name, { ignore: reason !== null }, async () => {
    await using cloud = await NamedMachines.create(3);
    await moveBehindNat(cloud.all, cloud.all.slice(0, 2));
    for (const vm of cloud.all) await openOnly(vm, "5678/tcp", "5680/tcp", "5680/udp");
    await start(cloud, 0, "manager --listen 0.0.0.0:5678 --json").event("listening");
    await test(cloud);
  });
}

function start(cloud: NamedMachines, vm: number, line: string) {
  return cloud.start(cloud.all[vm], ...line.split(" "));
}

async function startPeer(cloud: NamedMachines, vm: number, options = `--manager ${MANAGER}`) {
  const peer = start(cloud, vm, `peer --json ${options}`);
  await peer.event("listening");
  return peer;
}

async function assertRuns(cloud: NamedMachines, vm = 0, manager = "127.0.0.1") {
  const ending = await start(cloud, vm, `compare --manager ${manager} --messages 5`).end();
  assert.match(ending.stdout, /both processes delivered the same 10 messages/, ending.stderr);
  assert.equal(ending.code, 0);
  return ending;
}

cloudTest(
  "plain peers work across regions, although compare reaches one privately",
  async (cloud) => {
    const peers = [await startPeer(cloud, 1), await startPeer(cloud, 2)];
    assert.equal((await assertRuns(cloud)).stderr, "");
    assert.equal((await peers[0].event("listening")).address, "172.31.2.5:5680");
    for (const peer of peers) assert.doesNotMatch((await peer.stop()).stderr, /--advertise/);
  },
);

cloudTest(
  "a plain peer works with one that advertises its address, or an old one",
  async (cloud) => {
    await startPeer(cloud, 1);
    const options = `--manager ${MANAGER} --name far --advertise`;
    const far = await startPeer(cloud, 2, `${options} 198.18.0.3:5680`);
    await assertRuns(cloud);
    await far.stop();
    // The old address now belongs to another VM.
    await startPeer(cloud, 2, `${options} 198.18.0.1:5680`);
    assert.match(
      (await assertRuns(cloud)).stderr,
      /far doesn't answer at 198.18.0.1, .*--advertise/,
    );
  },
);

cloudTest("peers in two regions may have the same private address", async (cloud) => {
  const shared = "10.0.0.4";
  for (const vm of cloud.all.slice(1)) {
    const script = `ip address add ${shared}/32 dev eth0
      ip route replace $(ip route show default) src ${shared}
      ${NFT} 'table ip inner {
        chain in { type nat hook prerouting priority dstnat; dnat to ${shared}; }
        chain out { type nat hook postrouting priority srcnat; oif eth0 snat to ${
      privateAddress(vm)
    }; }
      }'`;
    await cloud.execute(vm, "sh", "-ec", script);
  }
  for (const peer of [await startPeer(cloud, 1), await startPeer(cloud, 2)]) {
    assert.equal((await peer.event("listening")).address, `${shared}:5680`);
  }
  await assertRuns(cloud, 1, MANAGER);
});

cloudTest("peers and compare behind one router keep their private addresses", async (cloud) => {
  await openOnly(cloud.all[2]);
  await Promise.all([startPeer(cloud, 2), startPeer(cloud, 2)]);
  assert.equal((await assertRuns(cloud, 2, MANAGER)).stderr, "");
  await startPeer(cloud, 2, `--manager ${MANAGER} --listen 127.0.0.1:7005`);
  const { stdout } = await start(cloud, 2, `compare --manager ${MANAGER} --messages 5`).end();
  assert.match(stdout, /all 3 processes delivered the same 15 messages/);
});

cloudTest("a taken default port is named as a cause", async (cloud) => {
  const { pid } = await startPeer(cloud, 2);
  await (await startPeer(cloud, 2)).complaint(new RegExp(`Port 5680 is in use.* kill ${pid}\\n`));
  const compare = start(cloud, 0, "compare --messages 5 --peers 2");
  await compare.complaint(/can't be reached: .* stop the process that has taken that port/);
});

cloudTest("a running peer is found after its VM has got another public address", async (cloud) => {
  await Promise.all([startPeer(cloud, 1), startPeer(cloud, 2)]);
  const [old, attached, inner] = [
    cloud.all[2].address,
    "198.18.0.77",
    privateAddress(cloud.all[2]),
  ];
  const rules = `table ip elastic {
    chain before { type filter hook prerouting priority raw - 1;
      ip daddr ${old} drop; ip daddr ${attached} ip daddr set ${old};
      ip saddr ${inner} ip saddr set ${attached};
    }
  }`;
  await output([...cloud.all[0].switchPrefix, NFT, rules]);
  await poll(() => "the new address in the list", async () => {
    const { stdout } = await start(cloud, 0, "manager list --json").end();
    return stdout.includes(attached);
  });
  await assertRuns(cloud);
});

cloudTest("a restarted peer rejoins at its public address", async (cloud) => {
  const options = (name: string) => `--manager ${MANAGER} --name ${name}`;
  const near = await startPeer(cloud, 1, options("a"));
  await startPeer(cloud, 2, options("b"));
  await startPeer(cloud, 0, `--manager 127.0.0.1 --name c --advertise ${MANAGER}:5680`);
  const line = `compare --manager ${MANAGER} --messages 20 --crash 0@100ms --restart 0@1s`;
  const compare = start(cloud, 1, line);
  await near.end();
  await startPeer(cloud, 1, options("a"));
  const { code, stdout, stderr } = await compare.end();
  assert.match(stdout, /continues with process 3 \(a\)/, stderr);
  assert.equal(code, 0);
});

cloudTest("compare names a private address as a cause, and its remedy works", async (cloud) => {
  const options = `--manager ${privateAddress(cloud.all[0])} --name near`;
  const near = await startPeer(cloud, 1, options);
  await startPeer(cloud, 2);
  const compare = start(cloud, 0, "compare --messages 5 --peers 2");
  await compare.complaint(/private address.* restart near with --advertise PUBLIC_ADDRESS:5680/);
  await compare.stop();
  await near.stop();
  await startPeer(cloud, 1, `${options} --advertise 198.18.0.2:5680`);
  await assertRuns(cloud);
});

cloudTest("an unreachable peer is reported once, without a table or a hint", async (cloud) => {
  await openOnly(cloud.all[2]);
  await Promise.all([startPeer(cloud, 1), startPeer(cloud, 2)]);
  const { code, stdout, stderr } = await start(cloud, 0, "compare --messages 5 --peers 2").end();
  assert.equal((stdout + stderr).match(/can't be reached/g)?.length, 1);
  assert.match(stderr, /172.31.3.5:5680 nor at its public address 198.18.0.3.* open TCP port 5680/);
  assert.doesNotMatch(stdout, /rounds|disorder/);
  assert.equal(code, 1);
});
