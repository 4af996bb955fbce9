/**
 * The command session of a token ring node: runs the commands from stdin, and prints one reply to
 * each.
 */

import { SessionCommands } from "../../cli/terminal/session_commands.ts";
import type {
  CommandHandler,
  CommandListener,
  LockHandle,
  LockListener,
} from "../host/ring_lock.ts";
import type { RingHostEvent, RingNode } from "../host/ring_node.ts";
import type { QuorumReport, RingCommand } from "../wire/ring_control_messages.ts";
import type { TokenringOutput } from "./tokenring_output.ts";
import {
  RING_COMMAND_TABLE,
  type RingCommandRow,
  type RingState,
  stateAfterEvent,
  TOKEN_EXISTS,
} from "./tokenring_states.ts";

/** The part of a node that a session uses. */
export type SessionNode = Pick<
  RingNode,
  "isStarted" | "expectsStart" | "start" | "lock" | "status"
>;

export const TOKENRING_COMMANDS: SessionCommands<TokenringSession> = new SessionCommands({
  start: {
    description: "create the token if it doesn't exist yet",
    synonyms: ["token", "create"],
    run: (session) => session.runCommand("start"),
  },
  lock: {
    description: "keep the token when it arrives",
    synonyms: ["acquire", "request"],
    run: (session) => session.runCommand("lock"),
  },
  unlock: {
    description: "release the token, or stop waiting for it",
    synonyms: ["release", "pass"],
    run: (session) => session.runCommand("unlock"),
  },
  status: { description: "show this node's status", run: (session) => session.status() },
  help: { description: "show the commands", run: ({ output }) => output.help(TOKENRING_COMMANDS) },
  quit: {
    description: "pass the token on and leave the ring",
    synonyms: ["leave"],
    run: (session) => session.requestQuit(),
  },
});

const SUCCESS_MESSAGES: Readonly<Record<RingCommand, string>> = {
  // A node that has just come up can't know whether the others already have a token.
  start: "looking for the token; if there is none, the ring creates it once enough machines agree",
  lock: "waiting for the token",
  unlock: "the lock is released",
};

export class TokenringSession implements LockListener, CommandHandler {
  readonly isGuarded = false;
  readonly output: TokenringOutput;
  readonly #node: SessionNode;
  readonly #quitResolvers = Promise.withResolvers<void>();
  #state: RingState = "unstarted";
  #lockHandle: LockHandle | null = null;
  /**
   * The other process that requested the lock, kept until the lock is released; null if the request
   * was typed in this terminal.
   */
  #requester: CommandListener | null = null;

  constructor(node: SessionNode, output: TokenringOutput) {
    this.#node = node;
    this.output = output;
  }

  /** Resolves after `quit`. */
  get quit(): Promise<void> {
    return this.#quitResolvers.promise;
  }

  /** Whether the user has the lock, waits for it, or neither. */
  get state(): RingState {
    return this.#node.isStarted ? stateAfterEvent(this.#state, "started") : this.#state;
  }

