/**
 * One participant's user: does what is typed or read, a command after the other, and answers each
 * once.
 *
 * @module
 */

import type {
  CommandOutcome,
  ParticipantEvent,
  ParticipantHost,
} from "../host/participant_host.ts";
import type { MsendOutcome } from "../host/participant_news.ts";
import { MAX_TEXT_BYTES } from "../protocol/messages.ts";
import { describeRoute, type ParticipantOutput } from "./participant_output.ts";
import { SessionCommands } from "../../core/cli/terminal/session_commands.ts";
import { inputError, UsageError } from "../../core/cli/exit_codes.ts";
import { parseWholeNumber } from "../../core/cli/values/numbers.ts";

/** How long `quit` waits for the coordinator, in milliseconds. */
const GOODBYE_MS = 5000;

const PORT_MAX = 65_535;

/** What a session needs of a participant. */
export type ParticipantPort = Pick<
  ParticipantHost,
  | "state"
  | "queued"
  | "sendQueued"
  | "join"
  | "register"
  | "reconnect"
  | "resume"
  | "rejoin"
  | "disconnect"
  | "deregister"
  | "msend"
  | "status"
  | "giveUp"
  | "stopRetryingLog"
>;

/** What people and scripts tell a participant to do. */
export const PARTICIPANT_COMMANDS: SessionCommands<ParticipantSession> = new SessionCommands({
  join: {
    takes: "[port]",
    does: "become a member, or come back",
    run: (session, rest) => session.listen("join", rest),
  },
  register: {
    takes: "[port]",
    does: "start a new membership",
    run: (session, rest) => session.listen("register", rest),
  },
  deregister: { does: "end the membership", run: (session) => session.deregister() },
  disconnect: {
    does: "go offline; messages are kept as long as td allows",
    run: (session) => session.disconnect(),
  },
  reconnect: {
    takes: "[port]",
    does: "come back, and get what was missed",
    run: (session, rest) => session.listen("reconnect", rest),
  },
  msend: {
    takes: "[message]",
    does: "multicast a message; while offline, queue it",
    run: (session, rest) => session.msend(rest),
  },
  status: {
    does: "show the state, and what the coordinator says",
    run: (session) => session.status(),
  },
  help: { does: "show the commands", run: ({ output }) => output.help(PARTICIPANT_COMMANDS) },
  quit: { does: "disconnect if online, and exit", run: (session) => session.leave() },
});

/** Does commands. */
export class ParticipantSession {
  readonly output: ParticipantOutput;
  readonly #port: ParticipantPort;
  readonly #encoder = new TextEncoder();
  readonly #quit = Promise.withResolvers<void>();
  #last: Promise<unknown> = Promise.resolve();
  /** How messages come, in words. */
  #route = "";
  /** A command waits for the coordinator, for as long as it takes. */
  #isWaiting = false;
  /** Whether to join again if the coordinator puts it offline. */
  #isJoined = false;
  #hasEnded = false;
  /** No more commands will come, so it is only worth going on while messages may. */
  #isFed = false;

  constructor(port: ParticipantPort, output: ParticipantOutput) {
    this.#port = port;
    this.output = output;
  }

  /** Resolves after `quit`, and what counts as one. */
  get quit(): Promise<void> {
    return this.#quit.promise;
  }

  /** Follows what happens to the participant. */
  follow(event: ParticipantEvent): void {
    if (event.type === "listening") this.#route = describeRoute(event.address);
    if (event.type === "outbound") this.#route = describeRoute(null);
    this.output.report(event);
    if (event.type !== "changed" || event.state === "online") return;
    if (event.why !== "replaced") void this.#after(() => this.#comeBack());
    if (this.#isFed) void this.endOfInput();
  }

  /** Does what a line says, after all before it. Resolves when it is answered. */
  feed(line: string): Promise<void> {
    // Only a person can say so now: the next line of a script would wait.
    if (line.trim() === "quit") {
      this.#port.stopRetryingLog();
      if (this.#isWaiting) this.#port.giveUp();
    }
    return this.#after(() => PARTICIPANT_COMMANDS.obey(line, this));
  }

  /** No more lines will come. Ends unless messages may still come. */
  endOfInput(): Promise<void> {
    this.#isFed = true;
    return this.#after(async () => {
      if (this.#port.state === "online") return;
      if (this.output.refused > 0) {
        this.output.warn(`${this.output.self} isn't online, and there are no more commands`);
      }
      await this.goodbye();
    });
  }

  /** The same as `quit`, but after no other command: that under way is given up. */
  async stop(): Promise<void> {
    this.#hasEnded = true;
    this.#port.stopRetryingLog();
    this.#port.giveUp();
    await this.#last;
    this.#hasEnded = false;
    await this.goodbye();
  }

  /** Becomes a member, or comes back, and gets messages. */
  async listen(command: "join" | "register" | "reconnect", rest: string): Promise<void> {
    const port = parsePort(rest);
    this.#isWaiting = true;
    const outcome = await this.#port[command](port).finally(() => this.#isWaiting = false);
    if (outcome.ok) this.#isJoined = command === "join";
    const describe = (seq: number) =>
      `${command}ed, ${this.#route}; you will get the messages after ${seq}`;
    this.#answer(command, outcome, describe);
    if (outcome.ok && this.#port.queued > 0 && !this.#hasEnded) await this.#port.sendQueued();
  }

  /** Ends the membership. */
  async deregister(): Promise<void> {
    this.#answer(
      "deregister",
      await this.#despiteRestore(() => this.#port.deregister()),
      () => "deregistered",
    );
  }

  /** Goes offline for a while. */
  async disconnect(): Promise<void> {
    const summary = "disconnected; the coordinator keeps messages for you, as long as td allows";
    this.#answer(
      "disconnect",
      await this.#despiteRestore(() => this.#port.disconnect()),
      () => summary,
    );
  }

