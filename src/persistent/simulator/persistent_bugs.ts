/**
 * Deliberate mistakes in persistent multicast: small variations of the real protocol, each wrong in
 * one way. Most exist in real programs.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { withOverrides } from "../../simulation/simulator/with_overrides.ts";
import { Coordinator } from "../protocol/coordinator.ts";
import { DeliveryLink, type Source, type Window } from "../protocol/delivery_link.ts";
import type { MessageLog } from "../protocol/message_log.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { MemberId, Message } from "../protocol/messages.ts";
import { type OpenAnswer, type OpenWords, Participant } from "../protocol/participant.ts";
import type { Return } from "../protocol/td_rule.ts";
import {
  type PersistentMakers,
  REAL_PROTOCOLS,
  withParts,
} from "./persistent_simulation_options.ts";
import type { PersistentBug } from "./planted_bug.ts";
import { RECOVERY_BUGS } from "./recovery_bugs.ts";
import { REPLICATION_BUGS } from "./replication/replication_bugs.ts";

export type { PersistentBug };

/** The mistakes, each with what the real protocol does at that point and what happens here. */
const BUGS: readonly PersistentBug[] = [
  {
    // right:  commit; acknowledge
    // here:   acknowledge; commit with the next batch, which may never come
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
    // right:  a returning member gets what it missed; then it is live
    // here:   it is live at once; what it missed is sent a little later
    name: "online-before-replay",
    explanation:
      "a member that comes back is online before it has been sent what it missed, so new " +
      "messages overtake older ones",
    caughtBy: "order",
    makers: amongNaive(
      withParts({ makeLink: (...link) => new EagerLink(...link) }).makeCoordinator,
    ),
  },
  {
    // right:  arrival - since <= td;  m.at >= arrival - td
    // here:   the same, in whole seconds
    name: "seconds-instead-of-milliseconds",
    explanation:
      "times are compared in whole seconds, so members get messages that are up to a second too " +
      "old, or miss some that they should get",
    caughtBy: "forbidden",
    makers: withParts({ cursorAfterReturn: cursorInSeconds }),
  },
  {
    // right:  a message already in the log is not written again
    // here:   whatever comes is written
    name: "dedup-forgotten",
    explanation:
      "participants don't check whether a message is already in their log, so a message whose " +
      "acknowledgement was lost is logged twice",
    caughtBy: "once",
    makers: {
      ...REAL_PROTOCOLS,
      makeParticipant: (...words) => new ForgetfulParticipant(...words),
    },
  },
  {
    // right:  write m to the log; make it durable; acknowledge m
    // here:   acknowledge m; write it to the log
    name: "ack-before-log",
    explanation:
      "participants acknowledge messages before these are in their log, so a crash loses " +
      "messages that the coordinator won't send again",
    caughtBy: "promised",
    makers: { ...REAL_PROTOCOLS, makeParticipant: (...words) => new HastyParticipant(...words) },
  },
  {
    // right:  a request already granted gets the same answer, and nothing else happens
    // here:   it is granted again
    name: "retry-stored-twice",
    explanation:
      "the coordinator doesn't recognize a repeated request, so a message whose acknowledgement " +
      "was lost is multicast twice",
    caughtBy: "once",
    makers: withLog(() => ({ seqOfRequest: () => undefined })),
  },
  {
    // right:  offline for longer than td: what was sent in the last td
    // here:   offline for longer than td: the last td messages, one for each second of td
    name: "td-as-count",
    explanation:
      "td is used as a number of messages, so a member that was away for longer gets one message " +
      "for each second of td, however old they are",
    caughtBy: "promised",
    makers: withParts({ cursorAfterReturn: cursorByCount }),
  },
  {
    // right:  a returning member gets its messages where it listens now
    // here:   it gets them where it first listened
    name: "replay-to-old-port",
    explanation:
      "the coordinator always connects to the port that a member had at first, so a member that " +
      "comes back on another port gets nothing",
    caughtBy: "promised",
    makers: { ...REAL_PROTOCOLS, makeCoordinator: callOldPorts },
  },
  {
    // right:  a message goes to everybody online
    // here:   a message goes to everybody online but its sender
    name: "sender-left-out",
    explanation: "messages aren't delivered to their senders, so the logs differ",
    caughtBy: "promised",
    makers: amongNaive((...coordinator) => new ShyCoordinator(...coordinator)),
  },
  {
    // right:  after a restart, time goes on from the latest time in the store
    // here:   after a restart, time is what the machine says
    name: "clock-goes-back",
    explanation:
      "a restarted coordinator trusts the machine's clock, which may have been set back, so " +
      "later messages have earlier times",
    caughtBy: "order",
    makers: withLog(() => ({ lastAt: 0 })),
  },
  {
    // right:  on a new connection, say what is in the log
    // here:   say what was received, though some of it is still being written
    name: "received-taken-for-logged",
    explanation:
      "when its connection is made anew, a participant reports messages as logged that are still " +
      "being written, so a crash loses them",
    caughtBy: "promised",
    makers: { ...REAL_PROTOCOLS, makeParticipant: (...words) => new SanguineParticipant(...words) },
  },
  {
    // right:  answers are kept for longer than any retries
    // here:   they are kept for as long as the messages that they are about
    name: "answers-pruned-with-messages",
    explanation:
      "the coordinator forgets its answers with the messages that they are about, so a message " +
      "that everybody has is multicast again if its sender asks again",
    caughtBy: "once",
    makers: withLog((log) => ({
      prune: (upTo) => {
        const [oldest] = log.read(upTo, 1, 1);
        log.prune(upTo, oldest?.at ?? Infinity);
      },
    })),
  },
  {
    // right:  an acknowledgement frees all that was sent up to there
    // here:   it frees the oldest page, if it ends exactly there
    name: "window-freed-by-page",
    explanation:
      "an acknowledgement that covers several pages at once frees no room in a member's window, so " +
      "sooner or later the member gets nothing more",
    caughtBy: "promised",
    makers: withParts({ makeLink: (...link) => new PedanticLink(...link) }),
  },
  {
    // right:  a connection without heartbeats is closed and reopened
    // here:   it is kept until the network says that it has ended
    name: "silent-connection-kept",
    explanation:
      "the coordinator never gives up a connection that is silent, so a member whose connection has " +
      "died without a word gets nothing more",
    caughtBy: "promised",
    makers: {
      ...REAL_PROTOCOLS,
      makeCoordinator: (...coordinator) => new PatientCoordinator(...coordinator),
    },
  },
  {
    // right:  only the local kernel proves that a process has exited
    // here:   a refused connection does
    name: "refusal-taken-for-exit",
    explanation:
      "the coordinator takes a refused connection as proof that a participant has exited, so one " +
      "behind a rejecting firewall loses messages while it is online",
    caughtBy: "promised",
    makers: { ...REAL_PROTOCOLS, isProofOfExit: () => true },
  },
  {
    // right:  a participant that the coordinator doesn't reach tells it its current address
    // here:   it waits
    name: "new-address-untold",
    explanation:
      "a participant whose machine gets a new address doesn't tell the coordinator, so it stays " +
      "online and gets nothing more",
    caughtBy: "promised",
    makers: { ...REAL_PROTOCOLS, makeParticipant: (...words) => new UnmovingParticipant(...words) },
  },
];

