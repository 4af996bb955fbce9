/**
 * What `mpcomm member` does.
 *
 * @module
 */

import { hostname } from "node:os";
import { UsageError } from "../../core/cli/exit_codes.ts";
import { nameList } from "../../core/cli/quote.ts";
import { openDoor } from "../../core/cli/secret_option.ts";
import { serve } from "../../core/cli/service.ts";
import { catchSignals } from "../../core/cli/signals.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import {
  nonsense,
  warnIfExposed,
  warnIfHidden,
  warnIfUnreachable,
} from "../../core/cli/warnings.ts";
import { waitAtMost } from "../../core/host/pause.ts";
import type { Address } from "../../core/protocol/address.ts";
import { listedGroup, registeredGroup } from "../../multicast/cli/group_source.ts";
import { type MemberNews, ProgramMember } from "../host/program_member.ts";
import { openStreams } from "../host/program_streams.ts";
import type { MemberOptions } from "./member_command.ts";
import { MEMBER_METRICS } from "./member_metrics.ts";

/** The longest name in a manager's list, which has the group's before the member's. */
const LONGEST_NAME = 64;

/** How long a program may go on once its member is asked to stop, in milliseconds. */
const LAST_WORDS_MS = 2000;

/** Takes part in a group until its program leaves; returns the exit code. */
export async function runMember(options: MemberOptions, terminal: Terminal): Promise<number> {
  using signals = catchSignals();
  const name = options.name ?? ownName();
  if (`${options.group}/${name}`.length > LONGEST_NAME) {
    throw new UsageError(`--group and --name have at most ${LONGEST_NAME - 1} characters together`);
  }
  const group = "members" in options
    ? await listedGroup("--members", options.members, name, (text) => terminal.warn(text))
    : registeredGroup(options);
  const door = await openDoor(options, terminal);
  const streams = await openStreams(options.socket, signals.stop);
  if (streams === null) return signals.exitCode(0);
  const { order, patienceMs, format, listen, link, fromNowOn } = options;
  const warnOf = ({ host }: Address) => {
    warnIfExposed(host, door, terminal);
    if (group.kind === "static") {
      const self = group.members.find((member) => member.name === name)!;
      warnIfHidden(host, self, group.members, terminal);
    } else if (listen !== undefined) {
      warnIfUnreachable(group.advertise?.host ?? host, group.manager, terminal);
    }
  };
  const member = await ProgramMember.open({
    ...{ name, group, title: options.group, door, order, patienceMs, format, listen, link },
    ...streams,
    keepsLog: !fromNowOn,
    onListening: warnOf,
    onNews: teller(name, group.kind === "manager", terminal),
  });
  serve(terminal, door, MEMBER_METRICS, () => member.figures);
  await Promise.race([member.ended, signals.untilStopped()]);
  // Ctrl-C and systemd stop a program and its member together, and the program may have last words.
  const hasProgram = options.socket !== undefined || !Deno.stdin.isTerminal();
  if (hasProgram) await waitAtMost(LAST_WORDS_MS, member.ended);
  await member.close();
  if (member.failure !== null) throw new Error(member.failure);
  if (member.malformed > 0) terminal.warn(nonsense(member.malformed));
  return signals.exitCode(0);
}

/** A name that no other process has at the same time. */
function ownName(): string {
  return `${
    hostname().replaceAll(/[^\w.-]|^[^a-z\d]+/gi, "").slice(0, 20) || "member"
  }-${Deno.pid}`;
}

/** Tells people what they would otherwise only find in the program's input. */
function teller(
  self: string,
  hasManager: boolean,
  terminal: Terminal,
): (news: MemberNews) => void {
  // It remembers whom it has lost until then.
  const remedy = hasManager ? "; if they are gone for good, start the manager again" : "";
  let isStuck = false;
  return (news) => {
    switch (news.event) {
      case "waiting":
        isStuck = true;
        return terminal.notice(describeWaiting(news.for, news.answered, remedy));
      case "cut-off":
        isStuck = true;
        return terminal.notice(`Cut off from ${nameList(news.from)}`);
      case "view":
        if (isStuck) terminal.notice(describeView(news.members.filter((name) => name !== self)));
        isStuck = false;
        return;
      case "warning":
      case "error":
        return terminal.warn(news.reason);
    }
  };
}

function describeWaiting(
  names: readonly string[],
  answered: readonly string[] | undefined,
  remedy: string,
): string {
  if (answered === undefined) {
    return `Waiting for ${nameList(names)}, who may be in the group${remedy}`;
  }
  if (answered.some((name) => names.includes(name))) {
    return `Waiting to be let into the group of ${nameList(names)}`;
  }
  return `No answer from ${nameList(names)}, but from ${nameList(answered)} in the same group: ` +
    "is there a firewall or a broken link?";
}

function describeView(others: readonly string[]): string {
  return others.length === 0 ? "Alone in the group" : `In the group with ${nameList(others)}`;
}
