/**
 * The operator-facing output of `mpcomm member`: notices on stderr, and a status for systemd and
 * `/ready`.
 */

import { nameList } from "../../cli/quote.ts";
import { reportReadiness } from "../../cli/service.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { ProgramEvent } from "../host/program_member.ts";
import type { MemberPhase, StateOrigin } from "../protocol/program_readiness.ts";
import { describeDivergence, DIVERGENCE_CAUSES } from "./replica_status.ts";

const STATUS_BY_PHASE: Readonly<Record<MemberPhase, string>> = {
  "joining": "Joining the group",
  "loading": "Waiting for the program to read the group's state",
  "ready": "Ready",
  "cut-off": "Cut off from the group",
  "leaving": "Leaving the group",
};

const FAR_BEHIND_STATUS = "Far behind the group, and catching up";

const STATUS_HINT = "see mpcomm member status";

/** Where a group keeps its state. */
export type StateKind = "none" | "memory" | "durable";

/** Reports events to operators, who don't see the events that the program receives. */
export class MemberNotices {
  readonly #selfName: string;
  readonly #stateKind: StateKind;
  readonly #terminal: Terminal;
  #phase: MemberPhase = "joining";
  #isBlocked = false;
  #isFarBehind = false;

  constructor(selfName: string, stateKind: StateKind, terminal: Terminal) {
    this.#selfName = selfName;
    this.#stateKind = stateKind;
    this.#terminal = terminal;
  }

  get isReady(): boolean {
    return this.#phase === "ready" && !this.#isFarBehind;
  }

  /** Sets the member's phase; `leaving` is final. */
  setPhase(phase: MemberPhase, status = STATUS_BY_PHASE[phase]): void {
    if (this.#phase === "leaving") return;
    this.#phase = phase;
    reportReadiness(this.#terminal, {
      isReady: this.isReady,
      status: phase === "ready" && this.#isFarBehind ? FAR_BEHIND_STATUS : status,
    });
  }

  /** A learner that is far behind stays in the group, but a call at it would wait for long. */
  setFarBehind(isFarBehind: boolean): void {
    if (isFarBehind === this.#isFarBehind) return;
    this.#isFarBehind = isFarBehind;
    if (this.#phase === "ready") this.setPhase("ready");
  }

  /**
   * Notifies the operator if the group is starting with an empty state because its earlier state
   * was lost.
   */
  reportBootstrap(origin: StateOrigin): void {
    if (origin !== "after-loss" || this.#stateKind === "none") return;
    this.#terminal.notice(
      "The group has run before, but its state is lost: starting with an empty state " +
        "because of --bootstrap always",
    );
  }

  /**
   * Notifies the operator of an event that was sent to the program, if the event needs attention.
   */
  report(event: ProgramEvent): void {
    const terminal = this.#terminal;
    const isDurable = this.#stateKind === "durable";
    switch (event.event) {
      case "waiting":
        if (isDurable) return this.#reportBlocked(describeDurableWait(event.for, event.reason));
        return this.#reportBlocked(describeWaiting(event, this.#selfName));
      case "cut-off":
        if (isDurable) return this.#reportBlocked(describeDurableWait(event.from, event.reason));
        return this.#reportBlocked(describeCutOff(event, this.#selfName));
      case "view":
        if (this.#isBlocked) terminal.notice(describeView(event.members, this.#selfName));
        this.#isBlocked = false;
        return;
      case "warning":
        if (this.#phase === "joining" && !this.#isBlocked) {
          this.setPhase("joining", `${STATUS_BY_PHASE.joining}: ${event.reason}`);
        }
        return terminal.warn(event.reason);
      case "not-ready":
        return this.setPhase("loading", event.reason);
      case "diverged":
        return terminal.warn(
          `${describeDivergence(event.members, event.from, event.to)}. ${DIVERGENCE_CAUSES}`,
        );
      case "error":
        return event.fatal ? terminal.error(event.reason) : terminal.warn(event.reason);
    }
  }

  #reportBlocked(text: string): void {
    this.#isBlocked = true;
    this.#terminal.notice(text);
    if (this.#phase === "joining" || this.#phase === "cut-off") this.setPhase(this.#phase, text);
  }
}

function describeDurableWait(names: readonly string[], reason: string): string {
  if (reason === "admission") return `Catching up, to join the group of ${nameList(names)}`;
  return `Waiting for ${
    nameList(names)
  }: a new group needs all its members, and an existing one a ` +
    `majority with their data; ${STATUS_HINT}`;
}

function describeWaiting(
  { for: names, answered, reason }: ProgramEvent & { readonly event: "waiting" },
  selfName: string,
): string {
  const formattedNames = nameList(names);
  if (reason === "name-conflict") return describeNameConflict(selfName);
  if (reason === "outdated") {
    return `Waiting for ${formattedNames}, who may have delivered messages that this member has missed; ` +
      formatRemovalHint(names);
  }
  if (answered === undefined) {
    return `Waiting for ${formattedNames}, who can't be reached and may be in the group; ${
      formatRemovalHint(names)
    }`;
  }
  if (answered.some((name) => names.includes(name))) {
    return `Waiting to be admitted to the group of ${formattedNames}; ${STATUS_HINT}`;
  }
  return `No answer from ${formattedNames}, although ${nameList(answered)} in the same group ` +
    `answered: is there a firewall or a broken link? If not, ${formatRemovalHint(names)}`;
}

function describeCutOff(
  { from, reason }: ProgramEvent & { readonly event: "cut-off" },
  selfName: string,
): string {
  const prefix = `Cut off from ${nameList(from)}`;
  switch (reason) {
    case "admission":
      return `${prefix}: the group has removed this member, which is trying to rejoin`;
    case "name-conflict":
      return `${prefix}, and a process with one of those names is asking to join: the earlier process ` +
        `may still be alive; ${formatRemovalHint(from)}`;
    case "outdated":
      return `${prefix}, who may have delivered messages that ${selfName} has missed; ${
        formatRemovalHint(from)
      }`;
    case "unreachable":
      return `${prefix}: too few members are left for a quorum; ${formatRemovalHint(from)}`;
  }
}

function describeNameConflict(selfName: string): string {
  return `Waiting for an earlier process named ${selfName}, which can't be reached and may be alive; ` +
    `${STATUS_HINT}, and if it is dead, run mpcomm member remove ${selfName}, or start this one with ` +
    "--replace";
}

function formatRemovalHint(names: readonly string[]): string {
  const removeAdvice = names.length === 1
    ? `if ${names[0]} is permanently down, run mpcomm member remove ${names[0]}`
    : "run mpcomm member remove NAME for each that is permanently down";
  return `${STATUS_HINT}, and ${removeAdvice}`;
}

function describeView(members: readonly string[], selfName: string): string {
  const otherNames = members.filter((name) => name !== selfName);
  return otherNames.length === 0
    ? "Alone in the group"
    : `In the group with ${nameList(otherNames)}`;
}