  /** Multicasts what follows one space as it stands, whatever it says; an empty message if there is
   * nothing. */
  async msend(rest: string): Promise<void> {
    // With a tab in front: is that a part of the message?
    if (!/^( |$)/.test(rest)) throw new UsageError(PARTICIPANT_COMMANDS.unknown("msend"));
    const payload = this.#encoder.encode(rest.slice(1));
    if (payload.length > MAX_TEXT_BYTES) {
      throw new UsageError(`a message has at most ${MAX_TEXT_BYTES} bytes`);
    }
    const outcome = await this.#despiteRestore(() => this.#port.msend(payload), this.#isJoined);
    if (!("waiting" in outcome)) {
      return this.#answer("msend", outcome, (seq) => `message ${seq} is stored`);
    }
    const { waiting } = outcome;
    const summary = `queued; it goes out after join${
      waiting === 1 ? "" : `, as the last of ${waiting}`
    }`;
    this.output.ok("msend", summary, { queued: true, waiting });
  }

  /** Shows the participant's status. */
  async status(): Promise<void> {
    this.output.status(await this.#port.status());
  }

  /** Says goodbye after a last attempt to send what is queued. */
  async leave(): Promise<void> {
    const isBehind = this.#port.state === "online" && this.#port.queued > 0;
    await this.goodbye(isBehind ? await this.#port.sendQueued() : null);
  }

  /** Says goodbye, so that the coordinator knows when the member went offline.
   *
   * @param failure What is to be answered instead of ok. */
  async goodbye(failure: string | null = null): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#port.stopRetryingLog();
    if (this.#port.state === "online") {
      const outcome = await this.#port.disconnect(GOODBYE_MS);
      // If it has turned out not to be a member, it needn't say goodbye.
      if (!outcome.ok && this.#port.state === "online") {
        failure ??=
          `the coordinator wasn't told that ${this.output.self} is leaving: ${outcome.reason}`;
      }
    }
    this.output.remindOfQueue(this.#port.queued);
    if (failure === null) this.output.ok("quit", "goodbye");
    else this.output.refuse("quit", failure);
    this.#quit.resolve();
  }

  /** The coordinator gave it up while this machine slept, for instance, or its store was lost or restored. */
  async #comeBack(): Promise<void> {
    if (this.#port.state === "online") return;
    if (this.#isJoined) await this.listen("join", "");
    else await this.#resume();
  }

  #resume(mayRejoin = false): Promise<boolean> {
    this.#isWaiting = true;
    return (mayRejoin ? this.#port.rejoin() : this.#port.resume()).finally(() =>
      this.#isWaiting = false
    );
  }

  /** Repeats a command that was refused because a restore had undone the session.
   *
   * @param mayRejoin Whether to do so even if nothing shows a restore, with a new membership if need be. */
  async #despiteRestore<T extends MsendOutcome>(
    command: () => Promise<T>,
    mayRejoin = false,
  ): Promise<T> {
    const outcome = await command();
    if (outcome.ok || outcome.standing === undefined) return outcome;
    const isBack = await this.#resume(mayRejoin && outcome.standing !== "replaced");
    return isBack ? await command() : outcome;
  }

  #after(act: () => Promise<void>): Promise<void> {
    const done = this.#last.then(async () => {
      if (!this.#hasEnded) await act();
    });
    this.#last = done;
    return done;
  }

  #answer(command: string, outcome: CommandOutcome, describe: (seq: number) => string): void {
    if (!outcome.ok) this.output.refuse(command, outcome.reason);
    else this.output.ok(command, describe(outcome.seq), factsOf(command, outcome.seq));
  }
}

/** `seq` is a message's own number only where one was sent; elsewhere what will come is above it. */
function factsOf(command: string, seq: number): Readonly<Record<string, unknown>> {
  if (command === "msend") return { seq };
  return ["join", "register", "reconnect"].includes(command) ? { after: seq } : {};
}

/** The port that follows a command, if there is one. */
function parsePort(text: string): number | undefined {
  const [digits, ...others] = text.split(/\s+/).filter((word) => word !== "");
  if (digits === undefined) return undefined;
  if (others.length > 0) throw new UsageError("only a port can follow");
  try {
    return parseWholeNumber(digits, { min: 0, max: PORT_MAX });
  } catch (error) {
    throw inputError(error);
  }
}

/**
 * Cuts the text of `--exec` into lines: at line breaks and semicolons. `\;` is a semicolon that
 * doesn't cut, `\\` a backslash; before all else a backslash is just that.
 */
export function splitCommands(script: string): string[] {
  const lines = [""];
  for (const [piece, escaped] of script.matchAll(/\\([;\\])|\r?\n|[^]/g)) {
    if (escaped !== undefined) lines[lines.length - 1] += escaped;
    else if (piece === ";" || piece.endsWith("\n")) lines.push("");
    else lines[lines.length - 1] += piece;
  }
  return lines.filter((line) => line.trim() !== "");
}
