/**
 * What a chat prints: to people at a terminal, to a pipe, or as JSON.
 *
 * @module
 */

import { nameList, printable } from "../../core/cli/quote.ts";
import type { SessionCommands } from "../../core/cli/terminal/session_commands.ts";
import { SessionOutput } from "../../core/cli/terminal/session_output.ts";
import { formatRate } from "../../core/cli/values/quantities.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import { type PathLimit, roundPath } from "../../core/protocol/path_state.ts";
import type { Leaver, Presence } from "../../multicast/host/standing_host.ts";
import type { ChatEvent } from "../host/chat_host.ts";

/** Columns of `HH:MM:SS `. */
const TIME_COLUMNS = 9;

/** People hear for whom the chat waits once in so many milliseconds: while a group of many starts,
 * that changes all the time. */
const WAITING_PAUSE_MS = 1000;

/** Prints. Lines are results; what else happens is a notice. */
export class ChatOutput extends SessionOutput implements Disposable {
  /** Whether people know that they are in the chat. */
  #hasBegun = false;
  /** Everybody who has been in it. */
  readonly #known = new Set<string>();
  /** The missing members, and the latest notice about them. */
  #missing: readonly string[] = [];
  #toldMissing = "";
  #missingTimer: ReturnType<typeof setTimeout> | undefined;

