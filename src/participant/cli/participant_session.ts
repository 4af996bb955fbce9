/**
 * A participant's command session: executes the commands from the terminal or a script one at a
 * time, and responds to each once.
 */

import { inputError, UsageError } from "../../cli/exit_codes.ts";
import { SessionCommands } from "../../cli/terminal/session_commands.ts";
import { parseWholeNumber } from "../../cli/values/numbers.ts";
import { MAX_TEXT_BYTES } from "../../persistent/protocol/messages.ts";
import type { MsendOutcome } from "../host/participant_events.ts";
import type {
  CommandOutcome,
  ParticipantEvent,
  ParticipantHost,
} from "../host/participant_host.ts";
import { describeRoute, type ParticipantOutput } from "./participant_output.ts";

/** How long `quit` waits for the coordinator. */
const QUIT_TIMEOUT_MS = 5000;

const PORT_MAX = 65_535;

/** The part of the participant's host that a session uses. */
export type SessionHost = Pick<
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
  | "cancel"
  | "stopRetryingLog"
>;

export const PARTICIPANT_COMMANDS: SessionCommands<ParticipantSession> = new SessionCommands({
  join: {
    takes: "[port]",
    does: "become a member, or come back",
    run: (session, rest) => session.goOnline("join", rest),
  },
  register: {
    takes: "[port]",
    does: "start a new membership",
    run: (session, rest) => session.goOnline("register", rest),
  },
  deregister: { does: "end the membership", run: (session) => session.deregister() },
  disconnect: {
    does: "go offline; messages are kept as long as td allows",
    run: (session) => session.disconnect(),
  },
  reconnect: {
    takes: "[port]",
    does: "come back, and get what was missed",
    run: (session, rest) => session.goOnline("reconnect", rest),
  },
  msend: {
    takes: "[message]",
    does: "multicast a message; while offline, queue it",
    run: (session, rest) => session.msend(rest),
  },
  status: {
    does: "show the participant's and the coordinator's state",
    run: (session) => session.status(),
  },
  help: { does: "show the commands", run: ({ output }) => output.help(PARTICIPANT_COMMANDS) },
  quit: { does: "disconnect if online, and exit", run: (session) => session.leave() },
});

export class ParticipantSession {
  readonly output: ParticipantOutput;
  readonly #port: SessionHost;
  readonly #encoder = new TextEncoder();
  readonly #quit = Promise.withResolvers<void>();
  #last: Promise<unknown> = Promise.resolve();
  /** A description of how messages arrive. */
  #route = "";
  /** Whether a command is waiting for the coordinator without a timeout. */
  #isWaiting = false;
  /** Whether to join again if the coordinator marks the member offline. */
  #isJoined = false;
  #hasEnded = false;
  /** Whether the input has ended. The session then continues only while messages may arrive. */
  #isInputEnded = false;

  constructor(port: SessionHost, output: ParticipantOutput) {
    this.#port = port;
    this.output = output;
  }

  /** Resolves after `quit` or its equivalent. */
  get quit(): Promise<void> {
    return this.#quit.promise;
  }

  /** Handles an event from the participant's host. */
  handleEvent(event: ParticipantEvent): void {
    if (event.type === "listening") this.#route = describeRoute(event.address);
    if (event.type === "outbound") this.#route = describeRoute(null);
    this.output.report(event);
    if (event.type !== "changed" || event.state === "online") return;
    if (event.why !== "replaced") void this.#enqueue(() => this.#goOnlineAgain());
    if (this.#isInputEnded) void this.endOfInput();
  }

  /** Executes a command line after all earlier ones. Resolves once it has been answered. */
  feed(line: string): Promise<void> {
    // Only an interactive user can quit during another command, since a script's next line would
    // wait.
    if (line.trim() === "quit") {
      this.#port.stopRetryingLog();
      if (this.#isWaiting) this.#port.cancel();
    }
    return this.#enqueue(() => PARTICIPANT_COMMANDS.execute(line, this));
  }

  /** Handles the end of the input. Quits unless messages may still arrive. */
  endOfInput(): Promise<void> {
    this.#isInputEnded = true;
    return this.#enqueue(async () => {
      if (this.#port.state === "online") return;
      if (this.output.refused > 0) {
        this.output.warn(`${this.output.self} isn't online, and there are no more commands`);
      }
      await this.disconnectAndQuit();
    });
  }

  /** Like `quit`, but cancels the running command instead of waiting for it. */
  async stop(): Promise<void> {
    this.#hasEnded = true;
    this.#port.stopRetryingLog();
    this.#port.cancel();
    await this.#last;
    this.#hasEnded = false;
    await this.disconnectAndQuit();
  }

  /** Runs `join`, `register` or `reconnect`. */
  async goOnline(command: "join" | "register" | "reconnect", rest: string): Promise<void> {
    const port = parsePort(rest);
    this.#isWaiting = true;
    const outcome = await this.#port[command](port).finally(() => this.#isWaiting = false);
    if (outcome.ok) this.#isJoined = command === "join";
    const describe = (seq: number) =>
      `${command}ed, ${this.#route}; you will get the messages after ${seq}`;
    this.#respond(command, outcome, describe);
    if (outcome.ok && this.#port.queued > 0 && !this.#hasEnded) await this.#port.sendQueued();
  }

  async deregister(): Promise<void> {
    this.#respond(
      "deregister",
      await this.#retryAfterRestore(() => this.#port.deregister()),
      () => "deregistered",
    );
  }

  async disconnect(): Promise<void> {
    const summary = "disconnected; the coordinator keeps messages for you, as long as td allows";
    this.#respond(
      "disconnect",
      await this.#retryAfterRestore(() => this.#port.disconnect()),
      () => summary,
    );
  }

