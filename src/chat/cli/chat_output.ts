/** Prints chat events to a terminal, to a pipe, or as JSON. */

import { formatAddress } from "../../base/address.ts";
import { type PathLimit, roundPath } from "../../base/path_state.ts";
import { escapeControls, nameList } from "../../cli/quote.ts";
import type { SessionCommands } from "../../cli/terminal/session_commands.ts";
import { SessionOutput } from "../../cli/terminal/session_output.ts";
import { formatRate } from "../../cli/values/quantities.ts";
import type {
  AwaitedMembers,
  FormerMember,
  MemberStatus,
} from "../../multicast/protocol/discovery/named_group_events.ts";
import type { ChatEvent } from "../host/chat_host.ts";

/** The width of `HH:MM:SS `. */
const TIME_COLUMNS = 9;

/**
 * The minimum interval between "Waiting for" notices. The list of missing members changes
 * constantly while a large group starts.
 */
const WAITING_THROTTLE_MS = 1000;

/** After this long, a user who waits for unreachable members is told how to stop waiting. */
const HINT_DELAY_MS = 5000;

/** Prints chat lines as results and all other events as notices. */
export class ChatOutput extends SessionOutput implements Disposable {
  /** Whether the notice "You are in the chat" has been printed or suppressed. */
  #hasAnnouncedJoin = false;
  readonly #seenMembers = new Set<string>();
  #missingNames: readonly string[] = [];
  #lastMissingNotice = "";
  #missingNoticeTimer: ReturnType<typeof setTimeout> | undefined;
  #unreachableNames: readonly string[] = [];
  /** Stays set after it has fired, so that each wait has one hint. */
  #hintTimer: ReturnType<typeof setTimeout> | undefined;

