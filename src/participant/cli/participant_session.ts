/**
 * A participant's command session: executes the commands from the terminal or a script one at a
 * time, and prints one response for each.
 */

import { UsageError, withInputError } from "../../cli/exit_codes.ts";
import { commandName, SessionCommands } from "../../cli/terminal/session_commands.ts";
import { formatSeconds, parseWholeNumber } from "../../cli/values/numbers.ts";
import { MAX_PAYLOAD_BYTES } from "../../persistent/protocol/messages.ts";
import type { CommandOutcome } from "../../persistent/protocol/participant_commands.ts";
import type { MsendOutcome } from "../host/participant_events.ts";
import type { ParticipantEvent, ParticipantHost } from "../host/participant_host.ts";
import { describeRoute, type ParticipantOutput } from "./participant_output.ts";

/** How long `quit` waits for the coordinator. */
const QUIT_TIMEOUT_MS = 5000;

const MAX_PORT = 65_535;

/** The part of the participant's host that a session uses. */
export type SessionHost = Pick<
  ParticipantHost,
  | "state"
  | "queued"
  | "isPortForwarded"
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
  | "fetchTdMs"
  | "cancel"
  | "stopRetryingLog"
>;

export const PARTICIPANT_COMMANDS: SessionCommands<ParticipantSession> = new SessionCommands({
  register: {
    argumentSyntax: "[PORT]",
    description: "join the group, and receive messages on this port",
    run: (session, argumentText) => session.goOnline("register", argumentText),
  },
  deregister: {
    description: "leave the group for good",
    synonyms: ["unregister", "leave"],
    run: (session) => session.deregister(),
  },
  disconnect: {
    description: "go offline; the coordinator keeps your messages for a while (td)",
    run: (session) => session.disconnect(),
  },
  reconnect: {
    argumentSyntax: "[PORT]",
    description: "go online again, and receive the missed messages",
    run: (session, argumentText) => session.goOnline("reconnect", argumentText),
  },
  msend: {
    argumentSyntax: "[MESSAGE]",
    description: "multicast a message; while offline, queue it",
    synonyms: ["say", "multicast", "broadcast"],
    run: (session, argumentText) => session.msend(argumentText),
  },
  join: {
    argumentSyntax: "[PORT]",
    description: "register the first time, and reconnect after that",
    synonyms: ["connect"],
    run: (session, argumentText) => session.goOnline("join", argumentText),
  },
  status: {
    description: "show the participant's and the coordinator's state",
    run: (session) => session.status(),
  },
  help: {
    description: "show the commands",
    run: ({ output }) => output.help(PARTICIPANT_COMMANDS),
  },
  quit: {
    description: "disconnect if online, and exit",
    run: (session) => session.sendQueueAndQuit(),
  },
}, { textCommand: "msend" });

export class ParticipantSession {
  readonly output: ParticipantOutput;
  readonly #host: SessionHost;
  readonly #encoder = new TextEncoder();
  readonly #quitDone = Promise.withResolvers<void>();
  #commandChain: Promise<unknown> = Promise.resolve();
  #routeDescription = "";
  /** Whether a command is waiting for the coordinator without a timeout. */
  #isWaitingForCoordinator = false;
  /** Whether to join again if the coordinator marks the member offline. */
  #shouldRejoin = false;
  /** The port that the user gave for the session, if any. It may be the only open one. */
  #portText = "";
  #hasQuit = false;
  /** Whether the input has ended. The session then continues only while messages may arrive. */
  #hasInputEnded = false;
  /** Whether the next typed line is the message of an `msend`. */
  #isAskingForMessage = false;

  constructor(host: SessionHost, output: ParticipantOutput) {
    this.#host = host;
    this.output = output;
  }

  /** Resolves once the session has quit, whether by `quit`, a signal or the end of the input. */
  get quit(): Promise<void> {
    return this.#quitDone.promise;
  }

