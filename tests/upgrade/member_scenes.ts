/** Upgrades groups of programs, in memory and durable. Their state is a list of messages. */

import assert from "node:assert/strict";
import { Programs } from "../cli/nodes.ts";
import type { RunningProcess } from "../cli/processes.ts";
import { freePort } from "../free_ports.ts";
import { DurableMembers } from "../member/cli/durable_members.ts";
import { crash, Members, untilView } from "../member/cli/member_processes.ts";
import { untilCompared } from "../member/cli/replica_verdicts.ts";
import { assertReplicatedLog } from "./delivery_checks.ts";
import { type Endpoint, MessageLoad } from "./message_load.ts";
import { managerService } from "./peer_scene.ts";
import { rollingUpgrade, startAll, type Upgrade } from "./rolling_upgrade.ts";

const NAMES = ["a", "b", "c"];

/** Pads each process's first message, so that durable members soon store a snapshot. */
const BALLAST = " ".repeat(800_000);

/** Lamport's order, with a machines file. */
export async function upgradeMembers(upgrade: Upgrade): Promise<void> {
  await using members = new DurableMembers(NAMES.join(""));
  using load = new MessageLoad(NAMES, (name) => new ListProgram(members.startInMemory(name)));
  await startAll(load.services);
  await rollingUpgrade(upgrade, load.services, () => load.makeProgress());
  await load.finish();
  assertReplicatedLog(load.histories);
}

/** A sequencer's order, with a manager that is upgraded between two members. */
export async function upgradeManagedMembers(upgrade: Upgrade): Promise<void> {
  await using programs = new Programs();
  const address = `127.0.0.1:${freePort()}`;
  await using members = new Members(["--manager", address, "--group", "g", "--order", "sequencer"]);
  using load = new MessageLoad(NAMES, (name) => new ListProgram(members.start(name)));
  const manager = managerService(programs, address, NAMES.map((name) => `g/${name}`));
  await startAll([manager, ...load.services]);
  await rollingUpgrade(upgrade, load.services.toSpliced(1, 0, manager), () => load.makeProgress());
  await load.finish();
  assertReplicatedLog(load.histories);
}

export async function upgradeDurableMembers(upgrade: Upgrade): Promise<void> {
  await using members = new DurableMembers(NAMES.join(""));
  using load = new MessageLoad(NAMES, (name) => new ListProgram(members.start(name)));
  await startAll(load.services);
  await Promise.all(load.services.map(({ process }) => process.event("snapshot-wanted")));
  await rollingUpgrade(upgrade, load.services, async () => {
    // Old and new members must compute the same digest for the same snapshot.
    const position = Number(load.services[0].process.events("deliver").at(-1)?.position ?? 1);
    const verdicts = await untilCompared(members.file, NAMES.length, position);
    assert.deepEqual(verdicts, NAMES.map(() => "same"));
    return await load.makeProgress();
  });
  for (const { name, process } of load.services) {
    assert.ok(process.events("restore").length > 0, `${name} has restored no snapshot`);
  }
  // Once all members are dead, the state can only come from their directories.
  await Promise.all(load.services.map(({ process }) => crash(process)));
  await startAll(load.services);
  upgrade.onStep(`all killed and restarted: ${await load.makeProgress()}`);
  await load.finish();
  assertReplicatedLog(load.histories);
}

/** A member's program, which appends each message to a list. */
class ListProgram implements Endpoint {
  readonly process: RunningProcess;
  #texts: string[] = [];
  #handledLength = 0;

  constructor(process: RunningProcess) {
    this.process = process;
  }

  async ready(): Promise<void> {
    await this.process.event("ready");
    await untilView(this.process, NAMES.join(""));
  }

  request(text: string): string {
    return JSON.stringify({ multicast: text.endsWith(" 1") ? text + BALLAST : text });
  }

  /** Handles the member's new events, and returns the state. */
  delivered(): readonly string[] {
    const lines = this.process.stdout.slice(this.#handledLength).split("\n").slice(0, -1);
    for (const line of lines) {
      this.#handledLength += line.length + 1;
      const { event, text, snapshot } = JSON.parse(line);
      if (event === "deliver") this.#texts.push(text.trimEnd());
      else if (event === "restore") this.#texts = snapshot ?? [];
      else if (event === "snapshot-wanted") this.#sendSnapshot();
    }
    return this.#texts;
  }

  #sendSnapshot(): void {
    const line = `${JSON.stringify({ snapshot: this.#texts })}\n`;
    this.process.type(line).catch(() => {}); // The member may be exiting.
  }
}
