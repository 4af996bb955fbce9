/**
 * Planted bugs in persistent multicast: variants of the real protocol that each differ in one
 * detail. Most of them occur in real programs.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { Coordinator, type CoordinatorOptions } from "../protocol/coordinator.ts";
import { DeliveryLink, type MessageSource, type WindowLimits } from "../protocol/delivery_link.ts";
import type { CoordinatorOutbox, MessageLog, ReplyRange } from "../protocol/message_log.ts";
import type { MemberId, Message } from "../protocol/messages.ts";
import { type OpenParams, type OpenResult, Participant } from "../protocol/participant.ts";
import type { Reconnection } from "../protocol/td_rule.ts";
import { type CoordinatorFactory, withParts } from "./persistent_simulation_options.ts";
import type { PersistentBug } from "./planted_bug.ts";
import { RECOVERY_BUGS } from "./recovery_bugs.ts";
import { REPLICATION_BUGS } from "./replication/replication_bugs.ts";

export type { PersistentBug };

/** With this range, every retry without a cached reply is executed. */
const NO_LOST_REPLIES: ReplyRange = { after: 0, upTo: 0 };

/** Each comment compares the correct behaviour with the bug. */
const BUGS: readonly PersistentBug[] = [
  {
    // correct: commit; acknowledge
    // bug:     acknowledge; commit with the next batch, which may never come
    name: "ack-before-commit",
    explanation:
      "the coordinator acknowledges requests before they are on disk, so a crash loses messages " +
      "that their senders believe are safe",
    caughtBy: "durable",
    makers: withLog((log) => {
      let commits = 0;
      return {
        commit: () => {
          if (++commits % 2 === 0) log.commit();
        },
      };
    }),
  },
  {
    // correct: a reconnecting member gets the messages that it missed, and then live ones
    // bug:     it gets live messages immediately, and the missed ones a little later
    name: "online-before-replay",
    explanation:
      "a member that reconnects is marked online before it has been sent the messages that it " +
      "missed, so new messages overtake older ones",
    caughtBy: "order",
    makers: {
      ...withParts({ makeLink: (...link) => new LiveFirstLink(...link) }),
      makeParticipant: (...args) => new TrustingParticipant(...args),
    },
  },
  {
    // correct: arrival - since <= td; m.at >= arrival - td
    // bug:     the same, in whole seconds
    name: "seconds-instead-of-milliseconds",
    explanation:
      "times are compared in whole seconds, so members get messages that are up to a second too " +
      "old, or miss some that they should get",
    caughtBy: "forbidden",
    makers: withParts({ cursorAfterReconnect: cursorInSeconds }),
  },
  {
    // correct: a message that is already in the log isn't written again
    // bug:     every received message is written
    name: "dedup-forgotten",
    explanation:
      "participants don't check whether a message is already in their log, so a message whose " +
      "acknowledgement was lost is logged twice",
    caughtBy: "once",
    makers: { makeParticipant: (...args) => new NoDedupParticipant(...args) },
  },
  {
    // correct: write m to the log; make it durable; acknowledge m
    // bug:     acknowledge m; write it to the log
    name: "ack-before-log",
    explanation:
      "participants acknowledge messages before logging them, so a crash loses messages that the " +
      "coordinator won't send again",
    caughtBy: "promised",
    makers: { makeParticipant: (...args) => new EarlyAckParticipant(...args) },
  },
  {
    // correct: a retry of a granted request gets the same reply, and has no other effect
    // bug:     it is granted again
    name: "retry-stored-twice",
    explanation:
      "the coordinator doesn't recognize a repeated request, so a message whose acknowledgement " +
      "was lost is multicast twice",
    caughtBy: "once",
    makers: withLog(() => ({ findCachedReply: () => undefined })),
  },
  {
    // correct: a retry from before the oldest cached reply is refused: its outcome is unknown
    // bug:     a request without a cached reply counts as new
    name: "late-retry-stored-twice",
    explanation:
      "the coordinator takes a retry for a new request once it has pruned the cached reply, so " +
      "the message is multicast twice",
    caughtBy: "once",
    makers: withLog(() => ({ replyRange: NO_LOST_REPLIES })),
  },
  {
    // correct: offline for longer than td: deliver the messages sent in the last td
    // bug:     offline for longer than td: deliver one message for each second of td
    name: "td-as-count",
    explanation:
      "td is treated as a number of messages, so a member that was offline for longer than td " +
      "gets one message per second of td, however old the messages are",
    caughtBy: "promised",
    makers: withParts({ cursorAfterReconnect: cursorByCount }),
  },
  {
    // correct: connect to the member's current address
    // bug:     connect to its first address
    name: "replay-to-old-port",
    explanation:
      "the coordinator always connects to a member's first port, so a member that reconnects on " +
      "another port gets nothing",
    caughtBy: "promised",
    makers: { makeCoordinator: makeFirstAddressCoordinator },
  },
  {
    // correct: a message goes to all online members
    // bug:     to all except its sender
    name: "sender-left-out",
    explanation: "messages aren't delivered to their senders, so the logs differ",
    caughtBy: "promised",
    makers: {
      makeCoordinator: (...args) => new SkipSenderCoordinator(...args),
      makeParticipant: (...args) => new TrustingParticipant(...args),
    },
  },
  {
    // correct: after a restart, time continues from the latest time in the store
    // bug:     after a restart, time is the machine's clock
    name: "clock-goes-back",
    explanation:
      "a restarted coordinator trusts the machine's clock, which may have been set back, so " +
      "later messages have earlier times",
    caughtBy: "order",
    makers: withLog(() => ({ lastAt: 0 })),
  },
  {
    // correct: on a new connection, report the last logged message
    // bug:     report the last received message, which may still be being written
    name: "received-taken-for-logged",
    explanation:
      "on a new connection, a participant reports messages as logged while they are still being " +
      "written, so a crash loses them",
    caughtBy: "promised",
    makers: { makeParticipant: (...args) => new OverreportingParticipant(...args) },
  },
  {
    // correct: replies are kept for longer than any retry
    // bug:     they are kept only as long as their messages
    name: "answers-pruned-with-messages",
    explanation:
      "the coordinator prunes its replies along with their messages, so a message that all " +
      "members have is multicast again if its sender retries",
    caughtBy: "once",
    makers: withLog((log) => ({
      replyRange: NO_LOST_REPLIES,
      prune: (upTo) => {
        const [oldest] = log.read(upTo, 1, 1);
        log.prune(upTo, oldest?.at ?? Infinity);
      },
    })),
  },
  {
    // correct: an acknowledgement frees all pages up to its number
    // bug:     it frees only the oldest page, and only if that ends exactly there
    name: "window-freed-by-page",
    explanation:
      "an acknowledgement that covers several pages at once frees no room in a member's window, so " +
      "sooner or later the member gets nothing more",
    caughtBy: "promised",
    makers: withParts({ makeLink: (...link) => new PerPageAckLink(...link) }),
  },
  {
    // correct: a connection without heartbeats is closed and reopened
    // bug:     it is kept until the network reports that it has ended
    name: "silent-connection-kept",
    explanation:
      "the coordinator never closes a silent connection, so a member whose connection is " +
      "half-open gets nothing more",
    caughtBy: "promised",
    makers: { makeCoordinator: (...coordinator) => new NoTimeoutCoordinator(...coordinator) },
  },
  {
    // correct: only the local kernel can prove that a process has exited
    // bug:     a refused connection counts as proof
    name: "refusal-taken-for-exit",
    explanation:
      "the coordinator treats a refused connection as proof that a participant has exited, so a " +
      "participant behind a rejecting firewall loses messages while it is online",
    caughtBy: "promised",
    makers: { isProofOfExit: () => true },
  },
  {
    // correct: a participant that the coordinator can't reach sends it its current address
    // bug:     it waits
    name: "new-address-untold",
    explanation:
      "a participant whose machine gets a new address doesn't notify the coordinator, so it " +
      "stays online and gets nothing more",
    caughtBy: "promised",
    makers: { makeParticipant: (...args) => new NoMoveParticipant(...args) },
  },
];

