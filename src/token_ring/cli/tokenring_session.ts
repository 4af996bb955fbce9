/**
 * The user of a node of a token ring: does what is typed or read, and answers each command once.
 *
 * @module
 */

import type { LockHandle, LockListener, RingAsker, RingUser } from "../host/ring_lock.ts";
import type { RingEvent, RingNode } from "../host/ring_node.ts";
import { SessionCommands } from "../../core/cli/terminal/session_commands.ts";
import type { TokenringOutput } from "./tokenring_output.ts";
import {
  afterEvent,
  RING_COMMAND_TABLE,
  type RingCommand,
  type RingCommandRow,
  type RingState,
} from "./tokenring_states.ts";

/** What a session needs of a node. */
export type RingPort = Pick<RingNode, "isStarted" | "expectsStart" | "start" | "lock" | "status">;

/** What people and scripts tell a node to do. */
export const TOKENRING_COMMANDS: SessionCommands<TokenringSession> = new SessionCommands({
  start: { does: "make the token if there is none yet", run: (session) => session.do("start") },
  lock: { does: "keep the token when it arrives", run: (session) => session.do("lock") },
  unlock: {
    does: "release the token, or stop waiting for it",
    run: (session) => session.do("unlock"),
  },
  status: { does: "show what this node knows", run: (session) => session.status() },
  help: { does: "show the commands", run: ({ output }) => output.help(TOKENRING_COMMANDS) },
  quit: { does: "pass the token on and leave the ring", run: (session) => session.goodbye() },
}, { ignoresCase: true });

/** What the answers say. */
const STORIES: Readonly<Record<RingCommand, string>> = {
  start: "the token will be made as soon as a majority agrees",
  lock: "waiting for the token",
  unlock: "the lock is released",
};

/** Does commands. */
export class TokenringSession implements LockListener, RingUser {
  readonly output: TokenringOutput;
  readonly #node: RingPort;
  readonly #quit = Promise.withResolvers<void>();
  #state: RingState = "unstarted";
  #handle: LockHandle | null = null;
  /** The process that asked for the lock, until it is released; null if it was asked for here. */
  #asker: RingAsker | null = null;

  constructor(node: RingPort, output: TokenringOutput) {
    this.#node = node;
    this.output = output;
  }

  /** Resolves after `quit`. */
  get quit(): Promise<void> {
    return this.#quit.promise;
  }

  /** Whether the user has the lock, waits for it, or neither. */
  get state(): RingState {
    return this.#node.isStarted ? afterEvent(this.#state, "started") : this.#state;
  }

  /** Follows what happens to the node. */
  follow(event: RingEvent): void {
    this.output.report(event, this.#state === "waiting");
  }

  /** Does what a line says. */
  feed(line: string): Promise<void> {
    return TOKENRING_COMMANDS.obey(line, this);
  }

  /** Does a command that depends on the state. */
  do(command: RingCommand): void {
    const before = this.state;
    const row = this.#rowOf(command, before);
    if ("refused" in row) return this.output.refuse(command, this.#explain(command, row.refused));
    this.#state = row.leadsTo;
    const story = storyOf(command, before);
    // Answered first, because the effect may follow at once.
    this.output.ok(command, story);
    if (command === "start") this.#node.start();
    else if (command === "lock") this.#handle = this.#node.lock(this);
    else this.#unlock(before);
  }

  /** Obeys a command that was given in another terminal. It is shown here, unless it is refused. */
  obey(command: RingCommand, asker: RingAsker): () => void {
    const before = this.state;
    const row = this.#rowOf(command, before);
    if ("refused" in row) {
      asker.refused(this.#explain(command, row.refused));
      return () => {};
    }
    this.output.relayed(command);
    if (command === "lock") this.#asker = asker;
    this.do(command);
    if (command !== "lock") asker.done(storyOf(command, before), null);
    return () => {
      if (this.#asker === asker) this.do("unlock");
    };
  }

  /** Shows what the node knows. */
  status(): void {
    this.output.status(this.#node.status, this.state);
  }

  /** Resolves {@linkcode quit}, so that the node is closed. */
  goodbye(): void {
    this.output.ok("quit", "goodbye");
    this.#quit.resolve();
  }

  /** Releases the lock, because the node is about to leave. */
  end(): void {
    if (this.#handle !== null) this.#unlock(this.state, "the node is stopping");
    this.#state = "idle";
  }

  // --- LockListener

  granted(fence: number): void {
    this.#state = afterEvent(this.#state, "granted");
    this.output.locked(fence);
    this.#asker?.done(STORIES.lock, fence);
  }

  extended(): void {
    // People are only told when the lease is lost.
  }

  lost(reason: string): void {
    const { state } = this;
    this.#state = afterEvent(state, "lost");
    this.#handle = null;
    this.output.lost(reason);
    this.#dismiss(reason);
  }

  refused(reason: string): void {
    this.lost(reason);
  }

  busy(holder: string, fence: number): void {
    this.output.busy(holder, fence);
    this.#asker?.busy(holder, fence);
  }

  quorum(hasQuorum: boolean, reached: number, machines: number, waitsFor?: string): void {
    // The node's own event reports it here.
    this.#asker?.quorum(hasQuorum, reached, machines, waitsFor);
  }

  #rowOf(command: RingCommand, state: RingState): RingCommandRow[RingCommand] {
    const isHarmless = command === "start" && state !== "unstarted" && this.#node.expectsStart;
    return isHarmless ? { leadsTo: state } : RING_COMMAND_TABLE[state][command];
  }

  #unlock(before: RingState, reason = "somebody typed unlock"): void {
    // Reported before it happens, so that the next holder is reported after this.
    if (before === "holding") this.output.unlocked();
    void this.#handle?.unlock();
    this.#handle = null;
    this.#dismiss(reason);
  }

  /** Why a command is refused. Somebody else at this node may have the lock. */
  #explain(command: RingCommand, reason: string): string {
    const { holder, node } = this.#node.status;
    const isElsewhere = command !== "start" && holder === node && this.#state !== "holding";
    return isElsewhere ? `${reason}: a lock -- COMMAND has it until it ends` : reason;
  }

  #dismiss(reason: string): void {
    this.#asker?.refused(reason);
    this.#asker = null;
  }
}

function storyOf(command: RingCommand, before: RingState): string {
  return command === "unlock" && before === "waiting"
    ? "you are no longer waiting for it"
    : STORIES[command];
}
