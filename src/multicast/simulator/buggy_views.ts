/**
 * Faulty parts of views, for the mistakes in `view_bugs.ts`.
 *
 * @module
 */

import type { Millis, ProcessId } from "../../core/protocol/process.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { type Frame, type GroupOutbox, SegmentKind } from "../protocol/frame.ts";
import { type GroupOptions, GroupProcess } from "../protocol/group_process.ts";
import { LastingGroup, type LastingOutbox } from "../protocol/views/lasting_group.ts";
import { Succession } from "../protocol/views/succession.ts";
import type { Member, Successor } from "../protocol/views/view.ts";
import type { Frozen } from "../protocol/views/view_messages.ts";
import { VIEW_PARTS, type ViewOptions } from "../protocol/views/view_parts.ts";
import { SIMULATED_RUN } from "./simulated_process.ts";

type Conclusion = Parameters<GroupProcess["conclude"]>;

/** Goes on after it has said what it has. */
class RestlessGroup extends GroupProcess {
  isRestless = false;

  override freeze(): void {
    this.isRestless = true;
  }
}

/** A group whose members go on acknowledging and delivering when a view ends. */
export function makeRestlessGroup(
  self: Member,
  options: ViewOptions,
  outbox: LastingOutbox,
): LastingGroup {
  let process: RestlessGroup | null = null;
  const makeProcess: typeof VIEW_PARTS.makeProcess = (...parts) =>
    process = new RestlessGroup(...parts);
  const group = new LastingGroup(self, options, outbox, { ...VIEW_PARTS, makeProcess });
  return withOverrides(group, {
    receiveFrame: (run, frame, now) => {
      if (isOfView(run) && process?.isRestless) process.receive(frame, now);
      return group.receiveFrame(run, frame, now);
    },
  });
}

/** Delivers nothing at the end of a view. */
export class HastyGroup extends GroupProcess {
  override conclude(): void {
    // The next view has begun already.
  }
}

/** Delivers what the others multicast, and had delivered late, in the next view too. */
export class RepetitiveGroup extends GroupProcess {
  readonly #conclude: (conclude: () => void) => void;

  constructor(options: GroupOptions, outbox: GroupOutbox) {
    const late: Parameters<GroupOutbox["deliver"]>[] = [];
    let isConcluding = false;
    super(
      options,
      withOverrides(outbox, {
        deliver: (sender, seq, time, payload) => {
          if (isConcluding && sender !== options.self) {
            late.push([sender, seq, time, payload.slice()]);
          }
          outbox.deliver(sender, seq, time, payload);
        },
      }),
    );
    this.#conclude = (conclude) => {
      isConcluding = true;
      conclude();
      for (const delivery of late) outbox.deliver(...delivery);
    };
  }

  override conclude(...end: Conclusion): void {
    this.#conclude(() => super.conclude(...end));
  }
}

const NOTHING = new Uint8Array(0);

/** Takes the fragments that it has for the whole message when a view ends. */
export class PatchyGroup extends GroupProcess {
  readonly #open = new Set<ProcessId>();

  override deliverSegment(sender: ProcessId, kind: number, payload: Uint8Array): void {
    if (kind === SegmentKind.more) this.#open.add(sender);
    else this.#open.delete(sender);
    super.deliverSegment(sender, kind, payload);
  }

  override conclude(...end: Conclusion): void {
    super.conclude(...end);
    for (const sender of this.#open) super.deliverSegment(sender, SegmentKind.last, NOTHING);
  }
}

/** Makes processes that don't multicast the same payload twice. */
export function negligentProcesses(): typeof VIEW_PARTS.makeProcess {
  const known = new WeakSet<Uint8Array>();
  return (options, outbox) => new NegligentGroup(options, outbox, known);
}

class NegligentGroup extends GroupProcess {
  readonly #known: WeakSet<Uint8Array>;
  #isWaiting = false;

  constructor(options: GroupOptions, outbox: GroupOutbox, known: WeakSet<Uint8Array>) {
    super(options, outbox);
    this.#known = known;
  }

  override get writable(): boolean {
    return !this.#isWaiting && super.writable;
  }

