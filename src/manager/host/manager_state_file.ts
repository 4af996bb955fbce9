/**
 * The file in which a manager stores its groups and its chat, so that a restarted manager doesn't let a
 * second group of the same name start. The file is replaced atomically, and only when its contents
 * change.
 */

import { dirname, join } from "node:path";
import { type Address, isLoopback, isUnspecified } from "../../base/address.ts";
import { array, type Check, nullable, oneOf, record, text } from "../../codec/validation.ts";
import { externalHosts } from "../../net/own_addresses.ts";
import { statOrNull } from "../../os/best_effort.ts";
import { replaceDurably } from "../../os/durable_file.ts";
import { describeFileError } from "../../os/files.ts";
import { withNewFolder } from "../../os/new_paths.ts";
import { ownBootId } from "../../os/process_identity.ts";
import { STATE_FOLDER_REMEDY, stateFolder } from "../../os/state_folder.ts";
import {
  isSameProcess,
  MAX_VIEWS,
  type RecordedProcess,
  type StoredGroup,
} from "../protocol/group_record.ts";
import { lostMember, MAX_MEMBERS, processName, reportedView } from "../wire/manager_messages.ts";
import type { GroupStore } from "./manager_server.ts";

const FORMAT = "mpcomm manager 1";

const MAX_FILE_BYTES = 256 * 1024 * 1024;

/**
 * An upper bound on the number of processes in a group's record: lease holders, members of its
 * views, and lost processes.
 */
const MAX_PROCESSES = 10 * MAX_MEMBERS;

/** A problem with the state file. The one-line message names the file. */
export class StateFileError extends Error {
  override name = "StateFileError";
}

export interface StateFileContents {
  readonly format: typeof FORMAT;
  /** The machine's boot ID when the file was written; null if unknown. */
  readonly boot: string | null;
  readonly groups: readonly StoredGroup[];
}

const checkContents: Check<StateFileContents> = record<StateFileContents>({
  format: oneOf([FORMAT]),
  boot: nullable(text(1, 128)),
  groups: array(
    record<StoredGroup>({
      name: processName,
      processes: array(lostMember, MAX_PROCESSES),
      views: array(reportedView, MAX_VIEWS),
      departed: array(lostMember, MAX_PROCESSES),
    }),
    MAX_MEMBERS,
  ),
});

export interface StateFileOptions {
  /** Null if there is no folder for the default file. */
  readonly path: string | null;
  /**
   * Whether the user named the file with `--state`. If so, it is written at start-up, and a failure
   * of that write is fatal. The default file isn't written until a group or a chat exists.
   */
  readonly isExplicit: boolean;
  /** Whether to discard the file's existing contents (`--fresh`). */
  readonly isFresh: boolean;
  /** Called when writes start to fail, and when they succeed again. */
  readonly onWarning: (reason: string) => void;
}

export class ManagerStateFile implements GroupStore {
  readonly #options: StateFileOptions;
  #path: string | null;
  /** The groups that are on disk, as JSON. */
  #savedJson = "[]";
  #isFailing = false;

  constructor(options: StateFileOptions) {
    this.#options = options;
    this.#path = options.path;
  }

