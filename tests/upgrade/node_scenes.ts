/** Upgrades a chat and a gossip network, whose nodes store nothing. */

import { Chats, inViewOf, linesOf } from "../chat/cli/chats.ts";
import { Gossips, heardBy, untilReady } from "../gossip/cli/gossips.ts";
import { poll } from "../waiter.ts";
import {
  assertExactlyOnce,
  assertTotalOrder,
  findMissing,
  type ProcessHistory,
} from "./delivery_checks.ts";
import { MessageLoad } from "./message_load.ts";
import { rollingUpgrade, startAll, type Upgrade } from "./rolling_upgrade.ts";

const NAMES = ["a", "b", "c"];

/** This chat is large even while one member restarts. */
export function upgradeLargeChat(upgrade: Upgrade): Promise<void> {
  return upgradeChat(upgrade, [..."abcdefghijklmn"]);
}

export async function upgradeChat(upgrade: Upgrade, names = NAMES): Promise<void> {
  await using chats = Chats.of(...names);
  using load = new MessageLoad(names, (name) => {
    const process = chats.startProcess(name);
    return {
      process,
      ready: () => inViewOf(process, ...names),
      request: (text) => text,
      delivered: () => linesOf(process).map(({ text }) => text),
    };
  });
  await startAll(load.services);
  await rollingUpgrade(upgrade, load.services, () => load.makeProgress());
  await load.finish();
  assertTotalOrder(load.histories);
}

/** The first node adds nobody, so the others have to find it again. */
export function upgradeGossipLine(upgrade: Upgrade): Promise<void> {
  return upgradeGossip(upgrade, (name) => {
    const previous = NAMES[NAMES.indexOf(name) - 1];
    return previous === undefined ? ["--neighbors"] : ["--neighbors", "--add", previous];
  });
}

function addingAll(name: string): string[] {
  return ["--add", NAMES.filter((other) => other !== name).join()];
}

export async function upgradeGossip(upgrade: Upgrade, optionsOf = addingAll): Promise<void> {
  await using gossips = Gossips.of(...NAMES);
  using load = new MessageLoad(NAMES, (name) => {
    const process = gossips.startProcess(name, "--metrics", "127.0.0.1:0", ...optionsOf(name));
    return {
      process,
      ready: () => untilReady(process),
      request: (text) => `say ${text}`,
      delivered: () => heardBy(process),
      acknowledged: () => process.events("ok").length,
    };
  });
  await startAll(load.services);
  await rollingUpgrade(upgrade, load.services, () => load.makeProgress());
  await load.finish();
  await untilConverged(() => load.histories);
  assertExactlyOnce(load.histories);
}

async function untilConverged(histories: () => readonly ProcessHistory[]): Promise<void> {
  await poll(
    () => `convergence: ${findMissing(histories())}`,
    () => findMissing(histories()) === null,
    100,
  );
}