/** The mistakes in persistent multicast, by name. */
export const PERSISTENT_BUGS: ReadonlyMap<string, PersistentBug> = new Map(
  [...BUGS, ...RECOVERY_BUGS, ...REPLICATION_BUGS].map((bug) => [bug.name, bug]),
);

// --- changes to the real protocol

type MakeCoordinator = PersistentMakers["makeCoordinator"];

/** The real protocol, except for the coordinator's log. */
function withLog(change: (log: MessageLog) => Partial<MessageLog>): PersistentMakers {
  return {
    ...REAL_PROTOCOLS,
    makeCoordinator: ({ log, ...options }, ...world) =>
      new Coordinator({ ...options, log: withOverrides(log, change(log)) }, ...world),
  };
}

/** A mistaken coordinator among participants that believe everything it says: a real one closes a
 * connection on which messages are missing. */
function amongNaive(makeCoordinator: MakeCoordinator): PersistentMakers {
  return { makeCoordinator, makeParticipant: (...words) => new NaiveParticipant(...words) };
}

/** Logs whatever comes, but nothing twice. */
class NaiveParticipant extends Participant {
  readonly #taken = new Set<number>();

  override deliver(link: number, messages: readonly Message[]): readonly Message[] {
    // Pretends nothing was missing, so that acknowledgements go on.
    super.deliver(link, [{ ...messages[0]!, seq: 1 }, ...messages]);
    const fresh = messages.filter(({ seq }) => !this.#taken.has(seq));
    for (const { seq } of fresh) this.#taken.add(seq);
    return fresh;
  }
}

// --- the mistaken parts

/** Sends live messages first, and missed ones later. */
class EagerLink extends DeliveryLink {
  /** Begins at the end of the sequence when created. */
  #live: DeliveryLink | null = null;
  #missed: readonly Message[] = [];

  override next(source: Source, window: Window): readonly Message[] | null {
    if (this.#live === null) {
      const { lastSeq } = source.recent;
      if (this.sent < lastSeq) this.#missed = source.log.read(this.sent, Infinity, Infinity);
      this.#live = new DeliveryLink(this.link, this.session, lastSeq);
      return null;
    }
    return this.#live.next(source, window) ?? this.#replay();
  }

