/** Queries all processes of a group for their status, and summarizes the replies. */

import { type Address, formatAddress } from "../../base/address.ts";
import type { MemberResult } from "../../multicast/host/member_client.ts";
import type { ReportedView, StatusReply } from "../../multicast/wire/member_requests.ts";

export type { ReportedView, StatusReply };

/** A process that may be in the group. */
export interface SurveyTarget {
  readonly name: string;
  readonly address: Address;
}

/** The result of querying one address. */
export type ProbeResult =
  | RespondingProcess
  /** `unknown`: a process is running at the address, but reports no status. */
  | SurveyTarget & { readonly kind: "unknown" | "unreachable"; readonly detail: string };

/** A process that reported its status. */
export type RespondingProcess = SurveyTarget & {
  readonly kind: "answered";
  readonly status: StatusReply;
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

export interface SurveyOptions {
  /** The group's name; undefined accepts any. */
  readonly groupName: string | undefined;
  /**
   * Whether the targets come from a members file. The file and the member may spell an address
   * differently, so each name then counts as one process unless two respond.
   */
  readonly isFromFile: boolean;
  /** Sends `status` to an address. */
  readonly requestStatus: (address: Address) => Promise<MemberResult>;
}

/** A snapshot of the statuses of a group's processes. */
export class GroupSurvey {
  /** One per process: the targets in order, then the members discovered through views. */
  readonly findings: readonly ProbeResult[];

  /**
   * Queries the targets in parallel, then any members of their views that haven't responded yet.
   */
  static async take(
    targets: readonly SurveyTarget[],
    options: SurveyOptions,
  ): Promise<GroupSurvey> {
    const findings: ProbeResult[] = [];
    const queriedKeys = new Set<string>();
    const isNew = ({ name, address }: SurveyTarget): boolean => {
      const key = `${name} ${formatAddress(address)}`;
      if (queriedKeys.has(key)) return false;
      queriedKeys.add(key);
      return true;
    };
    let nextTargets = targets.filter(isNew);
    while (nextTargets.length > 0) {
      for (
        const finding of await Promise.all(nextTargets.map((target) => probe(target, options)))
      ) {
        addFinding(findings, finding, options.isFromFile);
      }
      nextTargets = new GroupSurvey(findings).#unqueriedMembers.filter(isNew);
    }
    return new GroupSurvey(findings);
  }

  constructor(findings: readonly ProbeResult[]) {
    this.findings = findings;
  }

  /** Repeats the survey for the processes that responded. */
  async repeat(options: SurveyOptions): Promise<GroupSurvey> {
    const probes = this.responders.map(({ name, address }) => probe({ name, address }, options));
    return new GroupSurvey(await Promise.all(probes));
  }

  get responders(): RespondingProcess[] {
    return this.findings.filter((finding) => finding.kind === "answered");
  }

  /** The latest view of each group of this name, running ones first. */
  get views(): ReportedView[] {
    const running = findLatestViews(this.#runningMembers);
    const blockedViews = findLatestViews(this.responders)
      .filter(({ group }) => !running.some((view) => view.group === group));
    return [...running, ...blockedViews];
  }

  get health(): GroupHealth {
    const running = findLatestViews(this.#runningMembers);
    if (running.length > 0) return running.length > 1 ? "split" : "running";
    if (this.responders.length > 0) return "blocked";
    return this.findings.some(({ kind }) => kind === "unknown") ? "unknown" : "down";
  }

  /**
   * The unreachable processes that the group is waiting for. Members' reports take precedence over
   * joiners', because a joiner keeps waiting for a removed member of its own name until the view
   * changes.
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
    const sameNameFindings = this.findings.filter((finding) => finding.name === name);
    for (const finding of sameNameFindings) {
      const addressText = formatAddress(finding.address);
      if (finding.kind === "unknown") {
        return `A process answers at ${addressText}, the address of ${name}: ${finding.detail}`;
      }
      // A member may itself wait for an earlier process of its name.
      const isRunning = finding.kind === "answered" && !this.#isReplacement(finding) &&
        !finding.status.waitingFor.includes(name);
      if (isRunning) {
        return `${name} is running at ${addressText}: stop it instead`;
      }
    }
    if (sameNameFindings.length === 0 && !this.missingNames.includes(name)) {
      return `The group has no member called ${name}`;
    }
    const running = this.#runningMembers;
    const witness = this.findRespondersMissing(name).find((member) => running.includes(member));
    return witness === undefined ? null : `${name} is still reachable from ${witness.name}`;
  }

  /** Returns the processes whose view has a member of this name that didn't respond. */
  findRespondersMissing(name: string): RespondingProcess[] {
    const ids = new Set(this.responders.map(({ status }) => status.id));
    return this.responders.filter(({ status }) =>
      status.view?.members.some((member) => member.name === name && !ids.has(member.id))
    );
  }

  /** Returns whether the process is a joiner that reuses the name of a suspected process. */
  #isReplacement({ name, status: { state, id, reason } }: RespondingProcess): boolean {
    const isInView = this.responders.some(({ status }) =>
      status.view?.members.some((member) => member.id === id)
    );
    if (state !== "joining" || isInView) return false;
    return reason === "name-conflict" || this.findRespondersMissing(name).length > 0 ||
      this.findings.some((other) => other.name === name && other.kind === "unreachable") ||
      this.responders.some(({ status }) =>
        status.reason === "outdated" && status.waitingFor.includes(name)
      );
  }

  /**
   * The members of views in which no process reports a lost quorum. Each member monitors only a few
   * others, so a single member may not have noticed the loss.
   */
  get #runningMembers(): RespondingProcess[] {
    const isBlocked = ({ group, number }: ReportedView) =>
      this.responders.some(({ status: { view, waitingFor } }) =>
        view?.group === group && view.number === number && waitingFor.length > 0
      );
    return this.responders.filter(({ status: { view } }) => view !== null && !isBlocked(view));
  }

  get #unqueriedMembers(): SurveyTarget[] {
    const ids = new Set(this.responders.map(({ status }) => status.id));
    return this.views.flatMap(({ members }) => members)
      .filter(({ id }) => !ids.has(id))
      .map(({ name, address }) => ({ name, address }));
  }
}