  /** Reports an event. */
  report(event: ChatEvent): void {
    switch (event.type) {
      case "listening": {
        const address = formatAddress(event.address);
        this.event({ event: "listening", address });
        return this.notice(`${this.self} receives at ${address} (UDP)`);
      }
      case "waiting":
        this.event({ event: "waiting", for: event.names });
        return this.#tellMissing(event.names);
      case "unanswered":
        this.event({ event: "unanswered", names: event.names });
        return this.notice(
          `No answer from ${nameList(event.names)}: gone, or behind a firewall?`,
        );
      case "view":
        return this.#view(event);
      case "deliver": {
        const { sender, seq, text } = event;
        this.event({ event: "deliver", sender, seq, text });
        const line = this.spoken(sender, text, TIME_COLUMNS);
        return this.terminal.result(this.interactive ? this.#timed(line) : line);
      }
      case "earlier": {
        const { sender, seq, text } = event;
        this.event({ event: "earlier", sender, seq, text });
        return this.notice(`Earlier, ${printable(sender)}: ${printable(text)}`);
      }
      case "silent":
      case "heard": // People hear of it by the next event.
        return this.event({ event: event.type, name: event.name });
      case "blocked":
        this.event({ event: "blocked", for: event.names });
        if (event.names.length > 0) {
          const others = nameList(event.names);
          this.notice(`You are cut off from ${others}; your lines are kept, and sent later`);
        } else if (this.#hasBegun) this.notice("Lines appear again");
        return;
      case "outside":
        this.event({ event: "outside" });
        this.#hasBegun = false;
        return this.notice("The others have gone on without you; asking them to let you in again");
      case "warning":
        this.event({ event: "warning", reason: event.reason });
        return this.complain(event.reason);
    }
  }

  /** Says something to people that is no line of the chat; on screen, lines have times. */
  override notice(text: string): void {
    if (this.interactive) this.terminal.say(this.#marked(this.terminal.dim("* "), text));
    else this.terminal.notice(text);
  }

  /** Says that the user is leaving, with so many lines that have to be delivered first. If the chat
   * begins after this, it isn't reported. */
  goodbye(underWay: number): void {
    this.#hasBegun = true;
    const rest = underWay === 0 ? "" : `; lines still to be delivered: ${underWay}`;
    this.notice(`Saying goodbye${rest}`);
  }

  /** Says how many of the own lines nobody else has seen. */
  undelivered(lines: number): void {
    this.event({ event: "undelivered", lines });
    const which = lines === 1 ? "your last line was" : `your last ${lines} lines were`;
    this.complain(`${which} not delivered to anybody else`);
  }

  /** Says what somebody has asked for: on screen also with `--quiet`. */
  answer(text: string): void {
    if (this.interactive) this.terminal.result(this.#marked(this.terminal.dim("* "), text));
    else this.terminal.notice(text);
  }

  /** Says that something is wrong. */
  complain(text: string): void {
    if (!this.interactive) this.terminal.warn(text);
    else this.terminal.result(this.#marked(this.terminal.red("! "), printable(text)));
  }

  /** Answers `/who`. */
  who(everybody: readonly Presence[]): void {
    const members = everybody.map(({ name, state, self, path }) => ({
      name,
      state,
      self,
      ...(path === undefined ? {} : { path: roundPath(path) }),
    }));
    this.event({ event: "who", members });
    this.answer(describePresence(everybody));
  }

  /** Whether lines are generated, and how many a second (0 for none). */
  generating(perSecond: number): void {
    this.event({ event: "generating", perSecond });
    this.answer(
      perSecond === 0 ? "Not generating lines" : `Generating lines, ${formatRate(perSecond)}`,
    );
  }

  /** The commands. */
  override help(commands: SessionCommands<never>): void {
    for (const line of commands.help) this.answer(`/${line}`);
    this.answer("Everything else is sent to everyone; to begin a line with /, type //");
  }

  /** Stops notices that are still due. */
  [Symbol.dispose](): void {
    clearTimeout(this.#missingTimer);
  }

  #marked(mark: string, text: string): string {
    return this.#timed(`${mark}${this.wrapped(text, TIME_COLUMNS + 2)}`);
  }

  #timed(text: string): string {
    const time = new Date().toTimeString().slice(0, "HH:MM:SS".length);
    return `${this.terminal.dim(time)} ${text}`;
  }

  /** Tells at once, and then the latest after a pause. */
  #tellMissing(names: readonly string[]): void {
    this.#missing = names;
    if (this.#missingTimer !== undefined) return;
    this.#missingTimer = setTimeout(() => {
      this.#missingTimer = undefined;
      if (this.#missing !== names) this.#tellMissing(this.#missing);
    }, WAITING_PAUSE_MS);
    const notice = `Waiting for ${nameList(names)}`;
    if (names.length === 0 || notice === this.#toldMissing) return;
    this.#toldMissing = notice;
    this.notice(notice);
  }

  #view({ number, members, joined, departed }: Extract<ChatEvent, { type: "view" }>): void {
    const left = departed.map(({ name }) => name);
    this.event({ event: "view", number, members, joined, left, departed });
    clearTimeout(this.#missingTimer);
    this.#missingTimer = undefined;
    this.#toldMissing = "";
    this.colors.meet(members);
    const isKnown = (name: string) => this.#known.has(name);
    if (this.#hasBegun) {
      this.#tellDeparted(departed);
      this.#tell(joined.filter(isKnown), "is back", "are back");
      this.#tell(joined.filter((name) => !isKnown(name)), "has joined", "have joined");
    } else {
      const others = members.filter((name) => name !== this.self);
      const company = others.length === 0 ? ", alone so far" : ` with ${nameList(others)}`;
      const hint = isKnown(this.self) ? "" : "; /help lists the commands";
      this.notice(`You are ${isKnown(this.self) ? "back " : ""}in the chat${company}${hint}`);
    }
    this.#hasBegun = true;
    for (const name of members) this.#known.add(name);
  }

  #tellDeparted(departed: readonly Leaver[]): void {
    const those = (why: Leaver["why"]) =>
      departed.filter((each) => each.why === why).map(({ name }) => name);
    this.#tell(those("left"), "has left", "have left");
    this.#tell(those("ended"), "has gone without a goodbye", "have gone without a goodbye");
    this.#tell(those("silent"), "can't be heard any more", "can't be heard any more");
  }

  #tell(names: readonly string[], one: string, several: string): void {
    if (names.length > 0) this.notice(`${nameList(names)} ${names.length === 1 ? one : several}`);
  }
}

const REMARKS: Readonly<Record<Exclude<Presence["state"], "here">, string>> = {
  silent: "silent",
  left: "has left",
  missing: "missing",
};

/** The members, for `/who`: `alice (you), bob (73 ms), carol (silent)`. */
function describePresence(everybody: readonly Presence[]): string {
  return everybody.map(({ name, state, self, path }) => {
    const remarks = self ? ["you"] : state === "here" ? describePath(path) : [REMARKS[state]];
    return nameList([name]) + (remarks.length === 0 ? "" : ` (${remarks.join(", ")})`);
  }).join(", ");
}

/** What people may want to know of the way to somebody: how long a line takes there and back, and why
 * it may take longer. */
function describePath(path: Presence["path"]): string[] {
  if (path === undefined) return [];
  const { roundTripMs, lostRate, limitedBy } = path;
  return [
    ...(roundTripMs === null ? [] : [`${Math.max(1, Math.round(roundTripMs))} ms`]),
    ...(lostRate < LOST_RATE ? [] : [`${Math.round(100 * lostRate)} % lost`]),
    ...LIMITS[limitedBy] ?? [],
  ];
}

/** Less is not worth a word. */
const LOST_RATE = 0.01;

const LIMITS: Readonly<Partial<Record<PathLimit, readonly string[]>>> = {
  path: ["slow network"],
  receiver: ["can't keep up"],
};
