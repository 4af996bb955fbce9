/** Summarizes the statuses of a group's processes, and decides whom an operator may declare dead. */

import { type Address, formatAddress } from "../../base/address.ts";
import type { GroupStatus } from "../../multicast/protocol/discovery/group_status.ts";

/** A process that may be in the group. */
export interface SurveyTarget {
  readonly name: string;
  readonly address: Address;
}

interface ReportedView {
  readonly group: number;
  readonly number: number;
  readonly members: readonly (SurveyTarget & { readonly id: number })[];
}

type ReportedRosterEntry = SurveyTarget & { readonly isVoter: boolean };

/** The part of a status reply that a survey reads. */
export interface SurveyedStatus extends Omit<GroupStatus, "view"> {
  readonly name: string;
  readonly id: number;
  readonly view: ReportedView | null;
  readonly position: number | null;
  readonly roster?: readonly ReportedRosterEntry[] | undefined;
}

/** The result of querying one address. */
export type ProbeResult<Status = SurveyedStatus> =
  | RespondingProcess<Status>
  /** `unknown`: a process is running at the address, but reports no status. */
  | SurveyTarget & { readonly kind: "unknown" | "unreachable"; readonly detail: string };

/** A process that reported its status. */
export type RespondingProcess<Status = SurveyedStatus> = SurveyTarget & {
  readonly kind: "answered";
  readonly status: Status;
};

/**
 * The state of a whole group.
 *
 * - `running`: some view has responding members, and all of them have a quorum.
 * - `split`: two groups of this name are running.
 * - `blocked`: processes respond, but no view has a quorum.
 * - `unknown`: processes are running, but none reports its status.
 * - `down`: no process responds.
 */
export type GroupHealth = "running" | "split" | "blocked" | "unknown" | "down";

/** A snapshot of the statuses of a group's processes. */
export class Survey<Status extends SurveyedStatus> {
  readonly #listedTargets: readonly SurveyTarget[];

  /** One result per process: the targets in order, then the members discovered through views. */
  readonly probeResults: readonly ProbeResult<Status>[];

  /**
   * Yields the targets to query in parallel: first the given ones, and then any members of their
   * views or roster that haven't responded yet. Returns all results.
   *
   * @param isFromFile Whether the targets come from a members file. The file and the member may
   * spell an address differently, so targets with the same name then count as one process, unless
   * two different processes respond.
   */
  static *collect<Status extends SurveyedStatus>(
    targets: readonly SurveyTarget[],
    isFromFile: boolean,
  ): Generator<SurveyTarget[], ProbeResult<Status>[], ProbeResult<Status>[]> {
    const probeResults: ProbeResult<Status>[] = [];
    const queriedKeys = new Set<string>();
    const markIfUnqueried = ({ name, address }: SurveyTarget): boolean => {
      const key = `${name} ${formatAddress(address)}`;
      if (queriedKeys.has(key)) return false;
      queriedKeys.add(key);
      return true;
    };
    let nextTargets = targets.filter(markIfUnqueried);
    while (nextTargets.length > 0) {
      for (const result of yield nextTargets) addProbeResult(probeResults, result, isFromFile);
      nextTargets = new Survey(probeResults).#unqueriedMembers.filter(markIfUnqueried);
    }
    return probeResults;
  }

  /** @param listedTargets The entries of the members file or of the manager's list. */
  constructor(
    probeResults: readonly ProbeResult<Status>[],
    listedTargets: readonly SurveyTarget[] = [],
  ) {
    this.#listedTargets = listedTargets;
    this.probeResults = probeResults;
  }

  get responders(): RespondingProcess<Status>[] {
    return this.probeResults.filter((result) => result.kind === "answered");
  }

  /** Whether the group runs with `--data`. */
  get isDurable(): boolean {
    return this.responders.some(({ status }) => status.roster !== undefined);
  }

  /** A durable group's roster, from the most advanced responder; empty if none has one. */
  get roster(): readonly ReportedRosterEntry[] {
    const statuses = this.responders.map(({ status }) => status)
      .filter(({ roster }) => roster !== undefined && roster.length > 0)
      .sort((a, b) =>
        (b.view?.number ?? -1) - (a.view?.number ?? -1) || (b.position ?? 0) - (a.position ?? 0)
      );
    return statuses[0]?.roster ?? [];
  }