  /** Prints an event from the node. */
  handleEvent(event: RingHostEvent): void {
    this.output.printEvent(event, this.#state === "waiting");
  }

  /** Runs a line of input. */
  feed(line: string): Promise<void> {
    return TOKENRING_COMMANDS.execute(line, this);
  }

  /** Runs a command according to the state table. */
  runCommand(command: RingCommand): void {
    const previousState = this.state;
    const outcome = this.#lookUpTransition(command, previousState);
    if ("refused" in outcome) {
      return this.output.reject(command, this.#explainRefusal(command, outcome.refused));
    }
    this.#state = outcome.leadsTo;
    const summary = this.#describeSuccess(command, previousState);
    // Reply first, because the command may take effect immediately.
    this.output.ok(command, summary);
    if (command === "start") this.#node.start();
    else if (command === "lock") this.#lockHandle = this.#node.lock(this);
    else this.#unlock(previousState);
  }

  /**
   * Runs a command from another terminal. The command is also shown in this terminal, unless it is
   * refused.
   */
  execute(command: RingCommand, requester: CommandListener): () => void {
    const previousState = this.state;
    const outcome = this.#lookUpTransition(command, previousState);
    if ("refused" in outcome) {
      requester.refused(this.#explainRefusal(command, outcome.refused));
      return () => {};
    }
    this.output.printRemoteCommand(command);
    if (command === "lock") this.#requester = requester;
    const summary = this.#describeSuccess(command, previousState);
    this.runCommand(command);
    if (command !== "lock") requester.done(summary, null);
    return () => {
      if (this.#requester === requester) this.runCommand("unlock");
    };
  }

  status(): void {
    this.output.status(this.#node.status, this.state);
  }

  /** Resolves {@linkcode quit}, so that the node is closed. */
  requestQuit(): void {
    this.output.ok("quit", "goodbye");
    this.#quitResolvers.resolve();
  }

  /** Releases the lock, because the node is about to leave. */
  releaseLock(): void {
    if (this.#lockHandle !== null) this.#unlock(this.state, "the node is stopping");
    this.#state = "idle";
  }

  // --- LockListener

  granted(fence: number): void {
    this.#state = stateAfterEvent(this.#state, "granted");
    this.output.locked(fence);
    this.#requester?.done(SUCCESS_MESSAGES.lock, fence);
  }

  extended(): void {
    // Extensions aren't shown; the user is only notified if the lease is lost.
  }

  lost(reason: string): void {
    const { state } = this;
    this.#state = stateAfterEvent(state, "lost");
    this.#lockHandle = null;
    this.output.lost(reason);
    this.#refuseRequester(reason);
  }

  refused(reason: string): void {
    this.lost(reason);
  }

  busy(holder: string, fence: number): void {
    this.output.busy(holder, fence);
    this.#requester?.busy(holder, fence);
  }

  quorum(report: QuorumReport): void {
    // The node's own quorum event reports this in the local terminal.
    this.#requester?.quorum(report);
  }

  #lookUpTransition(command: RingCommand, state: RingState): RingCommandRow[RingCommand] {
    const isExpectedStart = command === "start" && state !== "unstarted" && this.#node.expectsStart;
    return isExpectedStart ? { leadsTo: state } : RING_COMMAND_TABLE[state][command];
  }

  #unlock(previousState: RingState, reason = "unlock was entered at the node"): void {
    // Report the release first, so that it is printed before the next holder.
    if (previousState === "holding") this.output.unlocked();
    void this.#lockHandle?.unlock();
    this.#lockHandle = null;
    this.#refuseRequester(reason);
  }

  #describeSuccess(command: RingCommand, previousState: RingState): string {
    if (command === "start" && previousState !== "unstarted") return this.#describeStartedRing();
    return command === "unlock" && previousState === "waiting"
      ? "you are no longer waiting for it"
      : SUCCESS_MESSAGES[command];
  }

  /** Answers a repeated `start` with what this node knows about the token. */
  #describeStartedRing(): string {
    if (this.#node.expectsStart) return "the ring starts once enough machines are running";
    const { epoch, hasQuorum } = this.#node.status;
    if (hasQuorum === false) {
      return "the ring has already been started, but this node has no quorum";
    }
    if (epoch === 0) return "the ring has already been started; waiting for the token";
    return TOKEN_EXISTS;
  }

  /**
   * Returns the reason for a refusal, adding a note if another client of this node holds the lock.
   */
  #explainRefusal(command: RingCommand, reason: string): string {
    if (command === "start") return this.#describeStartedRing();
    const { holder, node } = this.#node.status;
    const isHeldByOtherClient = holder === node && this.#state !== "holding";
    return isHeldByOtherClient
      ? `${reason}: a 'lock -- COMMAND' holds it until the command exits`
      : reason;
  }

  #refuseRequester(reason: string): void {
    this.#requester?.refused(reason);
    this.#requester = null;
  }
}