  /** Multicasts the text after one space verbatim, or an empty message if there is none. */
  async msend(rest: string): Promise<void> {
    // After a tab, it would be ambiguous whether the tab is part of the message.
    if (!/^( |$)/.test(rest)) throw new UsageError(PARTICIPANT_COMMANDS.describeUnknown("msend"));
    const payload = this.#encoder.encode(rest.slice(1));
    if (payload.length > MAX_TEXT_BYTES) {
      throw new UsageError(`a message has at most ${MAX_TEXT_BYTES} bytes`);
    }
    const outcome = await this.#retryAfterRestore(() => this.#port.msend(payload), this.#isJoined);
    if (!("waiting" in outcome)) {
      return this.#respond("msend", outcome, (seq) => `message ${seq} is stored`);
    }
    const { waiting } = outcome;
    const summary = `queued; it goes out after join${
      waiting === 1 ? "" : `, as the last of ${waiting}`
    }`;
    this.output.ok("msend", summary, { queued: true, waiting });
  }

  async status(): Promise<void> {
    this.output.status(await this.#port.status());
  }

  /** Quits after a last attempt to send the queued messages. */
  async leave(): Promise<void> {
    const hasQueued = this.#port.state === "online" && this.#port.queued > 0;
    await this.disconnectAndQuit(hasQueued ? await this.#port.sendQueued() : null);
  }

  /**
   * Disconnects and quits, so that the coordinator knows when the member went offline.
   *
   * @param failure The error to respond with instead of ok.
   */
  async disconnectAndQuit(failure: string | null = null): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#port.stopRetryingLog();
    if (this.#port.state === "online") {
      const outcome = await this.#port.disconnect(QUIT_TIMEOUT_MS);
      // If the participant turned out not to be a member, there is nothing to disconnect.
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

  /**
   * Goes online again after the coordinator ended the session, for example because this machine
   * slept or the store was lost or restored.
   */
  async #goOnlineAgain(): Promise<void> {
    if (this.#port.state === "online") return;
    if (this.#isJoined) await this.goOnline("join", "");
    else await this.#resume();
  }

  #resume(mayRejoin = false): Promise<boolean> {
    this.#isWaiting = true;
    return (mayRejoin ? this.#port.rejoin() : this.#port.resume()).finally(() =>
      this.#isWaiting = false
    );
  }

  /**
   * Retries a command that was refused because a restore had undone the session.
   *
   * @param mayRejoin Whether to retry even without evidence of a restore, with a new membership if
   * necessary.
   */
  async #retryAfterRestore<T extends MsendOutcome>(
    command: () => Promise<T>,
    mayRejoin = false,
  ): Promise<T> {
    const outcome = await command();
    if (outcome.ok || outcome.standing === undefined) return outcome;
    const isBack = await this.#resume(mayRejoin && outcome.standing !== "replaced");
    return isBack ? await command() : outcome;
  }

  #enqueue(action: () => Promise<void>): Promise<void> {
    const done = this.#last.then(async () => {
      if (!this.#hasEnded) await action();
    });
    this.#last = done;
    return done;
  }

  #respond(command: string, outcome: CommandOutcome, describe: (seq: number) => string): void {
    if (!outcome.ok) this.output.refuse(command, outcome.reason);
    else this.output.ok(command, describe(outcome.seq), outcomeFields(command, outcome.seq));
  }
}

/**
 * `seq` is a message's own sequence number only for `msend`. For the other commands, delivery
 * starts after it.
 */
function outcomeFields(command: string, seq: number): Readonly<Record<string, unknown>> {
  if (command === "msend") return { seq };
  return ["join", "register", "reconnect"].includes(command) ? { after: seq } : {};
}

/** Parses the optional port after a command. */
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
 * Splits the text of `--exec` into lines at line breaks and semicolons. `\;` is a literal semicolon
 * and `\\` a backslash. Any other backslash is literal.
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
