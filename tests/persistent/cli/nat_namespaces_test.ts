/** Participants behind real NAT: a laptop's router, and a cloud's gateway. */

import assert from "node:assert/strict";
import { NamedMachines } from "../../cli/named_machines.ts";
import { type Machine, whyNoNamespaces } from "../../cli/network_namespaces.ts";
import type { RunningProcess } from "../../cli/processes.ts";
import { moveBehindNat, openOnly, privateAddress } from "../../cloud/vpc.ts";
import { ioTest } from "../../permissions.ts";
import { got, runCommands } from "./persistent_group.ts";

const NO_NFT = await whyNoNamespaces() ??
  await new Deno.Command("sh", { args: ["-c", "command -v nft"] })
    .output().then(({ success }) => success ? null : "it needs nft");

/** The private network, which is in the range of RFC 2544 too. */
const GATEWAY = "198.19.0.1";
const LAPTOP = "198.19.0.2";

/** What the router does with packets from outside that belong to no connection. */
type Verdict = "drop" | "reject with tcp reset";

/**
 * Moves the laptop to a private network behind the router. The cloud's route to that network leads to the
 * router, so that its packets meet the verdict.
 */
async function putBehindNat(network: NamedMachines, verdict: Verdict): Promise<void> {
  const [cloud, router, laptop] = network.all;
  const shell = (machine: Machine, ...lines: string[]) =>
    network.execute(machine, "sh", "-ec", lines.join("\n"));
  await shell(
    router!,
    `ip link add lan type veth peer name wlan netns ${laptop!.prefix.at(-1)}`,
    `ip address add ${GATEWAY}/24 dev lan`,
    "ip link set lan up",
    "echo 1 > /proc/sys/net/ipv4/ip_forward",
  );
  await shell(
    laptop!,
    "ip link set eth0 down",
    `ip address add ${LAPTOP}/24 dev wlan`,
    "ip link set wlan up",
    `ip route add default via ${GATEWAY}`,
  );
  await shell(cloud!, `ip route add default via ${router!.address}`);
  const nat = "type nat hook postrouting priority 100; oifname eth0 masquerade;";
  const filter = "type filter hook forward priority 0; " +
    `iifname eth0 meta l4proto tcp ct state new ${verdict};`;
  await network.execute(
    router!,
    "nft",
    `table ip t { chain n { ${nat} }; chain f { ${filter} }; }`,
  );
}

async function join(
  network: NamedMachines,
  machine: Machine,
  id: string,
  command = "join",
): Promise<RunningProcess> {
  const coordinator = `${network.all[0]!.address}:5000`;
  const options = ["--id", id, "--log", `${network.folder}/${id}.log`, "--json"];
  const participant = network.start(
    machine,
    "participant",
    ...options,
    "--coordinator",
    coordinator,
  );
  await runCommands(participant, command);
  return participant;
}

for (const verdict of ["drop", "reject with tcp reset"] as const) {
  const name = `a laptop joins from behind NAT (${verdict}), and goes on when an address changes`;
  ioTest(NO_NFT === null ? name : `${name} (skipped: ${NO_NFT})`, {
    ignore: NO_NFT !== null,
  }, async () => {
    await using network = await NamedMachines.create(3);
    const [cloud, router, laptop] = network.all;
    await putBehindNat(network, verdict);
    const options = ["--listen", "0.0.0.0:5000", "--td", "0.2", "--store", ":memory:", "--json"];
    await network.start(cloud!, "coordinator", ...options).event("listening");
    const [ada, ben] = await Promise.all([
      join(network, cloud!, "ada"),
      join(network, laptop!, "ben"),
    ]);
    assert.equal(ben.events("connected").length, 1);
    await runCommands(ada, "msend before");
    await got(ben, "before");

    if (verdict === "drop") {
      // The kernel forgets the masqueraded connections of an address that is removed.
      await network.readdress(router!, "198.18.0.100");
    } else {
      await network.execute(laptop!, "ip", "address", "delete", `${LAPTOP}/24`, "dev", "wlan");
      await network.execute(laptop!, "ip", "address", "add", "198.19.0.3/24", "dev", "wlan");
      await network.execute(laptop!, "ip", "route", "add", "default", "via", GATEWAY);
    }
    await runCommands(ada, "msend meanwhile");
    await got(ben, "meanwhile");
    assert.deepEqual(ben.events("message").map(({ text }) => text), ["before", "meanwhile"]);
    assert.equal(ben.events("connected").length, 2);
    const warnings = ben.events("warning").map(({ reason }) => reason).join("\n");
    assert.match(warnings, RegExp(`^the coordinator can't connect to ${LAPTOP}:\\d+, [^\n]*$`));
  });
}

const name = "a VM receives at its private address, else at its public one, else outbound";
ioTest(NO_NFT === null ? name : `${name} (skipped: ${NO_NFT})`, {
  ignore: NO_NFT !== null,
}, async () => {
  await using network = await NamedMachines.create(3);
  const [server, near, far] = network.all;
  await moveBehindNat(network.all, [server, near]);
  await openOnly(far, "5680/tcp");
  const options = ["--listen", "0.0.0.0:5000", "--td", "60", "--store", ":memory:", "--json"];
  await network.start(server, "coordinator", ...options).event("listening");
  const [ada, ben, cy] = await Promise.all([
    join(network, near, "ada", "register 5680"),
    join(network, far, "ben", "register 5680"),
    join(network, far, "cy", "register 6001"),
  ]);
  await Promise.all([ben, cy].map((member) => runCommands(member, "disconnect")));
  await runCommands(ada, "msend missed");
  await Promise.all([runCommands(ben, "reconnect 5680"), runCommands(cy, "reconnect 6001")]);
  await Promise.all([ada, ben, cy].map((member) => got(member, "missed")));

  const { coordinator } = await runCommands(ada, "status");
  const { members } = coordinator as { members: { address: string; outbound?: boolean }[] };
  assert.deepEqual(
    members.map(({ address, outbound }) => outbound ? "outbound" : address),
    [`${privateAddress(near)}:5680`, `${far.address}:5680`, "outbound"],
  );
  assert.equal(ben.events("listening")[0].address, `${privateAddress(far)}:5680`);
  assert.deepEqual([ada, ben, cy].map((member) => member.events("warning").length), [0, 0, 1]);
});
