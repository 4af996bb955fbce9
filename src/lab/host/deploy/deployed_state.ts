/** Parses the state of the deployment on a host. */

import { ROLES } from "../../protocol/messages.ts";

/** The latest run of a comparison server. */
export interface DeployedRun {
  /** The run's start time, which also names its results folder. */
  readonly id: string;
  /** The exit code; null while the run is in progress. */
  readonly exitCode: number | null;
  /**
   * Whether the results have been fetched. "leaving" means that they have been fetched and that the
   * deployment is about to be removed. The values "fetched" and "leaving" are stored on the host.
   */
  readonly fetchState: "unfetched" | "fetched" | "leaving";
  /** The command line of the comparison server. */
  readonly commandLine: string;
}

export interface DeploymentState {
  /** The running processes by role, each with its start time and address as text. */
  readonly running: ReadonlyMap<string, string>;
  /** The roles whose processes belong to the inventory. */
  readonly ownRoles: ReadonlySet<string>;
  /** For each role that other inventories use: the owners and the start time, as text. */
  readonly otherOwners: ReadonlyMap<string, string>;
  /** The secrets of the running processes, by role. */
  readonly secrets: ReadonlyMap<string, string>;
  /** The address of the peer's manager; undefined if no peer runs. */
  readonly managerAddress: string | undefined;
  readonly run: DeployedRun | null;
}

/** Parses the output of `INSPECT_SCRIPT`. */
export function parseDeploymentState(output: string): DeploymentState {
  const files = new Map<string, string>();
  for (const [, name, text] of output.matchAll(/^(.*?):(.*)$/gm)) {
    files.set(name!, (files.get(name!) ?? "") + text);
  }
  const running = new Map<string, string>();
  for (const role of ROLES.filter((role) => files.has(`run/${role}.runs`))) {
    const startedAt = files.get(`run/${role}.since`);
    const address = /"address":"(.*?)"/.exec(files.get(`run/${role}.json`) ?? "")?.[1];
    const addressNote = address === undefined ? "" : `: listening on ${address}`;
    running.set(
      role,
      `running since ${startedAt} (process ${files.get(`run/${role}.runs`)})${addressNote}`,
    );
  }
  const code = files.get("out/code");
  const readByRole = (roles: Iterable<string>, extension: string) =>
    new Map(
      [...roles].filter((role) => files.has(`run/${role}.${extension}`))
        .map((role) => [role, files.get(`run/${role}.${extension}`)!]),
    );
  return {
    running,
    secrets: readByRole(running.keys(), "secret"),
    ownRoles: new Set(readByRole(ROLES, "ours").keys()),
    otherOwners: readByRole(ROLES, "others"),
    managerAddress: running.has("peer")
      ? / --manager '*([^ ']*)/.exec(files.get("run/peer.sh") ?? "")?.[1]
      : undefined,
    run: files.has("out/id")
      ? {
        id: files.get("out/id")!,
        exitCode: code === undefined ? null : Number(code),
        fetchState: (files.get("run/fate") ?? "unfetched") as DeployedRun["fetchState"],
        commandLine: files.get("out/words")!,
      }
      : null,
  };
}
