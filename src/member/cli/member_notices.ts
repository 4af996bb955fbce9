/**
 * What `mpcomm member` tells operators: notices on stderr, and a status for systemd and `/ready`.
 *
 * @module
 */

import { nameList } from "../../core/cli/quote.ts";
import { reportReadiness } from "../../core/cli/service.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import type { MemberNews } from "../host/program_member.ts";
import type { Phase, Start } from "../host/program_readiness.ts";

const STATUS: Readonly<Record<Phase, string>> = {
  "joining": "Joining the group",
  "loading": "Waiting for the program to read the group's state",
  "ready": "Ready",
  "cut-off": "Cut off from the group",
  "leaving": "Leaving the group",
};

const SEE_STATUS = "see mpcomm member status";

/** Tells operators what they would otherwise only find in the program's input. */
export class MemberNotices {
  readonly #self: string;
  readonly #hasState: boolean;
  readonly #terminal: Terminal;
  #phase: Phase = "joining";
  #isStuck = false;

  constructor(self: string, hasState: boolean, terminal: Terminal) {
    this.#self = self;
    this.#hasState = hasState;
    this.#terminal = terminal;
  }

  get isReady(): boolean {
    return this.#phase === "ready";
  }

  /** The member is in this phase from now on; `leaving` is final. */
  enter(phase: Phase, status = STATUS[phase]): void {
    if (this.#phase === "leaving") return;
    this.#phase = phase;
    reportReadiness(this.#terminal, { isReady: this.isReady, status });
  }

  /** The member starts the group with an empty state. */
  bootstrap(start: Start): void {
    if (start !== "after-loss" || !this.#hasState) return;
    this.#terminal.notice(
      "The group has run before, but its state is lost: starting with an empty state " +
        "(--bootstrap first would refuse that)",
    );
  }

  /** The program is told this. */
  tell(news: MemberNews): void {
    const terminal = this.#terminal;
    switch (news.event) {
      case "waiting":
        return this.#wait(describeWaiting(news, this.#self));
      case "cut-off":
        return this.#wait(describeCutOff(news, this.#self));
      case "view":
        if (this.#isStuck) terminal.notice(describeView(news.members, this.#self));
        this.#isStuck = false;
        return;
      case "warning":
        if (this.#phase === "joining" && !this.#isStuck) {
          this.enter("joining", `${STATUS.joining}: ${news.reason}`);
        }
        return terminal.warn(news.reason);
      case "error":
        return news.fatal ? terminal.error(news.reason) : terminal.warn(news.reason);
    }
  }

  #wait(text: string): void {
    this.#isStuck = true;
    this.#terminal.notice(text);
    if (this.#phase === "joining" || this.#phase === "cut-off") this.enter(this.#phase, text);
  }
}

function describeWaiting(
  { for: names, answered, reason }: MemberNews & { readonly event: "waiting" },
  self: string,
): string {
  const list = nameList(names);
  if (reason === "name-conflict") return describeNameConflict(self);
  if (reason === "outdated") {
    return `Waiting for ${list}, who may have delivered messages that this member lacks; ` +
      removal(names);
  }
  if (answered === undefined) {
    return `Waiting for ${list}, who can't be reached and may be in the group; ${removal(names)}`;
  }
  if (answered.some((name) => names.includes(name))) {
    return `Waiting to be let into the group of ${list}; ${SEE_STATUS}`;
  }
  return `No answer from ${list}, but from ${nameList(answered)} in the same group: ` +
    `is there a firewall or a broken link? If not, ${removal(names)}`;
}

function describeCutOff(
  { from, reason }: MemberNews & { readonly event: "cut-off" },
  self: string,
): string {
  const cutOff = `Cut off from ${nameList(from)}`;
  switch (reason) {
    case "admission":
      return `${cutOff}: the group has gone on without this member, which asks to rejoin`;
    case "name-conflict":
      return `${cutOff}, and one of those names is asking to join again: the earlier process may ` +
        `still be alive; ${removal(from)}`;
    case "outdated":
      return `${cutOff}, who may have delivered messages that ${self} lacks; ${removal(from)}`;
    case "unreachable":
      return `${cutOff}: too few members are left for a quorum; ${removal(from)}`;
  }
}

function describeNameConflict(self: string): string {
  return `Waiting for an earlier process named ${self}, which can't be reached and may be alive; ` +
    `${SEE_STATUS}, and if it is dead, run mpcomm member remove ${self}, or start this one with ` +
    "--replace";
}

function removal(names: readonly string[]): string {
  const remove = names.length === 1
    ? `if ${names[0]} is gone for good, run mpcomm member remove ${names[0]}`
    : "run mpcomm member remove NAME for each that is gone for good";
  return `${SEE_STATUS}, and ${remove}`;
}

function describeView(members: readonly string[], self: string): string {
  const others = members.filter((name) => name !== self);
  return others.length === 0 ? "Alone in the group" : `In the group with ${nameList(others)}`;
}
