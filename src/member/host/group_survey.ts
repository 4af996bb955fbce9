/**
 * Asks all processes of a group for their status, and sums up the answers.
 *
 * @module
 */

import { type Address, formatAddress } from "../../core/protocol/address.ts";
import type { MemberAnswer } from "../../multicast/host/member_client.ts";
import type { ReportedView, StatusReply } from "../../multicast/wire/member_requests.ts";

export type { ReportedView, StatusReply };

/** A process that may be in the group. */
export interface Target {
  readonly name: string;
  readonly address: Address;
}

/** What a survey found at one address. */
export type Finding =
  | Answered
  /** `unknown`: a process runs there, but gives no status. */
  | Target & { readonly kind: "unknown" | "unreachable"; readonly detail: string };

/** A process that gave its status. */
export type Answered = Target & { readonly kind: "answered"; readonly status: StatusReply };

/** The state of a whole group.
 *
 * - `running`: a view has members that answer, and none of them is cut off.
 * - `split`: two groups of this name are running.
 * - `blocked`: processes answer, but none is in such a view.
 * - `unknown`: processes run, but none gives its status.
 * - `down`: nobody answers. */
export type Health = "running" | "split" | "blocked" | "unknown" | "down";

/** How to survey a group. */
export interface SurveyOptions {
  /** The group's name; undefined accepts any. */
  readonly title: string | undefined;
  /** Whether the targets come from a file, which may spell a member's address differently from the
   * member itself. Then one name is taken to be one process, unless two answer. */
  readonly isFromFile: boolean;
  /** Sends `status` to an address. */
  readonly ask: (address: Address) => Promise<MemberAnswer>;
}

/** The answers of a group's processes at one time. */
export class GroupSurvey {
  /** One for each process: the targets in their order, then the members found through views. */
  readonly findings: readonly Finding[];

  /** Asks the targets in parallel, then the members of their views that haven't answered yet. */
  static async take(targets: readonly Target[], options: SurveyOptions): Promise<GroupSurvey> {
    const findings: Finding[] = [];
    const asked = new Set<string>();
    const isNew = ({ name, address }: Target): boolean => {
      const key = `${name} ${formatAddress(address)}`;
      if (asked.has(key)) return false;
      asked.add(key);
      return true;
    };
    let next = targets.filter(isNew);
    while (next.length > 0) {
      for (const finding of await Promise.all(next.map((target) => probe(target, options)))) {
        add(findings, finding, options.isFromFile);
      }
      next = new GroupSurvey(findings).#unheardMembers.filter(isNew);
    }
    return new GroupSurvey(findings);
  }

  constructor(findings: readonly Finding[]) {
    this.findings = findings;
  }

  /** Asks the processes that answered once more. */
  async again(options: SurveyOptions): Promise<GroupSurvey> {
    const probes = this.answered.map(({ name, address }) => probe({ name, address }, options));
    return new GroupSurvey(await Promise.all(probes));
  }

  /** The processes that gave their status. */
  get answered(): Answered[] {
    return this.findings.filter((finding) => finding.kind === "answered");
  }