  report(event: ChatEvent): void {
    switch (event.type) {
      case "listening": {
        const address = formatAddress(event.address);
        this.event({ event: "listening", address, udp: event.udp });
        return this.notice(`${this.self} is listening on ${address} (UDP)`);
      }
      case "waiting":
        this.event({ event: "waiting", for: event.names });
        this.#scheduleHint(event);
        return this.#reportMissing(event.names);
      case "view":
        return this.#reportView(event);
      case "deliver": {
        const { sender, seq, text } = event;
        this.event({ event: "deliver", sender, seq, text });
        const line = this.formatChatLine(sender, text, TIME_COLUMNS);
        const shownLine = this.interactive ? this.#withTimestamp(line) : line;
        return this.terminal.result(shownLine, { isVerbatim: true });
      }
      case "earlier": {
        const { sender, seq, text } = event;
        this.event({ event: "earlier", sender, seq, text });
        const line = `Earlier, ${escapeControls(sender)}: ${escapeControls(text)}`;
        if (this.interactive) return this.notice(line);
        return this.terminal.notice(line, { isVerbatim: true });
      }
      case "silent":
      case "heard": // Print no notice here, because the `view` or `blocked` event that follows prints one.
        return this.event({ event: event.type, name: event.name });
      case "blocked":
        this.event({ event: "blocked", for: event.names });
        this.#scheduleHint(event);
        if (event.names.length > 0) {
          const otherNames = nameList(event.names);
          this.notice(`You are cut off from ${otherNames}; your lines are kept, and sent later`);
        } else if (this.#hasAnnouncedJoin) this.notice("The chat has resumed");
        return;
      case "outside":
        this.event({ event: "outside" });
        this.#hasAnnouncedJoin = false;
        return this.notice("You were removed from the chat; trying to rejoin");
      case "warning":
        this.event({ event: "warning", reason: event.reason });
        return this.printWarning(event.reason);
    }
  }

  /** Prints a notice, with a timestamp if the output is a terminal. */
  override notice(text: string): void {
    if (this.interactive) this.terminal.print(this.#withMarker(this.terminal.dim("* "), text));
    else this.terminal.notice(text);
  }

  /**
   * Announces that the user is leaving, with `inFlight` lines still to be delivered. If the chat
   * starts after this call, the start is not announced.
   */
  reportLeaving(inFlight: number): void {
    this.#hasAnnouncedJoin = true;
    const pendingNote = inFlight === 0 ? "" : `; lines still to be delivered: ${inFlight}`;
    this.notice(`Leaving the chat${pendingNote}`);
  }

  /** Reports how many of the user's lines no other member has received. */
  reportUndelivered(lineCount: number): void {
    this.event({ event: "undelivered", lines: lineCount });
    const subject = lineCount === 1 ? "your last line was" : `your last ${lineCount} lines were`;
    this.printWarning(`${subject} not delivered to any other member`);
  }

  /** Prints the reply to `/new`. */
  reportRemoval(names: readonly string[]): void {
    this.printReply(
      names.length === 0
        ? "You aren't waiting for anybody who is unreachable"
        : `Giving up on ${this.#listAwaited(names)}`,
    );
  }

  /** Reports the members that `/new` hasn't removed. */
  reportSpared(names: readonly string[]): void {
    if (names.length === 0) return;
    const reason = `the manager still hears from ${nameList(names)}, so a new chat would be a ` +
      "second one; check the firewalls between you";
    this.report({ type: "warning", reason });
  }

  /** Prints the reply to a command. A terminal shows it even with `--quiet`. */
  printReply(text: string): void {
    if (this.interactive) this.terminal.result(this.#withMarker(this.terminal.dim("* "), text));
    else this.terminal.notice(text);
  }

  printWarning(text: string): void {
    if (!this.interactive) this.terminal.warn(text);
    else this.terminal.result(this.#withMarker(this.terminal.red("! "), escapeControls(text)));
  }

  /** Prints the reply to `/who`. */
  printMembers(statuses: readonly MemberStatus[]): void {
    const members = statuses.map(({ name, state, self, path }) => ({
      name,
      state,
      self,
      ...(path === undefined ? {} : { path: roundPath(path) }),
    }));
    this.event({ event: "who", members });
    this.printReply(describeMembers(statuses));
  }

  /** Reports the rate of generated lines; 0 means off. */
  reportGenerating(perSecond: number): void {
    this.event({ event: "generating", perSecond });
    this.printReply(
      perSecond === 0 ? "Not generating lines" : `Generating lines, ${formatRate(perSecond)}`,
    );
  }

  override help(commands: SessionCommands<never>): void {
    for (const line of commands.help) this.printReply(`/${line}`);
    this.printReply("Everything else is sent to everyone; to start a line with /, type //");
  }

  /** Cancels the pending notices. */
  [Symbol.dispose](): void {
    clearTimeout(this.#missingNoticeTimer);
    clearTimeout(this.#hintTimer);
  }

  #scheduleHint({ names, reason }: AwaitedMembers): void {
    this.#unreachableNames = names;
    if (names.length === 0 || reason === "admission") {
      clearTimeout(this.#hintTimer);
      this.#hintTimer = undefined;
      return;
    }
    this.#hintTimer ??= setTimeout(() => {
      this.notice(
        `Can't reach ${this.#listAwaited(this.#unreachableNames)}; if they are gone for good, ` +
          "type /new to chat without them",
      );
    }, HINT_DELAY_MS);
  }

  #listAwaited(names: readonly string[]): string {
    const note = names.includes(this.self) ? ` (an earlier ${this.self})` : "";
    return nameList(names) + note;
  }

  #withMarker(marker: string, text: string): string {
    return this.#withTimestamp(`${marker}${this.wrap(text, TIME_COLUMNS + 2)}`);
  }

  #withTimestamp(text: string): string {
    const time = new Date().toTimeString().slice(0, "HH:MM:SS".length);
    return `${this.terminal.dim(time)} ${text}`;
  }

  /**
   * Prints which members are missing. The first notice appears immediately, and later ones are
   * throttled.
   */
  #reportMissing(names: readonly string[]): void {
    this.#missingNames = names;
    if (this.#missingNoticeTimer !== undefined) return;
    this.#missingNoticeTimer = setTimeout(() => {
      this.#missingNoticeTimer = undefined;
      if (this.#missingNames !== names) this.#reportMissing(this.#missingNames);
    }, WAITING_THROTTLE_MS);
    const notice = `Waiting for ${this.#listAwaited(names)}`;
    if (names.length === 0 || notice === this.#lastMissingNotice) return;
    this.#lastMissingNotice = notice;
    this.notice(notice);
  }

  #reportView({ number, members, joined, departed }: Extract<ChatEvent, { type: "view" }>): void {
    const left = departed.map(({ name }) => name);
    this.event({ event: "view", number, members, joined, left, departed });
    clearTimeout(this.#missingNoticeTimer);
    this.#missingNoticeTimer = undefined;
    this.#lastMissingNotice = "";
    this.#scheduleHint({ names: [] });
    this.colors.assign(members);
    const wasSeen = (name: string) => this.#seenMembers.has(name);
    if (this.#hasAnnouncedJoin) {
      this.#reportDeparted(departed);
      this.#announce(joined.filter(wasSeen), "is back", "are back");
      this.#announce(joined.filter((name) => !wasSeen(name)), "has joined", "have joined");
    } else {
      const otherNames = members.filter((name) => name !== this.self);
      const withOthers = otherNames.length === 0
        ? ", alone so far"
        : ` with ${nameList(otherNames)}`;
      const hint = wasSeen(this.self) ? "" : "; /help lists the commands";
      this.notice(`You are ${wasSeen(this.self) ? "back " : ""}in the chat${withOthers}${hint}`);
    }
    this.#hasAnnouncedJoin = true;
    for (const name of members) this.#seenMembers.add(name);
  }

  #reportDeparted(departed: readonly FormerMember[]): void {
    const namesWithReason = (reason: FormerMember["why"]) =>
      departed.filter((member) => member.why === reason).map(({ name }) => name);
    this.#announce(namesWithReason("left"), "has left", "have left");
    this.#announce(
      namesWithReason("ended"),
      "has exited unexpectedly",
      "have exited unexpectedly",
    );
    this.#announce(namesWithReason("silent"), "is no longer reachable", "are no longer reachable");
  }

  #announce(names: readonly string[], singular: string, pluralForm: string): void {
    if (names.length > 0) {
      this.notice(`${nameList(names)} ${names.length === 1 ? singular : pluralForm}`);
    }
  }
}

