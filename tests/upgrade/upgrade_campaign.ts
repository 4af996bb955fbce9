/**
 * Builds the last release, and upgrades each protocol from it to the working tree, one process at a
 * time under load.
 *
 * Run it with `deno task campaigns upgrade`. It needs the git history and `nats-server`.
 */

import process from "node:process";
import { buildCommit, LAST_RELEASE, resolveCommit } from "../../bench/against/build.ts";
import { Workspace } from "../../bench/against/workspace.ts";
import { readOptions, runScript, UsageError } from "../../scripts/command_line.ts";
import { IS_FROM_SOURCE, mpcommWords } from "../cli/mpcomm.ts";
import { runToEnd } from "../cli/processes.ts";
import { NATS_SERVER } from "../persistent/nats_cluster.ts";
import { useTemporaryStateHome } from "../state_home.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { upgradeDurableMembers, upgradeManagedMembers, upgradeMembers } from "./member_scenes.ts";
import { upgradeChat, upgradeGossip, upgradeGossipLine, upgradeLargeChat } from "./node_scenes.ts";
import { upgradePeers } from "./peer_scene.ts";
import { upgradeCoordinator, upgradeReplicatedCoordinators } from "./persistent_scenes.ts";
import { upgradeRing } from "./ring_scene.ts";
import { install, type Upgrade } from "./rolling_upgrade.ts";

/** A scene starts its processes with the old executable, and throws if the upgrade fails. */
type Scene = (upgrade: Upgrade) => Promise<void>;

const SCENES: Readonly<Record<string, Scene>> = {
  "members": upgradeMembers,
  "members with a manager and a secret": withSecret(upgradeManagedMembers),
  "durable members with a secret": withSecret(upgradeDurableMembers),
  "peers": upgradePeers,
  "chat": upgradeChat,
  "a chat of 14": upgradeLargeChat,
  "a coordinator on SQLite with a secret": withSecret(upgradeCoordinator),
  "coordinators on NATS": upgradeReplicatedCoordinators,
  "token ring": upgradeRing,
  "gossip": upgradeGossip,
  "a line of gossip neighbors": upgradeGossipLine,
};

/** Makes a scene's group a closed one, with a secret from the old executable. */
function withSecret(scene: Scene): Scene {
  return async (upgrade) => {
    using folder = new TemporaryFolder();
    const file = `${folder}/group.key`;
    Deno.writeTextFileSync(file, (await runToEnd(["secret"])).stdout, { mode: 0o600 });
    Deno.env.set("MPCOMM_SECRET_FILE", file);
    try {
      await scene(upgrade);
    } finally {
      Deno.env.delete("MPCOMM_SECRET_FILE");
    }
  };
}

function say(line: string): void {
  const seconds = (performance.now() / 1000).toFixed(1).padStart(6);
  process.stdout.write(`${seconds} s: ${line}\n`);
}

async function buildExecutables(): Promise<Upgrade["executables"]> {
  using workspace = new Workspace();
  const commit = await resolveCommit(workspace, LAST_RELEASE);
  if (IS_FROM_SOURCE) throw new UsageError("this needs an executable: unset MPCOMM");
  if (NATS_SERVER === null) throw new Error("this needs nats-server: apt-get install nats-server");
  say(`building ${commit} and the working tree`);
  const { executable } = await buildCommit(workspace, commit);
  return { old: executable, new: mpcommWords()[0] };
}

async function main(): Promise<number> {
  readOptions(Deno.args, {});
  const upgrade: Upgrade = {
    executables: await buildExecutables(),
    onStep: (description) => say(`  ${description}`),
  };
  useTemporaryStateHome();
  const failed: string[] = [];
  for (const [name, scene] of Object.entries(SCENES)) {
    say(name);
    install(upgrade, "old");
    try {
      await scene(upgrade);
    } catch (error) {
      say(`  FAILED: ${Deno.inspect(error)}`);
      failed.push(name);
    }
  }
  if (failed.length > 0) throw new Error(`failed: ${failed.join(", ")}`);
  say("every upgrade passed: nothing acknowledged was lost, repeated or reordered");
  return 0;
}

// A failed scene may leave waits behind, which would keep the process alive.
if (import.meta.main) Deno.exit(await runScript("upgrade", main));
