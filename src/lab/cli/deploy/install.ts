/** `deploy install`: prepares the hosts for running the five assignments by hand. */

import { createHash } from "node:crypto";
import { join, resolve } from "node:path";
import { DEFAULT_PEER_PORT, formatAddress } from "../../../base/address.ts";
import { EXIT_FAILURE, EXIT_SUCCESS } from "../../../cli/exit_codes.ts";
import type { Terminal } from "../../../cli/terminal/terminal.ts";
import { OWN_HOST_VARIABLE } from "../../../net/own_addresses.ts";
import { newSecret } from "../../../net/secret_file.ts";
import { commandLine, shellQuote } from "../../../os/shell_quote.ts";
import { stateFolder } from "../../../os/state_folder.ts";
import {
  ASSIGNMENT_FOLDER,
  type ClaimedFolder,
  claimFolder,
  updateFiles,
} from "../../host/deploy/assignment_folder.ts";
import type { Executables } from "../inventory/executables.ts";
import { forEachRemainingHost } from "../inventory/host_failures.ts";
import type { Inventory, InventoryHost } from "../inventory/inventory_file.ts";
import { wildcardAddress } from "../inventory/inventory_group.ts";
import type { LabHosts } from "../inventory/lab_hosts.ts";

const TD_SECONDS = 60;

const LOCAL_SECRET_ERROR =
  "it has this machine's home folder, and your own secret isn't the group's: move " +
  "~/.config/mpcomm/secret aside, and run install again";

/** A command for the user to run. */
interface Step {
  readonly host: InventoryHost;
  readonly args: readonly string[];
  /** The lines to type at the command's prompt. */
  readonly input?: readonly string[];
}