  /** Handles an event from the participant's host. */
  handleEvent(event: ParticipantEvent): void {
    if (event.type === "listening") this.#routeDescription = describeRoute(event.address);
    if (event.type === "outbound") this.#routeDescription = describeRoute(null);
    this.output.report(event);
    if (event.type !== "changed" || event.state === "online") return;
    if (event.why !== "replaced") void this.#enqueue(() => this.#goOnlineAgain());
    if (this.#hasInputEnded) void this.handleEndOfInput();
  }

  /**
   * Executes a command line after all earlier ones. Resolves once its response has been printed.
   */
  executeLine(line: string): Promise<void> {
    // `quit` interrupts the running command. This only happens in interactive use, since a script's
    // next line isn't read until the command finishes.
    if (commandName(line) === "quit") {
      this.#host.stopRetryingLog();
      if (this.#isWaitingForCoordinator) this.#host.cancel();
    }
    return this.#enqueue(() => PARTICIPANT_COMMANDS.execute(line, this));
  }

  /** Like {@linkcode executeLine}, but `msend` alone asks for its message. */
  async executeTypedLine(line: string): Promise<void> {
    const isMessage = this.#isAskingForMessage;
    this.#isAskingForMessage = !isMessage && commandName(line) === "msend";
    if (this.#isAskingForMessage) this.output.askForMessage();
    else if (!isMessage) await this.executeLine(line);
    else if (line.trim() === "") this.output.ok("msend", "nothing was sent");
    else await this.executeLine(`msend ${line}`);
  }

  /** Handles the end of the input. Quits unless messages may still arrive. */
  handleEndOfInput(): Promise<void> {
    this.#hasInputEnded = true;
    return this.#enqueue(async () => {
      if (this.#host.state === "online") return;
      if (this.output.rejectedCount > 0) {
        this.output.warn(`${this.output.self} isn't online, and there are no more commands`);
      }
      await this.disconnectAndQuit();
    });
  }

  /** Like `quit`, but cancels the running command instead of waiting for it. */
  async stop(): Promise<void> {
    this.#hasQuit = true;
    this.#host.stopRetryingLog();
    this.#host.cancel();
    await this.#commandChain;
    this.#hasQuit = false;
    await this.disconnectAndQuit();
  }

  /** Runs `join`, `register` or `reconnect`. */
  async goOnline(command: "join" | "register" | "reconnect", argumentText: string): Promise<void> {
    const port = parsePort(argumentText);
    this.#isWaitingForCoordinator = true;
    const outcome = await this.#host[command](port).finally(() =>
      this.#isWaitingForCoordinator = false
    );
    if (outcome.ok) {
      this.#shouldRejoin = command === "join";
      this.#portText = argumentText;
    }
    const describeSuccess = (seq: number) => {
      const natNote = this.#host.isPortForwarded ? " behind this machine's public address" : "";
      const nextStep = command === "register"
        ? "type `msend MESSAGE` to multicast"
        : `receiving from message ${seq + 1} on`;
      return `${command}ed, ${this.#routeDescription}${natNote}; ${nextStep}`;
    };
    this.#respond(command, outcome, describeSuccess);
    if (outcome.ok && this.#host.queued > 0 && !this.#hasQuit) await this.#host.sendQueued();
  }

  async deregister(): Promise<void> {
    this.#respond(
      "deregister",
      await this.#retryAfterRestore(() => this.#host.deregister()),
      () => "deregistered",
    );
  }

  async disconnect(): Promise<void> {
    const outcome = await this.#retryAfterRestore(() => this.#host.disconnect());
    // A script that reads no text shouldn't wait for another request.
    const tdMs = outcome.ok && this.output.showsText ? await this.#host.fetchTdMs() : null;
    const messages = tdMs === null
      ? "the missed messages that haven't expired"
      : `the messages of the last ${formatSeconds(tdMs)} s`;
    this.#respond("disconnect", outcome, () => `disconnected; \`reconnect PORT\` gets ${messages}`);
  }

  /**
   * Multicasts everything after the first space, verbatim. Without an argument, multicasts an empty
   * message.
   */
  async msend(argumentText: string): Promise<void> {
    // After a tab, it would be ambiguous whether the tab is part of the message.
    if (!/^( |$)/.test(argumentText)) {
      throw new UsageError("expected a space before the message");
    }
    const payload = this.#encoder.encode(argumentText.slice(1));
    if (payload.length > MAX_PAYLOAD_BYTES) {
      throw new UsageError(`a message must not exceed ${MAX_PAYLOAD_BYTES} bytes`);
    }
    const outcome = await this.#retryAfterRestore(
      () => this.#host.msend(payload),
      this.#shouldRejoin,
    );
    if (!("waiting" in outcome)) {
      return this.#respond("msend", outcome, (seq) => `message ${seq} is stored`);
    }
    const { waiting: queuedCount } = outcome;
    const summary = "queued; it will be sent when you reconnect" +
      (queuedCount === 1 ? "" : `, as the last of ${queuedCount}`);
    this.output.ok("msend", summary, { queued: true, waiting: queuedCount });
  }