  /**
   * @throws {StateFileError} if the file is damaged, can't be read or discarded, or was named
   * explicitly and can't be written.
   */
  load(): readonly StoredGroup[] {
    const { isExplicit, isFresh } = this.#options;
    if (this.#path === null) return [];
    const exists = isFile(this.#path);
    // Resolve symbolic links, because the atomic rename would replace the link itself.
    if (exists) this.#path = Deno.realPathSync(this.#path);
    const groups = exists && !isFresh ? dropProcessesAfterReboot(readStateFile(this.#path)) : [];
    if (isExplicit || (exists && isFresh)) this.#write(groups);
    this.#savedJson = JSON.stringify(groups);
    return groups;
  }

  save(groups: readonly StoredGroup[]): boolean {
    const { isExplicit, onWarning } = this.#options;
    const remedy = isExplicit ? "Fix that, or choose another --state" : STATE_FOLDER_REMEDY;
    const json = JSON.stringify(groups);
    try {
      if (json !== this.#savedJson) this.#write(groups);
    } catch (error) {
      if (!this.#isFailing) {
        onWarning(
          `${(error as Error).message}; this manager admits no new member to a chat or a group. ` +
            remedy,
        );
      }
      this.#isFailing = true;
      return false;
    }
    if (this.#isFailing && json !== this.#savedJson) onWarning(`${this.#path} is up to date again`);
    this.#isFailing = false;
    this.#savedJson = json;
    return true;
  }

  #write(groups: readonly StoredGroup[]): void {
    const path = this.#path;
    if (path === null) throw new StateFileError("HOME isn't set, so the groups can't be stored");
    const contents: StateFileContents = { format: FORMAT, boot: ownBootId(), groups };
    try {
      withNewFolder(dirname(path), () => replaceDurably(path, `${JSON.stringify(contents)}\n`));
    } catch (error) {
      throw new StateFileError(`Cannot write ${path}: ${describeFileError(error)}`, {
        cause: error,
      });
    }
  }
}

/**
 * Parses and validates a state file.
 *
 * @throws {SyntaxError | TypeError} if it is damaged or has another format.
 */
export function parseStateFile(bytes: Uint8Array): StateFileContents {
  const json = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  return checkContents(JSON.parse(json), "contents");
}

/**
 * Returns the default file for a manager at this IP address, or null if there is no state folder.
 *
 * Managers in different network namespaces may share an address and a home folder, so the name also
 * includes the interface's MAC address, or else the namespace's number.
 */
export function defaultStatePath({ host, port }: Address): string | null {
  const folder = stateFolder();
  if (folder === null) return null;
  const networkId = findMacAddress(host) ?? networkNamespace();
  const name = `${host}-${port}-${networkId}`.replaceAll(/[^\w.-]/g, "_");
  return join(folder, "manager", `${name}.json`);
}

function findMacAddress(host: string): string | null {
  const interfaceAddress = isUnspecified(host) ? externalHosts()[0] : host;
  try {
    const mac = Deno.networkInterfaces().find(({ address }) => address === interfaceAddress)?.mac ??
      "";
    return /[1-9a-f]/i.test(mac) ? mac.replaceAll(":", "") : null;
  } catch {
    return null; // Some phones can't list their interfaces.
  }
}

function networkNamespace(): string {
  try {
    return Deno.readLinkSync("/proc/self/ns/net").replaceAll(/\W/g, "");
  } catch {
    return "net"; // Only Linux has network namespaces.
  }
}

/**
 * Returns whether a regular file exists at the path. Returns false if the path can't be accessed; a
 * later write reports the reason.
 *
 * @throws {StateFileError} if the path is something other than a regular file.
 */
function isFile(path: string): boolean {
  const info = statOrNull(path);
  if (info === null) return false;
  if (!info.isFile) throw new StateFileError(`${path}: not a regular file`);
  return true;
}

function readStateFile(path: string): StateFileContents {
  let bytes: Uint8Array;
  try {
    bytes = Deno.statSync(path).size > MAX_FILE_BYTES ? new Uint8Array() : Deno.readFileSync(path);
  } catch (error) {
    throw new StateFileError(`${path}: ${describeFileError(error)}`, { cause: error });
  }
  try {
    return parseStateFile(bytes);
  } catch (error) {
    throw new StateFileError(
      `${path}: damaged, or not a state file of this version of the manager; --fresh overwrites ` +
        "it, which is safe once every group and chat has stopped or can reach the manager",
      { cause: error },
    );
  }
}

/**
 * After a reboot, drops the processes that had bound a loopback address, since they can't be alive.
 */
function dropProcessesAfterReboot({ boot, groups }: StateFileContents): readonly StoredGroup[] {
  const currentBootId = ownBootId();
  if (boot === null || currentBootId === null || boot === currentBootId) return groups;
  return groups.map((group) => {
    const processes = group.processes
      .filter(({ udp, isAddressForwarded }) => !isLoopback(udp.host) || isAddressForwarded);
    const mayBeAlive = (member: RecordedProcess) =>
      processes.some((process) => isSameProcess(process, member));
    const views = group.views
      .map((view) => ({ ...view, members: view.members.filter(mayBeAlive) }));
    return { ...group, processes, views };
  });
}