  /** The latest view of each group of this name, running ones first. */
  get views(): ReportedView[] {
    const runningViews = findLatestViews(this.#runningMembers);
    const blockedViews = findLatestViews(this.responders)
      .filter(({ group }) => !runningViews.some((view) => view.group === group));
    return [...runningViews, ...blockedViews];
  }

  get health(): GroupHealth {
    const runningViews = findLatestViews(this.#runningMembers);
    if (runningViews.length > 0) return runningViews.length > 1 ? "split" : "running";
    if (this.responders.length > 0) return "blocked";
    return this.probeResults.some(({ kind }) => kind === "unknown") ? "unknown" : "down";
  }

  /**
   * The names of the unreachable processes that the group is waiting for. Reports from members take
   * precedence over reports from joiners, because a joiner that reuses a removed member's name
   * keeps reporting that name as missing until the next view.
   */
  get missingNames(): string[] {
    const members = this.responders.filter(({ status }) => status.view !== null);
    const names = (members.length > 0 ? members : this.responders)
      .flatMap(({ status }) => status.reason === "admission" ? [] : status.waitingFor);
    return [...new Set(names)].sort();
  }

  /** The processes that are trying to join, as reported by themselves or by members. */
  get joiners(): string[] {
    const names = this.responders.flatMap(({ status }) =>
      status.state === "joining" ? [status.name] : status.view === null ? [] : status.joiners
    );
    return [...new Set(names)].sort();
  }

  /** Returns why the named process must not be declared dead, or null if it may be. */
  findRemovalObjection(name: string): string | null {
    const sameNameResults = this.probeResults.filter((result) => result.name === name);
    for (const result of sameNameResults) {
      const addressText = formatAddress(result.address);
      if (result.kind === "unknown") {
        return `A process answers at ${addressText}, the address of ${name}: ${result.detail}`;
      }
      // A member may itself be waiting for an earlier process with the same name.
      const isRunning = result.kind === "answered" && !this.#isReplacement(result) &&
        !result.status.waitingFor.includes(name);
      if (isRunning) {
        return `${name} is running at ${addressText}: stop it instead`;
      }
    }
    if (sameNameResults.length === 0 && !this.missingNames.includes(name)) {
      return `The group has no member called ${name}`;
    }
    const runningMembers = this.#runningMembers;
    const objector = this.findRespondersWithSilentMember(name).find((member) =>
      runningMembers.includes(member)
    );
    return objector === undefined ? null : `${name} is still reachable from ${objector.name}`;
  }

  /** Returns the ID of the running process with this name, which a removal has to spare. */
  findReplacementId(name: string): number | undefined {
    return this.responders.find(({ status }) => status.name === name)?.status.id;
  }

  /** Returns the responders whose view contains a member that has this name and didn't respond. */
  findRespondersWithSilentMember(name: string): RespondingProcess<Status>[] {
    const responderIds = new Set(this.responders.map(({ status }) => status.id));
    return this.responders.filter(({ status }) =>
      status.view?.members.some((member) => member.name === name && !responderIds.has(member.id))
    );
  }

  /** Returns whether the process is a joiner that reuses the name of a suspected process. */
  #isReplacement({ name, status: { state, id, reason } }: RespondingProcess<Status>): boolean {
    const isInView = this.responders.some(({ status }) =>
      status.view?.members.some((member) => member.id === id)
    );
    if (state !== "joining" || isInView) return false;
    // A predecessor with the same address has no probe result of its own.
    const count = (targets: readonly SurveyTarget[]) =>
      targets.filter((target) => target.name === name).length;
    if (count(this.#listedTargets) > count(this.responders)) return true;
    return reason === "name-conflict" || this.findRespondersWithSilentMember(name).length > 0 ||
      this.probeResults.some((other) => other.name === name && other.kind === "unreachable") ||
      this.responders.some(({ status }) =>
        status.reason === "outdated" && status.waitingFor.includes(name)
      );
  }

  /**
   * The members of views in which no process reports a lost quorum. All members of a view are
   * considered, because each one monitors only a few others and may not have noticed the loss.
   */
  get #runningMembers(): RespondingProcess<Status>[] {
    const isBlocked = ({ group, number }: ReportedView) =>
      this.responders.some(({ status: { view, waitingFor } }) =>
        view?.group === group && view.number === number && waitingFor.length > 0
      );
    return this.responders.filter(({ status: { view } }) => view !== null && !isBlocked(view));
  }

  get #unqueriedMembers(): SurveyTarget[] {
    const responderIds = new Set(this.responders.map(({ status }) => status.id));
    const viewMembers = this.views.flatMap(({ members }) => members)
      .filter(({ id }) => !responderIds.has(id));
    const rosterMembers = this.roster
      .filter(({ name }) => !this.responders.some((responder) => responder.name === name));
    return [...viewMembers, ...rosterMembers].map(({ name, address }) => ({ name, address }));
  }
}

/** Adds a probe result, unless it describes an already listed process under another address. */
function addProbeResult(results: ProbeResult[], result: ProbeResult, isFromFile: boolean): void {
  const sameNameResults = results.filter(({ name }) => name === result.name);
  const resultWithoutStatus = isFromFile
    ? sameNameResults.find(({ kind }) => kind !== "answered")
    : undefined;
  if (result.kind !== "answered") {
    if (resultWithoutStatus === undefined) results.push(result);
    return;
  }
  const { id } = result.status;
  if (sameNameResults.some((other) => other.kind === "answered" && other.status.id === id)) return;
  if (resultWithoutStatus?.kind === "unreachable") {
    results[results.indexOf(resultWithoutStatus)] = result;
  } else results.push(result);
}

/**
 * Returns the latest view of each group that these processes are in. Views without a common member
 * count as two groups even if they have the same group number, which happens after a live member
 * was removed. A durable group has a single sequence of views, whichever processes are in them.
 */
function findLatestViews(processes: readonly RespondingProcess[]): ReportedView[] {
  const views = processes.flatMap(({ status }) => status.view ?? [])
    .sort((a, b) => b.number - a.number);
  const isDurable = processes.some(({ status }) => status.roster !== undefined);
  const latest: ReportedView[] = [];
  for (const view of views) {
    const isSuperseded = latest.some((later) =>
      isDurable ? later.group === view.group : isContinuation(later, view)
    );
    if (!isSuperseded) latest.push(view);
  }
  return latest;
}

function isContinuation(later: ReportedView, earlier: ReportedView): boolean {
  return later.group === earlier.group &&
    later.members.some(({ id }) => earlier.members.some((member) => member.id === id));
}