  async status(): Promise<void> {
    this.output.reportStatus(await this.#host.status());
  }

  /** Quits after a last attempt to send the queued messages. */
  async sendQueueAndQuit(): Promise<void> {
    const hasQueued = this.#host.state === "online" && this.#host.queued > 0;
    await this.disconnectAndQuit(hasQueued ? await this.#host.sendQueued() : null);
  }

  /**
   * Disconnects, so that the coordinator knows when the member went offline, and then quits.
   *
   * @param failure An error to print as the response instead of "ok".
   */
  async disconnectAndQuit(failure: string | null = null): Promise<void> {
    if (this.#hasQuit) return;
    this.#hasQuit = true;
    this.#host.stopRetryingLog();
    if (this.#host.state === "online") {
      const outcome = await this.#host.disconnect(QUIT_TIMEOUT_MS);
      // If the participant turned out not to be a member, there is nothing to disconnect.
      if (!outcome.ok && this.#host.state === "online") {
        failure ??=
          `the coordinator wasn't notified that ${this.output.self} is leaving: ${outcome.reason}`;
      }
    }
    this.output.printQueueReminder(this.#host.queued);
    if (failure === null) this.output.ok("quit", "goodbye");
    else this.output.reject("quit", failure);
    this.#quitDone.resolve();
  }

  /**
   * Goes online again after the coordinator ended the session, for example because this machine
   * slept or the store was lost or restored.
   */
  async #goOnlineAgain(): Promise<void> {
    if (this.#host.state === "online") return;
    if (this.#shouldRejoin) await this.goOnline("join", this.#portText);
    else await this.#resume();
  }

  #resume(mayRejoin = false): Promise<boolean> {
    this.#isWaitingForCoordinator = true;
    return (mayRejoin ? this.#host.rejoin() : this.#host.resume()).finally(() =>
      this.#isWaitingForCoordinator = false
    );
  }

  /**
   * Runs a command, and retries it if it was refused because the coordinator's store was restored
   * to a state without this session.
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
    const isOnlineAgain = await this.#resume(mayRejoin && outcome.standing !== "replaced");
    return isOnlineAgain ? await command() : outcome;
  }

  #enqueue(action: () => Promise<void>): Promise<void> {
    const completion = this.#commandChain.then(async () => {
      if (!this.#hasQuit) await action();
    });
    this.#commandChain = completion;
    return completion;
  }

  #respond(
    command: string,
    outcome: CommandOutcome,
    describeSuccess: (seq: number) => string,
  ): void {
    if (!outcome.ok) this.output.reject(command, outcome.reason);
    else this.output.ok(command, describeSuccess(outcome.seq), outcomeFields(command, outcome.seq));
  }
}

/**
 * Returns the JSON fields for a successful command. For `msend`, `seq` is the sequence number of
 * the sent message. For the commands that go online, delivery starts after `seq`.
 */
function outcomeFields(command: string, seq: number): Readonly<Record<string, unknown>> {
  if (command === "msend") return { seq };
  return ["join", "register", "reconnect"].includes(command) ? { after: seq } : {};
}

/** Parses the optional port after a command. */
function parsePort(text: string): number | undefined {
  const [digits, ...extraArguments] = text.split(/\s+/).filter((word) => word !== "");
  if (digits === undefined) return undefined;
  if (extraArguments.length > 0) throw new UsageError("expected at most one argument, a port");
  return withInputError(undefined, () => parseWholeNumber(digits, { min: 0, max: MAX_PORT }));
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
