/** Upgrades persistent multicast: participants on their logs, and coordinators on their store. */

import { runToEnd } from "../cli/processes.ts";
import { ReplicatedGroup } from "../coordinator/cli/replicated_group.ts";
import { NatsCluster } from "../persistent/nats_cluster.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { BOUND_MS, poll } from "../waiter.ts";
import { assertReplicatedLog } from "./delivery_checks.ts";
import { type Endpoint, MessageLoad } from "./message_load.ts";
import { rollingUpgrade, Service, startAll, type Upgrade } from "./rolling_upgrade.ts";

const IDS = ["a", "b", "c"];

export async function upgradeCoordinator(upgrade: Upgrade): Promise<void> {
  using folder = new TemporaryFolder();
  await using group = new ReplicatedGroup(["--store", `${folder}/messages.db`], 1);
  await upgradeGroup(upgrade, group);
}

export async function upgradeReplicatedCoordinators(upgrade: Upgrade): Promise<void> {
  await using cluster = await NatsCluster.start();
  await using group = new ReplicatedGroup(cluster.words("upgrade"), 3);
  await upgradeGroup(upgrade, group);
}

async function upgradeGroup(upgrade: Upgrade, group: ReplicatedGroup): Promise<void> {
  using load = new MessageLoad(IDS, (id) => startParticipant(group, id));
  const coordinators = group.addresses.map((_, i) =>
    new Service(`coordinator ${i + 1}`, async () => {
      const process = await group.startCoordinator(i);
      await untilConnected(group);
      return process;
    })
  );
  await startAll([...coordinators, ...load.services]);
  // One participant goes first, so that old and new ones meet both versions of the coordinator.
  const services = load.services.toSpliced(1, 0, ...coordinators);
  await rollingUpgrade(upgrade, services, () => load.makeProgress());
  await load.finish();
  assertReplicatedLog(load.histories);
}

function startParticipant(group: ReplicatedGroup, id: string): Endpoint {
  const process = group.startProcess(id, "--exec", "join", "--timeout", `${BOUND_MS}ms`);
  return {
    process,
    async ready() {
      await Promise.all([process.event("ok"), process.event("connected")]);
      // A participant doesn't get the messages from before its registration.
      await untilConnected(group);
    },
    request: (text) => `msend ${text}`,
    delivered: () => process.events("connected").length > 0 ? group.texts(id) : [],
    acknowledged: () => process.events("ok").filter(({ command }) => command === "msend").length,
  };
}

/** Resolves when `coordinator status` shows all participants as connected. */
async function untilConnected(group: ReplicatedGroup): Promise<void> {
  let output = "";
  await poll(() => `status with all participants connected: ${output}`, async () => {
    const words = ["coordinator", "status", "--coordinator", group.place, "--json"];
    const { events, stdout, stderr } = await runToEnd(words);
    output = stdout + stderr;
    const members = (events[0]?.members ?? []) as { connected: boolean }[];
    return members.filter(({ connected }) => connected).length === IDS.length;
  }, 200);
}