  override multicast(payload: Uint8Array, now: Millis): number {
    this.#isWaiting ||= this.#known.has(payload);
    this.#known.add(payload);
    return this.#isWaiting ? 0 : super.multicast(payload, now);
  }
}

/** Always proposes what it thinks best. */
export class StubbornSuccession extends Succession {
  override choose(answers: ReadonlyMap<ProcessId, Frozen>): Successor | null {
    return super.choose(withoutAccepted(answers));
  }
}

/** Proposes the cut of one proposal with the members of another. */
export class BlendingSuccession extends Succession {
  override choose(answers: ReadonlyMap<ProcessId, Frozen>): Successor | null {
    const accepted = super.choose(answers);
    const own = super.choose(withoutAccepted(answers));
    return accepted === null || own === null ? accepted : { ...own, cut: accepted.cut };
  }
}

function withoutAccepted(answers: ReadonlyMap<ProcessId, Frozen>): Map<ProcessId, Frozen> {
  return new Map([...answers].map(([p, answer]) => [p, { ...answer, accepted: null }]));
}

/** Counts an answer of this type for its latest ballot, whichever ballot it was for. */
export function makeStaleAnswerSuccession(
  type: "frozen" | "accept",
  ...[view, self, context, absences]: ConstructorParameters<typeof Succession>
): Succession {
  let ballot = 0;
  const observed = withOverrides(context, {
    tell: (to, news) => {
      if (news.type === "freeze") ballot = news.ballot;
      context.tell(to, news);
    },
  });
  const succession = new Succession(view, self, observed, absences);
  return withOverrides(succession, {
    receive: (from, news) =>
      succession.receive(from, news.type === type ? { ...news, ballot } : news),
  });
}

/** Lets those decide who can be reached. */
export class PresentSuccession extends Succession {
  override hasQuorum(): boolean {
    return true;
  }

  override isDecided(): boolean {
    return true;
  }
}

/** Lets the members of the next view decide about it: those who can be reached. */
export class FutureSuccession extends Succession {
  override hasQuorum(): boolean {
    return true;
  }
}

/** A group in which all views have the same run number. */
export class TimelessGroup extends LastingGroup {
  readonly #run: () => number;

  constructor(self: Member, options: ViewOptions, outbox: LastingOutbox) {
    let latest = SIMULATED_RUN;
    super(
      self,
      options,
      withOverrides(outbox, {
        open: (run, ...channel) => {
          if (isOfView(run)) latest = run;
          return outbox.open(isOfView(run) ? SIMULATED_RUN : run, ...channel);
        },
        close: (run) => outbox.close(isOfView(run) ? SIMULATED_RUN : run),
      }),
    );
    this.#run = () => latest;
  }

  override receiveFrame(run: number, frame: Frame, now: Millis): boolean {
    return super.receiveFrame(isOfView(run) ? this.#run() : run, frame, now);
  }
}

/** Transfers have far higher run numbers. */
function isOfView(run: number): boolean {
  return run < 2 ** 32;
}

/** Delivers what it has when the others go on without it. */
export function makeDefiantGroup(
  self: Member,
  options: ViewOptions,
  outbox: LastingOutbox,
): LastingGroup {
  let process: GroupProcess | null = null;
  const makeProcess: typeof VIEW_PARTS.makeProcess = (options, outbox) => {
    const real = new GroupProcess(options, outbox);
    process = real;
    return withOverrides(real, {
      conclude: (...end) => {
        process = null;
        real.conclude(...end);
      },
    });
  };
  const defiant = withOverrides(outbox, {
    close: (run) => {
      outbox.close(run);
      if (!isOfView(run) || process === null) return;
      process.freeze();
      process.conclude(process.held, [], 0);
    },
  });
  return new LastingGroup(self, options, defiant, { ...VIEW_PARTS, makeProcess });
}

/** Gives newcomers the state with which the last view began. */
export function makeOutdatedGroup(
  self: Member,
  options: ViewOptions,
  outbox: LastingOutbox,
): LastingGroup {
  let state: Uint8Array = NOTHING;
  const outdated = withOverrides(outbox, {
    save: () => state,
    news: (news) => {
      outbox.news(news);
      if (news.type === "view") state = outbox.save();
    },
  });
  return new LastingGroup(self, options, outdated);
}
