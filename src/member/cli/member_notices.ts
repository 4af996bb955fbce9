/**
 * The operator-facing output of `mpcomm member`: notices on stderr, and a status for systemd and
 * `/ready`.
 */

import { nameList } from "../../cli/quote.ts";
import { reportReadiness } from "../../cli/service.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import type { ProgramEvent } from "../host/program_member.ts";
import type { Phase, Start } from "../host/program_readiness.ts";

const STATUS: Readonly<Record<Phase, string>> = {
  "joining": "Joining the group",
  "loading": "Waiting for the program to read the group's state",
  "ready": "Ready",
  "cut-off": "Cut off from the group",
  "leaving": "Leaving the group",
};

const SEE_STATUS = "see mpcomm member status";

/** Reports events to operators, who don't see the program's input. */
export class MemberNotices {
  readonly #self: string;
  readonly #hasState: boolean;
  readonly #terminal: Terminal;
  #phase: Phase = "joining";
  #isBlocked = false;

  constructor(self: string, hasState: boolean, terminal: Terminal) {
    this.#self = self;
    this.#hasState = hasState;
    this.#terminal = terminal;
  }

  get isReady(): boolean {
    return this.#phase === "ready";
  }

  /** Sets the member's phase; `leaving` is final. */
  enter(phase: Phase, status = STATUS[phase]): void {
    if (this.#phase === "leaving") return;
    this.#phase = phase;
    reportReadiness(this.#terminal, { isReady: this.isReady, status });
  }

  /** Reports that the member is starting the group with an empty state. */
  bootstrap(start: Start): void {
    if (start !== "after-loss" || !this.#hasState) return;
    this.#terminal.notice(
      "The group has run before, but its state is lost: starting with an empty state " +
        "(--bootstrap first would refuse that)",
    );
  }

  /** Reports an event that was sent to the program. */
  report(event: ProgramEvent): void {
    const terminal = this.#terminal;
    switch (event.event) {
      case "waiting":
        return this.#reportBlocked(describeWaiting(event, this.#self));
      case "cut-off":
        return this.#reportBlocked(describeCutOff(event, this.#self));
      case "view":
        if (this.#isBlocked) terminal.notice(describeView(event.members, this.#self));
        this.#isBlocked = false;
        return;
      case "warning":
        if (this.#phase === "joining" && !this.#isBlocked) {
          this.enter("joining", `${STATUS.joining}: ${event.reason}`);
        }
        return terminal.warn(event.reason);
      case "error":
        return event.fatal ? terminal.error(event.reason) : terminal.warn(event.reason);
    }
  }

  #reportBlocked(text: string): void {
    this.#isBlocked = true;
    this.#terminal.notice(text);
    if (this.#phase === "joining" || this.#phase === "cut-off") this.enter(this.#phase, text);
  }
}

function describeWaiting(
  { for: names, answered, reason }: ProgramEvent & { readonly event: "waiting" },
  self: string,
): string {
  const list = nameList(names);
  if (reason === "name-conflict") return describeNameConflict(self);
  if (reason === "outdated") {
    return `Waiting for ${list}, who may have delivered messages that this member has missed; ` +
      removalHint(names);
  }
  if (answered === undefined) {
    return `Waiting for ${list}, who can't be reached and may be in the group; ${
      removalHint(names)
    }`;
  }
  if (answered.some((name) => names.includes(name))) {
    return `Waiting to be admitted to the group of ${list}; ${SEE_STATUS}`;
  }
  return `No answer from ${list}, but from ${nameList(answered)} in the same group: ` +
    `is there a firewall or a broken link? If not, ${removalHint(names)}`;
}

function describeCutOff(
  { from, reason }: ProgramEvent & { readonly event: "cut-off" },
  self: string,
): string {
  const cutOff = `Cut off from ${nameList(from)}`;
  switch (reason) {
    case "admission":
      return `${cutOff}: the group has removed this member, which is trying to rejoin`;
    case "name-conflict":
      return `${cutOff}, and one of those names is asking to join again: the earlier process may ` +
        `still be alive; ${removalHint(from)}`;
    case "outdated":
      return `${cutOff}, who may have delivered messages that ${self} has missed; ${
        removalHint(from)
      }`;
    case "unreachable":
      return `${cutOff}: too few members are left for a quorum; ${removalHint(from)}`;
  }
}

function describeNameConflict(self: string): string {
  return `Waiting for an earlier process named ${self}, which can't be reached and may be alive; ` +
    `${SEE_STATUS}, and if it is dead, run mpcomm member remove ${self}, or start this one with ` +
    "--replace";
}

function removalHint(names: readonly string[]): string {
  const remove = names.length === 1
    ? `if ${names[0]} is permanently down, run mpcomm member remove ${names[0]}`
    : "run mpcomm member remove NAME for each that is permanently down";
  return `${SEE_STATUS}, and ${remove}`;
}

function describeView(members: readonly string[], self: string): string {
  const others = members.filter((name) => name !== self);
  return others.length === 0 ? "Alone in the group" : `In the group with ${nameList(others)}`;
}
