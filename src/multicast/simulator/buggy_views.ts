/** Faulty view-change components, for the planted bugs in `view_bugs.ts`. */

import type { Millis, ProcessId } from "../../base/process.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { type Frame, type GroupOutbox, SegmentKind } from "../protocol/frame.ts";
import { type GroupOptions, GroupProcess } from "../protocol/group_process.ts";
import type { Member, Successor } from "../protocol/views/view.ts";
import { ViewChange } from "../protocol/views/view_change.ts";
import type { FrozenPromise } from "../protocol/views/view_messages.ts";
import { DEFAULT_VIEW_FACTORIES, type ViewOptions } from "../protocol/views/view_options.ts";
import { ViewSyncGroup, type ViewSyncOutbox } from "../protocol/views/view_sync_group.ts";
import { SIMULATED_RUN } from "./simulated_process.ts";

type FlushArgs = Parameters<GroupProcess["flush"]>;

/** Keeps running after it has been frozen. */
class NoFreezeGroup extends GroupProcess {
  isFrozen = false;

  override freeze(): void {
    this.isFrozen = true;
  }

  /** The process has already accepted the late segments itself. */
  override flush(...[cut, , now]: FlushArgs): void {
    super.freeze();
    super.flush(cut, [], now);
  }
}

/** Creates a group whose members keep acknowledging and delivering during a view change. */
export function makeNoFreezeGroup(
  self: Member,
  options: ViewOptions,
  outbox: ViewSyncOutbox,
): ViewSyncGroup {
  let process: NoFreezeGroup | null = null;
  const makeProcess: typeof DEFAULT_VIEW_FACTORIES.makeProcess = (...args) =>
    process = new NoFreezeGroup(...args);
  const group = new ViewSyncGroup(self, options, outbox, {
    ...DEFAULT_VIEW_FACTORIES,
    makeProcess,
  });
  return withOverrides(group, {
    receiveFrame: (run, frame, now) => {
      if (isViewRun(run) && process?.isFrozen) process.receive(frame, now);
      return group.receiveFrame(run, frame, now);
    },
  });
}

/** Skips the flush at the end of a view. */
export class NoFlushGroup extends GroupProcess {
  override flush(): void {
    // The bug: the remaining messages are dropped.
  }
}

/** Delivers the other members' flushed messages a second time. */
export class DoubleFlushGroup extends GroupProcess {
  readonly #flushTwice: (flush: () => void) => void;

  constructor(options: GroupOptions, outbox: GroupOutbox) {
    const flushedDeliveries: Parameters<GroupOutbox["deliver"]>[] = [];
    let isFlushing = false;
    super(
      options,
      withOverrides(outbox, {
        deliver: (sender, seq, time, payload) => {
          if (isFlushing && sender !== options.self) {
            flushedDeliveries.push([sender, seq, time, payload.slice()]);
          }
          outbox.deliver(sender, seq, time, payload);
        },
      }),
    );
    this.#flushTwice = (flush) => {
      isFlushing = true;
      flush();
      for (const delivery of flushedDeliveries) outbox.deliver(...delivery);
    };
  }

  override flush(...args: FlushArgs): void {
    this.#flushTwice(() => super.flush(...args));
  }
}

const EMPTY = new Uint8Array(0);

/**
 * At the end of a view, delivers the received fragments of an incomplete message as if they were
 * the whole message.
 */
export class PartialMessageGroup extends GroupProcess {
  readonly #incompleteSenders = new Set<ProcessId>();

  override deliverSegment(sender: ProcessId, kind: number, payload: Uint8Array): void {
    if (kind === SegmentKind.more) this.#incompleteSenders.add(sender);
    else this.#incompleteSenders.delete(sender);
    super.deliverSegment(sender, kind, payload);
  }

  override flush(...args: FlushArgs): void {
    super.flush(...args);
    for (const sender of this.#incompleteSenders) {
      super.deliverSegment(sender, SegmentKind.last, EMPTY);
    }
  }
}

/** Returns a factory for processes that never resend a payload in a later view. */
export function makeNoResendFactory(): typeof DEFAULT_VIEW_FACTORIES.makeProcess {
  const sentPayloads = new WeakSet<Uint8Array>();
  return (options, outbox) => new NoResendGroup(options, outbox, sentPayloads);
}

class NoResendGroup extends GroupProcess {
  readonly #sentPayloads: WeakSet<Uint8Array>;
  #isStuck = false;

  constructor(options: GroupOptions, outbox: GroupOutbox, sentPayloads: WeakSet<Uint8Array>) {
    super(options, outbox);
    this.#sentPayloads = sentPayloads;
  }

  override get isWritable(): boolean {
    return !this.#isStuck && super.isWritable;
  }

  override multicast(payload: Uint8Array, now: Millis): number {
    this.#isStuck ||= this.#sentPayloads.has(payload);
    this.#sentPayloads.add(payload);
    return this.#isStuck ? 0 : super.multicast(payload, now);
  }
}