/** Prepares every host that can be reached, and returns the exit code. */
export async function install(
  inventory: Inventory,
  sshConfig: string | undefined,
  executables: Executables,
  labHosts: LabHosts,
  terminal: Terminal,
): Promise<number> {
  const { hosts } = inventory;
  const failures = new Map<InventoryHost, string>();
  await labHosts.prepare(hosts, executables, {
    locate: ({ home }) => ({ file: `${home}/${ASSIGNMENT_FOLDER}/bin/mpcomm`, environment: {} }),
    failures,
  });

  const claimedFolders = new Map<InventoryHost, ClaimedFolder>();
  await forEachRemainingHost(hosts, failures, async (host) => {
    claimedFolders.set(host, await claimFolder(labHosts.getReadyHost(host).ssh));
  });
  const secret = chooseSecret(
    hosts.flatMap((host) => claimedFolders.get(host) ?? []),
    hosts.length,
  );
  await forEachRemainingHost(hosts, failures, async (host) => {
    const { ssh } = labHosts.getReadyHost(host);
    const { isLocal, ownSecret = secret } = claimedFolders.get(host)!;
    if (isLocal && ownSecret !== secret) throw new Error(LOCAL_SECRET_ERROR);
    const saved = await updateFiles(ssh, secret, generateFiles(inventory, host));
    for (const copy of saved) terminal.warn(`${host.host}: your version is saved as ${copy}`);
    const folder = `${ssh.home}/${ASSIGNMENT_FOLDER}`;
    terminal.event({ event: "installed", host: host.host, folder, saved });
    terminal.print(`${host.host}: ${folder} is ready`);
  });
  labHosts.stop.throwIfAborted();

  if (failures.size < hosts.length) {
    printSteps(inventory, terminal);
    await saveSteps(inventory, sshConfig).catch((error: Error) =>
      terminal.warn(`the steps can't be saved for assignments.sh: ${error.message}`)
    );
  }
  for (const [{ host }, reason] of failures) terminal.error(`${host}: ${reason}`);
  return failures.size === 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

/**
 * Keeps the installed secret that most hosts have; they may differ if some missed an installation.
 * A first installation keeps a secret that a majority of the hosts already share. It doesn't spread
 * another one, which may protect another group, unless that belongs to this machine as a host.
 */
function chooseSecret(folders: readonly ClaimedFolder[], hostCount: number): string {
  const installed = folders.flatMap(({ installedSecret }) => installedSecret ?? []);
  const countInstalled = (secret: string) => installed.filter((other) => other === secret).length;
  const isShared = (secret: string) =>
    folders.filter(({ ownSecret }) => ownSecret === secret).length > hostCount / 2;
  return installed.toSorted((a, b) => countInstalled(b) - countInstalled(a))[0] ??
    folders.find(({ isLocal }) => isLocal)?.ownSecret ??
    folders.flatMap(({ ownSecret }) => ownSecret ?? []).find(isShared) ??
    newSecret(null);
}

function generateFiles(
  { manager: { manager: server }, peers }: Inventory,
  { name, roles, peer }: InventoryHost,
): Record<string, string[]> {
  return {
    "address.txt": [peer.host], // For assignments.sh.
    "machines.txt": peers.map((other) => `${other.name} ${formatAddress(other.peer)}`),
    "coordinator.conf": roles.has("manager") ? [wildcardAddress(server), `${TD_SECONDS}`] : [],
    "participant.conf": roles.has("peer") ? [name, `${name}.log`, formatAddress(server)] : [],
  };
}

function listSteps({ manager, compare, peers }: Inventory): Record<string, Step[]> {
  const managerArgs = ["--manager", formatAddress(manager.manager)];
  return {
    "Ordered multicast": [
      { host: manager, args: ["manager", "--listen", wildcardAddress(manager.manager)] },
      ...peers.map((host) => {
        const isDefaultPort = host.peer.port === DEFAULT_PEER_PORT;
        const portArgs = isDefaultPort
          ? []
          : ["--listen", wildcardAddress(host.peer), "--advertise", formatAddress(host.peer)];
        return { host, args: ["peer", ...managerArgs, "--name", host.name, ...portArgs] };
      }),
      {
        host: compare,
        args: ["compare", ...managerArgs, "--peers", `${peers.length}`],
        input: ["20 none,lamport"],
      },
    ],
    Chat: peers.map((host) => ({ host, args: ["chat", host.name], input: ["hello"] })),
    "Persistent multicast": [
      { host: manager, args: ["coordinator", "coordinator.conf"] },
      ...peers.map((host) => ({
        host,
        args: ["participant", "participant.conf"],
        input: [`join ${host.peer.port}`, "msend hello"],
      })),
    ],
    "Token ring": peers.map((host) => ({
      host,
      args: ["tokenring", host.name, "--start"],
      input: ["lock", "unlock"],
    })),
    Gossip: peers.map((host, i) => {
      // The nodes form a line. One without --add would ask for its neighbors.
      const neighbor = peers[i - 1] ?? peers[1];
      const neighborArgs = neighbor === undefined ? [] : ["--neighbors", "--add", neighbor.name];
      return { host, args: ["gossip", host.name, ...neighborArgs], input: ["say hello"] };
    }),
  };
}

function printSteps(inventory: Inventory, terminal: Terminal): void {
  terminal.print("\nRun one assignment at a time, with a terminal for each command.");
  terminal.print(`In each terminal, log in to the host and type: cd ~/${ASSIGNMENT_FOLDER}`);
  terminal.print(
    "To end an assignment, press Ctrl-C in its terminals, from the last to the first.",
  );
  const hostWidth = Math.max(...inventory.hosts.map(({ host }) => host.length));
  for (const [assignment, steps] of Object.entries(listSteps(inventory))) {
    terminal.print(`\n${terminal.bold(assignment)}`);
    for (const { host: { host, peer }, args, input = [] } of steps) {
      // A VM may be unable to reach its own public address. Without env, csh would reject this.
      const command = commandLine([
        "env",
        `${OWN_HOST_VARIABLE}=${peer.host}`,
        "./mpcomm",
        ...args,
      ]);
      terminal.event({ event: "step", assignment, host, command, input });
      const hint = input.length === 0 ? "" : `  # type: ${input.join(", then ")}`;
      terminal.print(`  ${host.padEnd(hostWidth)}  ${command}${terminal.dim(hint)}`);
    }
  }
}

/**
 * Saves the steps for `examples/cloud/assignments.sh`, as shell code. The file is named after the
 * inventory's SHA-256 digest, so the script finds no steps for an inventory that has changed since.
 */
async function saveSteps(inventory: Inventory, sshConfig: string | undefined): Promise<void> {
  const state = stateFolder();
  if (state === null) throw new Error("neither HOME nor XDG_STATE_HOME is set");
  if (!(await Deno.stat(inventory.file)).isFile) return; // The script can't read a pipe again.
  const digest = createHash("sha256").update(await Deno.readFile(inventory.file)).digest("hex");
  const config = sshConfig === undefined || sshConfig === "none" ? sshConfig : resolve(sshConfig);
  const lines = Object.values(listSteps(inventory)).flat().map(({ host, args: [name, ...args] }) =>
    commandLine(["step", name!, host.host, host.name, `${host.peer.port}`, commandLine(args)])
  );
  await Deno.mkdir(join(state, "assignments"), { recursive: true });
  await Deno.writeTextFile(
    join(state, "assignments", digest),
    `install_config=${shellQuote(config ?? "")}\n${lines.join("\n")}\n`,
  );
}
