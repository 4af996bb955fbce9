/**
 * Checks that a start with empty state obeys `--bootstrap`, and is reported truthfully: not as the
 * first if the process could know of an earlier run, and not as a loss if there was none.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { Millis } from "../../base/process.ts";
import type { MemberEvent, ProcessNumber, ViewInstalled } from "../history/member_history.ts";
import type { Checker, ObservedGroup } from "./observed_group.ts";

export class BootstrapChecker implements Checker {
  readonly property = "loss";
  /** How each process could know that the group has run before. */
  readonly #evidence = new Map<ProcessNumber, string>();
  /** The evidence that each process had when it decided to start with empty state. */
  readonly #evidenceAtStart = new Map<ProcessNumber, string | undefined>();
  /** When each group installed its first view, by group number. */
  readonly #createdAt = new Map<number, Millis>();

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event === "earlier-run") this.#evidence.set(event.process, `the ${event.source}`);
    if (event.event === "view") this.#recordView(event, group);
    if (event.event !== "bootstrap-decided" && event.event !== "ready") return null;
    const fault = event.event === "ready" ? this.#checkOrigin(event) : this.#checkDecision(event);
    return fault &&
      `at ${formatSeconds(event.at)}, ${group.processes[event.process]!.label} ${fault}`;
  }

  /** A group admits a joiner only after the joiner has heard from its members. */
  #recordView(view: ViewInstalled & MemberEvent, { processes }: ObservedGroup): void {
    const createdAt = this.#createdAt.getOrInsert(view.group, view.at);
    for (const joiner of view.joiners) {
      if (processes[joiner]!.startedAt > createdAt) this.#evidence.set(joiner, "its admission");
    }
  }

  #checkDecision(
    { process, policy, isRefused }: MemberEvent & { event: "bootstrap-decided" },
  ): string | null {
    const evidence = this.#evidence.get(process);
    this.#evidenceAtStart.set(process, evidence);
    const mustRefuse = policy === "never" || policy === "first" && evidence !== undefined;
    const mayRefuse = mustRefuse || policy === "first" && this.#createdAt.size > 0;
    if (isRefused) return mayRefuse ? null : `refused a start that --bootstrap ${policy} allows`;
    return mustRefuse ? `started with empty state despite --bootstrap ${policy}` : null;
  }

  #checkOrigin({ process, origin }: MemberEvent & { event: "ready" }): string | null {
    if (origin === "after-loss" && this.#createdAt.size <= 1) {
      return "reported a lost state, although the group hadn't run before";
    }
    const evidence = this.#evidenceAtStart.get(process);
    if (origin !== "first" || evidence === undefined) return null;
    return `reported a first start, although ${evidence} showed that the group had run before`;
  }
}
