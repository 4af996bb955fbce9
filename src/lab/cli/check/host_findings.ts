/**
 * What a host lacks for an experiment, and what is worth knowing about it, in words.
 *
 * @module
 */

import { nameList } from "../../../core/cli/quote.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { freeBytes, ownerOf, trySessions } from "../../host/check/host_survey.ts";
import type { FoundThere } from "../../host/check/network_probes.ts";
import type { ProbePort } from "../../host/check/probe_messages.ts";
import type { Deployed } from "../../host/deploy/deployed_state.ts";
import type { SshHost } from "../../host/ssh/ssh_host.ts";
import type { InventoryHost } from "../hosts/inventory_file.ts";

/** What a deployment needs: the executable with what it unpacks, and logs. */
const EXECUTABLE_BYTES = 150e6;
const LOG_BYTES = 50e6;
const BYTES_OF_MB = 1e6;
/** Clocks that differ by less count as the same. */
const SAME_CLOCK_MS: Millis = 1000;
const MS_OF_S = 1000;

/** What a host lacks. */
export async function survey(
  { roles }: InventoryHost,
  ssh: SshHost,
  isDeployed: boolean,
): Promise<string[]> {
  const wrong: string[] = [];
  try {
    const free = await freeBytes(ssh, ssh.home);
    const needed = isDeployed ? LOG_BYTES : LOG_BYTES + EXECUTABLE_BYTES;
    if (free !== null && free < needed) {
      const [has, needs] = [free, needed].map((bytes) => Math.floor(bytes / BYTES_OF_MB));
      wrong.push(`only ${has} MB are free in ${ssh.home}: an experiment needs up to ${needs} MB`);
    }
    // One for each process, and one that controls them.
    await trySessions(ssh, roles.size + 1);
  } catch (error) {
    wrong.push((error as Error).message);
  }
  return wrong;
}

/** The ports of a host that are in use, with a line for each program that has any. */
export async function inTheWay(
  hosts: readonly InventoryHost[],
  index: number,
  { taken, sameAs }: FoundThere,
  ssh: SshHost,
  running: Deployed | null | undefined,
): Promise<string[]> {
  const ports = taken.filter((port) => !isOurs(hosts[index]!, port, running));
  if (ports.length === 0) return [];
  if (sameAs !== undefined) {
    const other = hosts[sameAs]!.host;
    return [`it is the same machine as ${other}: leave one of them out, or give it another port=`];
  }
  const owners = new Map<string, Set<number>>();
  for (const port of ports) {
    const owner = await ownerOf(ssh, port).catch(() => null);
    const what = owner === null ? "" : ` by ${owner}`;
    owners.getOrInsertComputed(what, () => new Set()).add(port.port);
  }
  return Array.from(owners, ([owner, ports]) => {
    const list = nameList(Array.from(ports).toSorted((a, b) => a - b).map(String));
    return `${ports.size === 1 ? `port ${list} is` : `ports ${list} are`} already in use${owner}`;
  });
}

/** Whether a process of the deployment has that port. */
function isOurs(
  { roles, manager }: InventoryHost,
  { port }: ProbePort,
  running: Deployed | null | undefined,
): boolean {
  const role = roles.has("manager") && port === manager.port ? "manager" : "peer";
  return running?.running.has(role) ?? false;
}

/** What is worth knowing about a host that is ready. */
export function notesOn(
  host: InventoryHost,
  { taken, clockMs, clockErrorMs }: FoundThere,
  running: Deployed | null | undefined,
): string[] {
  const notes: string[] = [];
  const roles = [...running?.running.keys() ?? []];
  if (roles.length > 0) notes.push(`deployed: ${nameList(roles)}`);
  const isMute = taken.some(({ transport, answers }) => transport === "udp" && !answers);
  if (isMute) notes.push(`its peer is in use, so ${host.peer.port}/udp wasn't tried`);
  if (Math.abs(clockMs) > SAME_CLOCK_MS + clockErrorMs) {
    const way = clockMs > 0 ? "ahead of" : "behind";
    const seconds = Math.round(Math.abs(clockMs) / MS_OF_S);
    notes.push(`its clock is ${seconds} s ${way} this machine's, which changes no result`);
  }
  return notes;
}