async function probe(
  target: SurveyTarget,
  { requestStatus, groupName }: SurveyOptions,
): Promise<ProbeResult> {
  const reply = await requestStatus(target.address);
  if (reply.type === "unreachable") {
    return { ...target, kind: "unreachable", detail: reply.reason };
  }
  if (reply.type !== "status") {
    const detail = reply.type === "error" ? reply.reason : `it answered ${reply.type}`;
    return { ...target, kind: "unknown", detail };
  }
  if (groupName !== undefined && reply.title !== groupName) {
    return { ...target, kind: "unreachable", detail: "a member of another group is there" };
  }
  if (reply.name !== target.name) {
    return { ...target, kind: "unreachable", detail: `${reply.name} is at this address` };
  }
  return { ...target, kind: "answered", status: reply };
}

/** Adds a finding, unless it duplicates a known process under another address. */
function addFinding(findings: ProbeResult[], finding: ProbeResult, isFromFile: boolean): void {
  const sameNameFindings = findings.filter(({ name }) => name === finding.name);
  const unanswered = isFromFile
    ? sameNameFindings.find(({ kind }) => kind !== "answered")
    : undefined;
  if (finding.kind !== "answered") {
    if (unanswered === undefined) findings.push(finding);
    return;
  }
  const { id } = finding.status;
  if (sameNameFindings.some((other) => other.kind === "answered" && other.status.id === id)) return;
  if (unanswered?.kind === "unreachable") findings[findings.indexOf(unanswered)] = finding;
  else findings.push(finding);
}

/**
 * Returns the latest view of each group that these processes are in. Views without a common member
 * count as two groups even under one group number, as happens after a live member was removed.
 */
function findLatestViews(processes: readonly RespondingProcess[]): ReportedView[] {
  const views = processes.flatMap(({ status }) => status.view ?? [])
    .sort((a, b) => b.number - a.number);
  const latest: ReportedView[] = [];
  for (const view of views) {
    if (!latest.some((later) => isContinuation(later, view))) latest.push(view);
  }
  return latest;
}

function isContinuation(later: ReportedView, earlier: ReportedView): boolean {
  return later.group === earlier.group &&
    later.members.some(({ id }) => earlier.members.some((member) => member.id === id));
}