/** All bugs of `simulate persistent`, by name. */
export const PERSISTENT_BUGS: ReadonlyMap<string, PersistentBug> = new Map(
  [...BUGS, ...RECOVERY_BUGS, ...REPLICATION_BUGS].map((bug) => [bug.name, bug]),
);

// --- changes to the real protocol

/** Returns the real protocol, with some methods of the coordinator's log replaced. */
function withLog(makeOverrides: (log: MessageLog) => Partial<MessageLog>): CoordinatorFactory {
  return {
    makeCoordinator: ({ log, ...options }, ...rest) =>
      new Coordinator({ ...options, log: withOverrides(log, makeOverrides(log)) }, ...rest),
  };
}

/**
 * Logs every message once, in whatever order it arrives. A real participant would close the
 * connection of a faulty coordinator that skips messages.
 */
class TrustingParticipant extends Participant {
  readonly #seenSeqs = new Set<number>();

  override deliver(link: number, messages: readonly Message[]): readonly Message[] {
    // Pretends that nothing was missing, so that acknowledgements continue.
    super.deliver(link, [{ ...messages[0]!, seq: 1 }, ...messages]);
    const newMessages = messages.filter(({ seq }) => !this.#seenSeqs.has(seq));
    for (const { seq } of newMessages) this.#seenSeqs.add(seq);
    return newMessages;
  }
}

// --- the faulty parts

/** Sends live messages first, and missed ones later. */
class LiveFirstLink extends DeliveryLink {
  /** The link for live messages, which starts at the latest sequence number. */
  #liveLink: DeliveryLink | null = null;
  #missedMessages: readonly Message[] = [];

