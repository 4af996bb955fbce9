/**
 * A participant's disk with its log. Messages and markers become durable in order, shortly after
 * they are written, and a crash may truncate the log at any line that isn't durable yet.
 */

import type { Millis } from "../../base/process.ts";
import type { Random } from "../../base/random.ts";
import type { MemberNumber } from "../history/persistent_history.ts";
import {
  applyMarker,
  type LogMarker,
  type LogState,
  storeMarkerNeedsEpochs,
} from "../protocol/log_state.ts";
import type { Message } from "../protocol/messages.ts";
import { MessageQueue } from "../protocol/participant_queue.ts";
import { decodePayload } from "./payload_text.ts";
import type { PersistentWorld } from "./persistent_world.ts";

type LogLine = Message | LogMarker;

/** The disk outlives the processes that write to it. */
export class ParticipantDisk {
  /** The state that a process finds when it starts. */
  durableState: LogState = { store: null, logged: 0, isMember: false };
  /** The offline queue, which has its own file. */
  readonly queue = new MessageQueue();
  readonly #world: PersistentWorld;
  readonly #random: Random;
  readonly #logNumber: MemberNumber;
  readonly #onSynced: () => void;
  /** Written, but not yet durable. */
  #unsyncedLines: LogLine[] = [];
  /** The pending flush: its callback, and the number of lines that must still be synced. */
  #pendingFlush: { remaining: number; readonly onDurable: () => void } | null = null;
  /** Whether a sync is in progress, or the process hasn't handled its completion yet. */
  #isSyncing = false;
  #failsUntil: Millis = 0;
  #crashCount = 0;

  /** @param onSynced Called when more lines are durable. The next sync waits for `startNextSync`. */
  constructor(
    world: PersistentWorld,
    random: Random,
    logNumber: MemberNumber,
    onSynced: () => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#logNumber = logNumber;
    this.#onSynced = onSynced;
  }

  /** Whether a crash could lose lines. */
  get hasUnsynced(): boolean {
    return this.#unsyncedLines.length > 0;
  }

  /** The log's `isMember`, if the lines that aren't durable yet change it. */
  get unsyncedClaim(): boolean | undefined {
    const { isMember } = stateAfter(this.durableState, this.#unsyncedLines);
    return isMember === this.durableState.isMember ? undefined : isMember;
  }

  /** Where the log continues after a restore whose markers aren't durable yet, if there is one. */
  get unsyncedRestorePosition(): number | undefined {
    const lines = this.#unsyncedLines;
    if (!lines.some((line) => "type" in line && line.type === "restored")) return undefined;
    return lines.findLast((line) => "store" in line)?.after;
  }

  /** Delays all syncs until `until`. */
  fail(until: Millis): void {
    this.#failsUntil = Math.max(this.#failsUntil, until);
  }

  /** Appends lines to the log. */
  write(lines: readonly LogLine[]): void {
    this.#unsyncedLines.push(...lines);
    this.#sync();
  }

  /** Calls `onDurable` once all lines written so far are durable. Only one flush may be pending. */
  flush(onDurable: () => void): void {
    if (this.hasUnsynced) this.#pendingFlush = { remaining: this.#unsyncedLines.length, onDurable };
    else onDurable();
  }

  /** Starts the next sync, after the process has handled the previous one. */
  startNextSync(): void {
    this.#isSyncing = false;
    this.#sync();
    const flush = this.#pendingFlush;
    if (flush === null || flush.remaining > 0) return;
    this.#pendingFlush = null;
    flush.onDurable();
  }

  /** Simulates a crash. A random prefix of the unsynced lines survives, less a torn marker. */
  crash(): void {
    this.#crashCount++;
    const lines = this.#unsyncedLines.slice(0, this.#random.below(this.#unsyncedLines.length + 1));
    const isAbandoned = (line?: LogLine) => line && "type" in line && line.type === "abandoned";
    if (isAbandoned(lines.at(-1))) lines.pop();
    const last = lines.at(-1);
    const isTorn = last !== undefined && "store" in last &&
      storeMarkerNeedsEpochs(stateAfter(this.durableState, lines.slice(0, -1)));
    this.#makeDurable(isTorn ? lines.length - 1 : lines.length);
    this.#unsyncedLines = [];
    this.#pendingFlush = null;
    this.#isSyncing = false;
  }

  /** Syncs all pending lines in one batch. */
  #sync(): void {
    const count = this.#unsyncedLines.length;
    if (this.#isSyncing || count === 0) return;
    this.#isSyncing = true;
    const crashCount = this.#crashCount;
    const { time, options: { syncMaxMs } } = this.#world;
    const delayMs = syncMaxMs === 0 ? 0 : this.#random.between(0, syncMaxMs);
    time.at(Math.max(time.nowMs, this.#failsUntil) + delayMs, () => {
      if (this.#crashCount !== crashCount) return;
      this.#makeDurable(count);
      this.#onSynced();
    });
  }

  #makeDurable(count: number): void {
    const lines = this.#unsyncedLines.splice(0, count);
    this.durableState = stateAfter(this.durableState, lines);
    if (this.#pendingFlush !== null) this.#pendingFlush.remaining -= count;
    const member = this.#logNumber;
    for (const line of lines) {
      if ("seq" in line) {
        const { seq, at, payload } = line;
        const sender = this.#world.memberNumber(line.sender);
        this.#world.recordEvent({
          event: "logged",
          member,
          seq,
          at,
          sender,
          text: decodePayload(payload),
        });
        this.#world.waitTracker.recordLogged(member, seq);
      } else if (line.type !== "epochs" && line.type !== "abandoned") {
        this.#world.recordEvent({ event: "marker", member, marker: line });
        if (line.type === "store") this.#world.waitTracker.recordResumed(member, line.after);
      }
    }
  }
}

function stateAfter(state: LogState, lines: readonly LogLine[]): LogState {
  for (const line of lines) {
    state = "seq" in line ? { ...state, logged: line.seq, at: line.at } : applyMarker(state, line);
  }
  return state;
}