const STATE_LABELS: Readonly<Record<Exclude<MemberStatus["state"], "here">, string>> = {
  silent: "silent",
  left: "has left",
  missing: "missing",
};

/** Formats the members for `/who`: `alice (you), bob (73 ms), carol (silent)`. */
function describeMembers(statuses: readonly MemberStatus[]): string {
  return statuses.map(({ name, state, self, path }) => {
    const details = self ? ["you"] : state === "here" ? describePath(path) : [STATE_LABELS[state]];
    return nameList([name]) + (details.length === 0 ? "" : ` (${details.join(", ")})`);
  }).join(", ");
}

/** Describes the path to a member: its round-trip time, and any loss or bottleneck. */
function describePath(path: MemberStatus["path"]): string[] {
  if (path === undefined) return [];
  const { roundTripMs, lostRate, limitedBy } = path;
  return [
    ...(roundTripMs === null ? [] : [`${Math.max(1, Math.round(roundTripMs))} ms`]),
    ...(lostRate < MIN_SHOWN_LOSS_RATE ? [] : [`${Math.round(100 * lostRate)} % lost`]),
    ...LIMIT_LABELS[limitedBy] ?? [],
  ];
}

const MIN_SHOWN_LOSS_RATE = 0.01;

const LIMIT_LABELS: Readonly<Partial<Record<PathLimit, readonly string[]>>> = {
  path: ["slow network"],
  receiver: ["can't keep up"],
};