  override takeNextPage(source: MessageSource, window: WindowLimits): readonly Message[] | null {
    if (this.#liveLink === null) {
      const { lastSeq } = source.recent;
      if (this.sentUpTo < lastSeq) {
        this.#missedMessages = source.log.read(this.sentUpTo, Infinity, Infinity);
      }
      this.#liveLink = new DeliveryLink(this.linkId, this.session, lastSeq);
      return null;
    }
    return this.#liveLink.takeNextPage(source, window) ?? this.#takeMissedMessages();
  }

  override acknowledge(seq: number, lastSeq: number): boolean {
    return this.#liveLink?.acknowledge(seq, lastSeq) ?? true;
  }

  #takeMissedMessages(): readonly Message[] | null {
    const missed = this.#missedMessages;
    this.#missedMessages = [];
    return missed.length === 0 ? null : missed;
  }
}

function cursorInSeconds(reconnection: Reconnection, log: Pick<MessageLog, "firstSince">): number {
  const inSeconds = (ms: Millis) => Math.floor(ms / 1000);
  const arrivalSeconds = inSeconds(reconnection.arrivedAt);
  const tdSeconds = inSeconds(reconnection.tdMs);
  const cutoffTime = arrivalSeconds - inSeconds(reconnection.offlineSince) <= tdSeconds
    ? 0
    : (arrivalSeconds - tdSeconds) * 1000;
  return Math.max(reconnection.cursor, log.firstSince(cutoffTime) - 1);
}

function cursorByCount(reconnection: Reconnection, log: Pick<MessageLog, "firstSince">): number {
  const { cursor, offlineSince, arrivedAt, tdMs } = reconnection;
  if (arrivedAt - offlineSince <= tdMs) return cursor;
  const lastSeq = log.firstSince(Infinity) - 1;
  return Math.max(cursor, lastSeq - Math.ceil(tdMs / 1000));
}