  /** The latest view of each group of this name, running ones first. */
  get views(): ReportedView[] {
    const running = latestViews(this.#running);
    const others = latestViews(this.answered)
      .filter(({ group }) => !running.some((view) => view.group === group));
    return [...running, ...others];
  }

  get health(): Health {
    const running = latestViews(this.#running);
    if (running.length > 0) return running.length > 1 ? "split" : "running";
    if (this.answered.length > 0) return "blocked";
    return this.findings.some(({ kind }) => kind === "unknown") ? "unknown" : "down";
  }

  /** The processes that the group waits for, and can't reach. Members know better than joiners: a
   * joiner waits for a removed member of its name until the view changes. */
  get missing(): string[] {
    const members = this.answered.filter(({ status }) => status.view !== null);
    const names = (members.length > 0 ? members : this.answered)
      .flatMap(({ status }) => status.reason === "admission" ? [] : status.waitingFor);
    return [...new Set(names)].sort();
  }

  /** Those who ask to join, as they or the members say. */
  get joiners(): string[] {
    const names = this.answered.flatMap(({ status }) =>
      status.state === "joining" ? [status.name] : status.view === null ? [] : status.joiners
    );
    return [...new Set(names)].sort();
  }

  /** Why the process of this name must not be declared dead; null if it may be. */
  objectionToRemoving(name: string): string | null {
    const sameName = this.findings.filter((finding) => finding.name === name);
    for (const finding of sameName) {
      const where = formatAddress(finding.address);
      if (finding.kind === "unknown") {
        return `A process answers at ${where}, the address of ${name}: ${finding.detail}`;
      }
      // A member may itself wait for an earlier process of its name.
      const isMeant = finding.kind === "answered" && !this.#isSuccessor(finding) &&
        !finding.status.waitingFor.includes(name);
      if (isMeant) {
        return `${name} is running at ${where}: stop it instead`;
      }
    }
    if (sameName.length === 0 && !this.missing.includes(name)) {
      return `The group has no member called ${name}`;
    }
    const running = this.#running;
    const witness = this.withSilentMember(name).find((member) => running.includes(member));
    return witness === undefined ? null : `${name} is still reachable from ${witness.name}`;
  }

  /** The processes whose view has a member of this name that didn't answer. */
  withSilentMember(name: string): Answered[] {
    const ids = new Set(this.answered.map(({ status }) => status.id));
    return this.answered.filter(({ status }) =>
      status.view?.members.some((member) => member.name === name && !ids.has(member.id))
    );
  }

  /** Whether this is a joiner that has the name of an earlier process, which is still missed. */
  #isSuccessor({ name, status: { state, id, reason } }: Answered): boolean {
    const isInView = this.answered.some(({ status }) =>
      status.view?.members.some((member) => member.id === id)
    );
    if (state !== "joining" || isInView) return false;
    return reason === "name-conflict" || this.withSilentMember(name).length > 0 ||
      this.findings.some((other) => other.name === name && other.kind === "unreachable") ||
      this.answered.some(({ status }) =>
        status.reason === "outdated" && status.waitingFor.includes(name)
      );
  }

  /** The members of views that nobody reports as cut off. A member watches only a few others, so it may
   * not know that its view has lost its majority. */
  get #running(): Answered[] {
    const isStuck = ({ group, number }: ReportedView) =>
      this.answered.some(({ status: { view, waitingFor } }) =>
        view?.group === group && view.number === number && waitingFor.length > 0
      );
    return this.answered.filter(({ status: { view } }) => view !== null && !isStuck(view));
  }

  get #unheardMembers(): Target[] {
    const ids = new Set(this.answered.map(({ status }) => status.id));
    return this.views.flatMap(({ members }) => members)
      .filter(({ id }) => !ids.has(id))
      .map(({ name, address }) => ({ name, address }));
  }
}

async function probe(target: Target, { ask, title }: SurveyOptions): Promise<Finding> {
  const answer = await ask(target.address);
  if (answer.type === "unreachable") {
    return { ...target, kind: "unreachable", detail: answer.reason };
  }
  if (answer.type !== "status") {
    const detail = answer.type === "error" ? answer.reason : `it answered ${answer.type}`;
    return { ...target, kind: "unknown", detail };
  }
  if (title !== undefined && answer.title !== title) {
    return { ...target, kind: "unreachable", detail: "a member of another group is there" };
  }
  if (answer.name !== target.name) {
    return { ...target, kind: "unreachable", detail: `${answer.name} is at this address` };
  }
  return { ...target, kind: "answered", status: answer };
}

/** Adds a finding, unless it is a known process at another of its addresses. */
function add(findings: Finding[], finding: Finding, isFromFile: boolean): void {
  const sameName = findings.filter(({ name }) => name === finding.name);
  const unanswered = isFromFile ? sameName.find(({ kind }) => kind !== "answered") : undefined;
  if (finding.kind !== "answered") {
    if (unanswered === undefined) findings.push(finding);
    return;
  }
  const { id } = finding.status;
  if (sameName.some((other) => other.kind === "answered" && other.status.id === id)) return;
  if (unanswered?.kind === "unreachable") findings[findings.indexOf(unanswered)] = finding;
  else findings.push(finding);
}

/** The latest view of each group that these processes are in. Views without a common member count as
 * two groups even under one group number, as after the removal of a live member. */
function latestViews(processes: readonly Answered[]): ReportedView[] {
  const views = processes.flatMap(({ status }) => status.view ?? [])
    .sort((a, b) => b.number - a.number);
  const latest: ReportedView[] = [];
  for (const view of views) {
    if (!latest.some((later) => continues(later, view))) latest.push(view);
  }
  return latest;
}

function continues(later: ReportedView, earlier: ReportedView): boolean {
  return later.group === earlier.group &&
    later.members.some(({ id }) => earlier.members.some((member) => member.id === id));
}
