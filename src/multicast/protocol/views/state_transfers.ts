/** State transfer to joiners. The provider is the first member of the view that has the state. */

import type { Millis, ProcessId } from "../../../base/process.ts";
import type { FrameOutbox } from "../frame.ts";
import { Transfer } from "./transfer.ts";
import { decodeStateParts, encodeStateParts, type GroupState } from "./transfer_encoding.ts";
import { type Member, transferRunNumber, type View } from "./view.ts";

/** The part of a view's outbox that opens and closes channels. */
interface Channels {
  open(run: number, members: readonly Member[], self: ProcessId): FrameOutbox;
  close(run: number): void;
}

/** One member's part in the state transfers of a view. */
export class StateTransfers {
  readonly #view: View;
  readonly #self: ProcessId;
  readonly #fragmentBytes: number;
  readonly #channels: Channels;
  #transfers: Transfer[] = [];

  /** @param state This member's state; null if it is a joiner. */
  constructor(
    view: View,
    self: ProcessId,
    fragmentBytes: number,
    state: GroupState | null,
    channels: Channels,
  ) {
    this.#view = view;
    this.#self = self;
    this.#fragmentBytes = fragmentBytes;
    this.#channels = channels;
    if (this.isProvider === (state !== null)) this.#open(state);
  }

  get isProvider(): boolean {
    return this.#self === this.#provider;
  }

  /** Whether no joiner is waiting for the state from this member. */
  get areComplete(): boolean {
    return this.#transfers.every(({ isComplete }) => isComplete);
  }

  /** Returns null until a joiner has received the whole state, which it can take only once. */
  takeState(): GroupState | null {
    const [transfer] = this.#transfers;
    return transfer?.hasReceivedAll ? decodeStateParts(transfer.takeParts()) : null;
  }

  get progress(): number {
    return this.#transfers[0]?.progress ?? 0;
  }

  /** When to call `tick` next. */
  get deadline(): Millis {
    let deadline = Infinity;
    for (const transfer of this.#transfers) deadline = Math.min(deadline, transfer.deadline);
    return deadline;
  }

  /** Returns the transfer with this run number, if any. */
  findTransfer(run: number): Transfer | undefined {
    return this.#transfers.find((transfer) => transfer.run === run);
  }

  tick(now: Millis): void {
    for (const transfer of this.#transfers) if (transfer.deadline <= now) transfer.tick(now);
  }

  close(): void {
    for (const { run } of this.#transfers) this.#channels.close(run);
    this.#transfers = [];
  }

  get #provider(): ProcessId {
    const { members, joiners } = this.#view;
    return members.findIndex((_, p) => !joiners.includes(p));
  }

  #open(state: GroupState | null): void {
    const { members, joiners } = this.#view;
    const receivers = state === null ? [this.#self] : joiners;
    this.#transfers = receivers.map((p) => {
      const run = transferRunNumber(this.#view, p);
      const endpoints = [members[this.#provider]!, members[p]!];
      const frameOutbox = this.#channels.open(run, endpoints, state === null ? 1 : 0);
      const peer = state === null ? this.#provider : p;
      const parts = state && encodeStateParts(state);
      return new Transfer(run, peer, frameOutbox, this.#fragmentBytes, parts);
    });
  }
}