class NoDedupParticipant extends Participant {
  override open(link: number, args: OpenParams, now: Millis): OpenResult {
    const result = super.open(link, args, now);
    return result.type === "opened" ? { ...result, logged: args.after, at: undefined } : result;
  }

  override deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    return super.deliver(link, messages) === null ? null : messages;
  }
}

class EarlyAckParticipant extends Participant {
  override deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    const newMessages = super.deliver(link, messages);
    if (newMessages !== null) this.markSynced(messages.at(-1)!.seq);
    return newMessages;
  }
}

class NoMoveParticipant extends Participant {
  override move(): null {
    return null;
  }
}

/** Reports received messages as logged. */
class OverreportingParticipant extends Participant {
  #lastReceivedSeq = 0;

  override open(...args: Parameters<Participant["open"]>): OpenResult {
    const result = super.open(...args);
    if (result.type !== "opened" || result.update.markers.some(({ type }) => type === "store")) {
      return result;
    }
    this.markSynced(this.#lastReceivedSeq);
    return { ...result, logged: Math.max(result.logged, this.#lastReceivedSeq), at: undefined };
  }

  override deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    const newMessages = super.deliver(link, messages);
    this.#lastReceivedSeq = newMessages?.at(-1)?.seq ?? this.#lastReceivedSeq;
    return newMessages;
  }
}

/** Expects a separate acknowledgement for each page. */
class PerPageAckLink extends DeliveryLink {
  readonly #pageEnds: number[] = [];

  override takeNextPage(source: MessageSource, window: WindowLimits): readonly Message[] | null {
    const page = super.takeNextPage(source, window);
    if (page !== null) this.#pageEnds.push(page.at(-1)!.seq);
    return page;
  }

  override acknowledge(seq: number, lastSeq: number): boolean {
    // Messages from an earlier connection were never in this window.
    const isFromEarlierConnection = seq > this.sentUpTo;
    if (!isFromEarlierConnection && seq !== this.#pageEnds[0]) return true;
    this.#pageEnds.shift();
    return super.acknowledge(seq, lastSeq);
  }
}

/** Treats every open connection as alive. */
class NoTimeoutCoordinator extends Coordinator {
  readonly #openLinks = new Set<number>();

  override linkOpened(...args: Parameters<Coordinator["linkOpened"]>): void {
    const [link] = args;
    this.#openLinks.add(link);
    super.linkOpened(...args);
  }

  override tick(now: Millis): void {
    for (const link of this.#openLinks) this.acknowledged(link, 0, now);
    super.tick(now);
  }
}

/** Creates a coordinator that always connects to each member's first address. */
function makeFirstAddressCoordinator(
  options: CoordinatorOptions,
  outbox: CoordinatorOutbox,
  now: Millis,
): Coordinator {
  const firstAddresses = new Map<MemberId, Address>();
  const connect: typeof outbox.connect = (id, address, ...rest) =>
    outbox.connect(id, firstAddresses.getOrInsert(id, address), ...rest);
  return new Coordinator(options, { ...outbox, connect }, now);
}

/** Doesn't deliver a message to its sender. */
class SkipSenderCoordinator extends Coordinator {
  readonly #memberByLink: Map<number, MemberId>;

  constructor(options: CoordinatorOptions, outbox: CoordinatorOutbox, now: Millis) {
    const memberByLink = new Map<number, MemberId>();
    const deliver: typeof outbox.deliver = (link, messages) => {
      const othersMessages = messages.filter(({ sender }) => sender !== memberByLink.get(link));
      if (othersMessages.length > 0) outbox.deliver(link, othersMessages);
    };
    super(options, { ...outbox, deliver }, now);
    this.#memberByLink = memberByLink;
  }

  override linkOpened(...args: Parameters<Coordinator["linkOpened"]>): void {
    const [link, id] = args;
    this.#memberByLink.set(link, id);
    super.linkOpened(...args);
  }
}
