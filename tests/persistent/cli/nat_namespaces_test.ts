/** A laptop behind a real NAT router, and a coordinator outside. */

import assert from "node:assert/strict";
import { NamedMachines } from "../../cli/named_machines.ts";
import { type Machine, whyNoNamespaces } from "../../cli/network_namespaces.ts";
import type { RunningProcess } from "../../cli/processes.ts";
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

async function join(network: NamedMachines, machine: Machine, id: string): Promise<RunningProcess> {
  const coordinator = `${network.all[0]!.address}:5000`;
  const options = ["--id", id, "--log", `${network.folder}/${id}.log`, "--json"];
  const participant = network.start(
    machine,
    "participant",
    ...options,
    "--coordinator",
    coordinator,
  );
  await runCommands(participant, "join");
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