  override acknowledge(seq: number, lastSeq: number): boolean {
    return this.#live?.acknowledge(seq, lastSeq) ?? true;
  }

  #replay(): readonly Message[] | null {
    const missed = this.#missed;
    this.#missed = [];
    return missed.length === 0 ? null : missed;
  }
}

function cursorInSeconds(back: Return, log: Pick<MessageLog, "firstSince">): number {
  const inSeconds = (ms: Millis) => Math.floor(ms / 1000);
  const arrival = inSeconds(back.arrival);
  const td = inSeconds(back.tdMs);
  const oldest = arrival - inSeconds(back.since) <= td ? 0 : (arrival - td) * 1000;
  return Math.max(back.cursor, log.firstSince(oldest) - 1);
}

function cursorByCount(back: Return, log: Pick<MessageLog, "firstSince">): number {
  const { cursor, since, arrival, tdMs } = back;
  if (arrival - since <= tdMs) return cursor;
  const lastSeq = log.firstSince(Infinity) - 1;
  return Math.max(cursor, lastSeq - Math.ceil(tdMs / 1000));
}

class ForgetfulParticipant extends Participant {
  override open(link: number, words: OpenWords, now: Millis): OpenAnswer {
    const answer = super.open(link, words, now);
    return answer.type === "opened" ? { ...answer, logged: words.after } : answer;
  }

  override deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    return super.deliver(link, messages) === null ? null : messages;
  }
}

class HastyParticipant extends Participant {
  override deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    const fresh = super.deliver(link, messages);
    if (fresh !== null) this.logged(messages.at(-1)!.seq);
    return fresh;
  }
}

class UnmovingParticipant extends Participant {
  override move(): null {
    return null;
  }
}

/** Hopes that what it has received will be written. */
class SanguineParticipant extends Participant {
  #last = 0;

  override open(...words: Parameters<Participant["open"]>): OpenAnswer {
    const answer = super.open(...words);
    if (answer.type !== "opened" || answer.update.remarks.some(({ type }) => type === "store")) {
      return answer;
    }
    this.logged(this.#last);
    return { ...answer, logged: Math.max(answer.logged, this.#last) };
  }

  override deliver(link: number, messages: readonly Message[]): readonly Message[] | null {
    const fresh = super.deliver(link, messages);
    this.#last = fresh?.at(-1)?.seq ?? this.#last;
    return fresh;
  }
}

/** Expects an acknowledgement of each page. */
class PedanticLink extends DeliveryLink {
  readonly #ends: number[] = [];

  override next(source: Source, window: Window): readonly Message[] | null {
    const page = super.next(source, window);
    if (page !== null) this.#ends.push(page.at(-1)!.seq);
    return page;
  }

  override acknowledge(seq: number, lastSeq: number): boolean {
    // What an earlier connection has brought was never in this window.
    const isEarlier = seq > this.sent;
    if (!isEarlier && seq !== this.#ends[0]) return true;
    this.#ends.shift();
    return super.acknowledge(seq, lastSeq);
  }
}

/** Takes every connection for alive that hasn't ended. */
class PatientCoordinator extends Coordinator {
  readonly #open = new Set<number>();

  override linkOpened(...[link, ...words]: Parameters<Coordinator["linkOpened"]>): void {
    this.#open.add(link);
    super.linkOpened(link, ...words);
  }

  override tick(now: Millis): void {
    for (const link of this.#open) this.acknowledged(link, 0, now);
    super.tick(now);
  }
}

/** Calls members where they first listened. */
function callOldPorts(...[options, outbox, now]: Parameters<MakeCoordinator>): Coordinator {
  const addresses = new Map<MemberId, Address>();
  const connect: typeof outbox.connect = (id, address, ...rest) =>
    outbox.connect(id, addresses.getOrInsert(id, address), ...rest);
  return new Coordinator(options, { ...outbox, connect }, now);
}

/** Knows who is at the other end of each link, and withholds their own messages. */
class ShyCoordinator extends Coordinator {
  readonly #ids: Map<number, MemberId>;

  constructor(...[options, outbox, now]: Parameters<MakeCoordinator>) {
    const ids = new Map<number, MemberId>();
    const deliver: typeof outbox.deliver = (link, messages) => {
      const others = messages.filter(({ sender }) => sender !== ids.get(link));
      if (others.length > 0) outbox.deliver(link, others);
    };
    super(options, { ...outbox, deliver }, now);
    this.#ids = ids;
  }

  override linkOpened(...[link, id, ...rest]: Parameters<Coordinator["linkOpened"]>): void {
    this.#ids.set(link, id);
    super.linkOpened(link, id, ...rest);
  }
}
