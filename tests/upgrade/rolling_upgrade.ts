/**
 * The procedure of `docs/upgrading.md`: install the new executable, and restart one process at a
 * time.
 */

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { runCommand } from "../../scripts/command.ts";
import type { RunningProcess } from "../cli/processes.ts";

export type Version = "old" | "new";

/** What a scene needs to upgrade its processes. */
export interface Upgrade {
  /** The old executable comes from `buildCommit`, and unpacks itself into its own folder. */
  readonly executables: Readonly<Record<Version, string>>;
  readonly onStep: (description: string) => void;
}

/** Makes all test helpers start this version from now on. Running processes keep theirs. */
export function install({ executables }: Upgrade, version: Version): void {
  Deno.env.set("MPCOMM", executables[version]);
  // The changelog's step for a group without a secret.
  if ((Deno.env.get("MPCOMM_SECRET_FILE") || "none") !== "none") return;
  Deno.env.set("MPCOMM_SECRET_FILE", version === "new" ? "none" : "");
}

/** Successive processes with the same address and data, like those of a systemd unit. */
export class Service {
  readonly name: string;
  readonly #start: () => Promise<RunningProcess>;
  #process!: RunningProcess;

  /** @param start Starts a process, and resolves when the next service may be restarted. */
  constructor(name: string, start: () => Promise<RunningProcess>) {
    this.name = name;
    this.#start = start;
  }

  get process(): RunningProcess {
    return this.#process;
  }

  async start(): Promise<void> {
    this.#process = await this.#start();
  }

  /** Sends SIGTERM, and expects an exit code that the systemd units count as a success. */
  async stop(): Promise<void> {
    const { code, stderr } = await this.#process.stop();
    assert.ok(code === 0 || code === 143, `${this.name} exited with ${code}: ${stderr}`);
  }
}

export async function startAll(services: readonly Service[]): Promise<void> {
  await Promise.all(services.map((service) => service.start()));
}

/**
 * Upgrades services that run the old version, in the given order.
 *
 * @param makeProgress Resolves when all services have done new work together, and describes it.
 * @throws {AssertionError} if a process has exited, or doesn't run the expected version.
 */
export async function rollingUpgrade(
  upgrade: Upgrade,
  services: readonly Service[],
  makeProgress: (isLastStep: boolean) => Promise<string>,
): Promise<void> {
  async function checkStep(upgradedCount: number): Promise<void> {
    const progress = await makeProgress(upgradedCount === services.length);
    const versions = await Promise.all(services.map((service) => versionOf(upgrade, service)));
    const expected = services.map((_, i) => i < upgradedCount ? "new" : "old");
    assert.deepEqual(versions, expected, `the processes run ${versions}, not ${expected}`);
    const processes = services.map(({ name }, i) => `${name} ${versions[i]}`);
    upgrade.onStep(`${processes.join(", ")}: ${progress}`);
  }

  await checkStep(0);
  install(upgrade, "new");
  for (const [i, service] of services.entries()) {
    await service.stop();
    await service.start();
    await checkStep(i + 1);
  }
}

/** Asks the operating system which version a service runs. */
async function versionOf({ executables }: Upgrade, { name, process }: Service): Promise<Version> {
  const { success, stdout } = await runCommand("ps", ["-ww", "-o", "args=", `${process.pid}`]);
  assert.ok(success && !process.hasEnded, `${name} has exited: ${process.stderr}`);
  return stdout.startsWith(Deno.realPathSync(dirname(executables.old))) ? "old" : "new";
}