/** Ignores accepted proposals, and always proposes a new successor. */
export class OwnProposalViewChange extends ViewChange {
  override chooseProposal(promises: ReadonlyMap<ProcessId, FrozenPromise>): Successor | null {
    return super.chooseProposal(withoutAccepted(promises));
  }
}

/** Combines the cut of the accepted proposal with a newly chosen member list. */
export class MixedProposalViewChange extends ViewChange {
  override chooseProposal(promises: ReadonlyMap<ProcessId, FrozenPromise>): Successor | null {
    const correctProposal = super.chooseProposal(promises);
    const ownProposal = super.chooseProposal(withoutAccepted(promises));
    return correctProposal === null || ownProposal === null
      ? correctProposal
      : { ...ownProposal, cut: correctProposal.cut };
  }
}

function withoutAccepted(
  promises: ReadonlyMap<ProcessId, FrozenPromise>,
): Map<ProcessId, FrozenPromise> {
  return new Map([...promises].map(([p, promise]) => [p, { ...promise, accepted: null }]));
}

/**
 * Creates a view change that counts each reply of this type towards the latest ballot, even if the
 * reply was for an earlier one.
 */
export function makeStaleReplyViewChange(
  type: "frozen" | "accept",
  ...args: ConstructorParameters<typeof ViewChange>
): ViewChange {
  const [view, self, context, detector] = args;
  let latestBallot = 0;
  const observedContext = withOverrides(context, {
    sendViewMessage: (to, body) => {
      if (body.type === "freeze") latestBallot = body.ballot;
      context.sendViewMessage(to, body);
    },
  });
  const viewChange = new ViewChange(view, self, observedContext, detector);
  return withOverrides(viewChange, {
    receive: (from, body) =>
      viewChange.receive(from, body.type === type ? { ...body, ballot: latestBallot } : body),
  });
}

/** Treats the reachable members as a quorum, however few they are. */
export class NoQuorumViewChange extends ViewChange {
  override hasQuorum(): boolean {
    return true;
  }

  override isDecided(): boolean {
    return true;
  }
}

/**
 * Requires a quorum of the next view, which consists of the reachable members, instead of a quorum
 * of the current view.
 */
export class NextViewQuorumViewChange extends ViewChange {
  override hasQuorum(): boolean {
    return true;
  }
}

/** Uses the same run number for all views. */
export class SingleRunGroup extends ViewSyncGroup {
  readonly #getLatestRun: () => number;

  constructor(self: Member, options: ViewOptions, outbox: ViewSyncOutbox) {
    let latestRun = SIMULATED_RUN;
    super(
      self,
      options,
      withOverrides(outbox, {
        open: (run, ...channel) => {
          if (isViewRun(run)) latestRun = run;
          return outbox.open(isViewRun(run) ? SIMULATED_RUN : run, ...channel);
        },
        close: (run) => outbox.close(isViewRun(run) ? SIMULATED_RUN : run),
      }),
    );
    this.#getLatestRun = () => latestRun;
  }

  override receiveFrame(run: number, frame: Frame, now: Millis): boolean {
    return super.receiveFrame(isViewRun(run) ? this.#getLatestRun() : run, frame, now);
  }
}

/** Whether the run number belongs to a view. Transfers have far higher run numbers. */
function isViewRun(run: number): boolean {
  return run < 2 ** 32;
}

/** Creates a group whose excluded members deliver the messages that they still hold. */
export function makeExcludedDeliveryGroup(
  self: Member,
  options: ViewOptions,
  outbox: ViewSyncOutbox,
): ViewSyncGroup {
  let process: GroupProcess | null = null;
  const makeProcess: typeof DEFAULT_VIEW_FACTORIES.makeProcess = (options, outbox) => {
    const realProcess = new GroupProcess(options, outbox);
    process = realProcess;
    return withOverrides(realProcess, {
      flush: (...args) => {
        process = null;
        realProcess.flush(...args);
      },
    });
  };
  const faultyOutbox = withOverrides(outbox, {
    close: (run) => {
      outbox.close(run);
      if (!isViewRun(run) || process === null) return;
      process.freeze();
      process.flush(process.heldSeqs, [], 0);
    },
  });
  return new ViewSyncGroup(self, options, faultyOutbox, { ...DEFAULT_VIEW_FACTORIES, makeProcess });
}

/** Creates a group that gives joiners the state from the start of the previous view. */
export function makeStaleStateGroup(
  self: Member,
  options: ViewOptions,
  outbox: ViewSyncOutbox,
): ViewSyncGroup {
  let staleState: Uint8Array = EMPTY;
  const staleOutbox = withOverrides(outbox, {
    saveState: () => staleState,
    onEvent: (event) => {
      outbox.onEvent(event);
      if (event.type === "view") staleState = outbox.saveState();
    },
  });
  return new ViewSyncGroup(self, options, staleOutbox);
}
