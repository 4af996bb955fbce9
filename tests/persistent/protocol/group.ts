/**
 * A coordinator and participants that communicate without delay, with a store that can be copied
 * and restored, and logs that can be read.
 */

import { Coordinator } from "../../../src/persistent/protocol/coordinator.ts";
import { ConnectionFence } from "../../../src/persistent/protocol/fencing.ts";
import {
  applyMarker,
  type LogState,
  type LogUpdate,
} from "../../../src/persistent/protocol/log_state.ts";
import { MemoryMessageLog } from "../../../src/persistent/protocol/memory_message_log.ts";
import type { CoordinatorOutbox } from "../../../src/persistent/protocol/message_log.ts";
import type { Message, Reply, Request } from "../../../src/persistent/protocol/messages.ts";
import {
  Participant,
  type ParticipantCommand,
} from "../../../src/persistent/protocol/participant.ts";
import { recordRestore } from "../../../src/persistent/protocol/store_history.ts";

export const TD_MS = 60_000;

/** A store of which messages can be lost. */
class LossyLog extends MemoryMessageLog {
  override read(after: number, maxMessages: number, maxBytes: number): Message[] {
    const isLost = ({ seq }: Message) =>
      this.history.deletions.some(({ first, last }) => first <= seq && seq <= last);
    const rest = super.read(after, Infinity, maxBytes);
    const begin = rest.findIndex((message) => !isLost(message));
    const from = begin < 0 ? [] : rest.slice(begin, begin + maxMessages);
    return from.some(isLost) ? from.slice(0, from.findIndex(isLost)) : from;
  }
}

function copyOf(log: MemoryMessageLog): LossyLog {
  const copy = new LossyLog(log.store);
  const kept = MemoryMessageLog.prototype.read.call(log, 0, Infinity, Infinity);
  const pruned = log.lastSeq - kept.length;
  for (let seq = 1; seq <= pruned; seq++) {
    copy.append({ seq, at: log.lastAt, sender: "", payload: new Uint8Array() }, "");
  }
  for (const message of kept) copy.append(message, "");
  for (const record of log.members()) copy.saveMember(record);
  copy.saveHistory(log.store, log.history);
  copy.prune(pruned, 0);
  copy.commit();
  return copy;
}

/** A participant and its log. */
export class Member {
  /** The texts in the log, and the reported gaps. */
  readonly lines: string[] = [];
  log: LogState = { store: null, logged: 0, isMember: false };
  core: Participant;
  readonly #group: Group;
  readonly #id: string;

  constructor(group: Group, id: string) {
    this.#group = group;
    this.#id = id;
    this.core = new Participant(id, this.log);
  }

  /** Starts a new process from the log, and goes online. */
  join(): this {
    this.core = new Participant(this.#id, this.log);
    const start = { address: { host: this.#id, port: 1 }, takeOver: true };
    if (this.#do({ type: "join", ...start }).type === "error") {
      this.#do({ type: "register", ...start });
    }
    return this;
  }

  send(...texts: string[]): this {
    for (const text of texts) this.#do({ type: "msend", payload: new TextEncoder().encode(text) });
    return this;
  }

  leave(type: "disconnect" | "deregister" = "disconnect"): this {
    this.#do({ type });
    return this;
  }

  #do(command: ParticipantCommand): Reply {
    const reply = this.#group.ask(this.core.startCommand(command, this.#group.newId()));
    this.update(this.core.handleReply(reply));
    this.#group.wait(0);
    return reply;
  }

  update({ markers, gaps }: LogUpdate): void {
    this.log = markers.reduce(applyMarker, this.log);
    this.core.markSynced(this.log.logged);
    for (const gap of gaps) {
      this.lines.push(`(${Object.values(gap).filter((value) => value !== false).join(" ")})`);
    }
  }

  write(messages: readonly Message[]): void {
    for (const { seq, at, payload } of messages) {
      this.lines.push(new TextDecoder().decode(payload));
      this.log = { ...this.log, logged: seq, at };
      this.core.markSynced(seq);
    }
  }
}

/** The group. Its clock only moves in `wait`. */
export class Group {
  log = new LossyLog("first");
  #coordinator!: Coordinator;
  #now = 1_000_000;
  #numbers = 0;
  #reply: Reply | undefined;
  #pending: (() => void)[] = [];
  readonly #members = new Map<string, Member>();
  readonly #links = new Map<number, Member>();

  constructor() {
    this.restart();
  }

  member(id: string): Member {
    return this.#members.getOrInsertComputed(id, () => new Member(this, id));
  }

  newId(): string {
    return `n${++this.#numbers}`;
  }

  backup(): MemoryMessageLog {
    return copyOf(this.log);
  }

  /** @param upTo Given if the coordinator knows of the restore. */
  restore(backup: MemoryMessageLog, upTo?: number): void {
    this.log = copyOf(backup);
    if (upTo !== undefined) {
      recordRestore(this.log, this.newId(), { after: this.log.lastSeq, upTo }, this.#now);
      this.log.commit();
    }
    this.restart();
  }

  /** Starts a new, empty store. */
  replaceStore(): void {
    this.log = new LossyLog(this.newId());
    this.restart();
  }

  restart(): void {
    for (const [link, { core }] of this.#links) core.linkClosed(link, null);
    this.#links.clear();
    this.#pending = [];
    const options = { tdMs: TD_MS, log: this.log, epoch: this.newId() };
    this.#coordinator = new Coordinator(options, this.#outbox, this.#now);
    this.wait(0);
  }

  /** Sends a request as a client does, on a new connection. */
  ask(request: Request): Reply {
    for (const fence = new ConnectionFence();;) {
      const reply = this.handle(fence.stamp(request));
      if (!fence.mustRetry(reply)) return reply;
    }
  }

  /** A request arrives as it is. */
  handle(request: Request): Reply {
    this.#coordinator.request(0, request, this.#now);
    this.#coordinator.endTurn(this.#now);
    return this.#reply!;
  }

  wait(ms: number): void {
    for (const end = this.#now + ms;; this.#now = Math.min(end, this.#now + 50)) {
      do {
        this.#pending.shift()?.();
        for (const { core } of this.#links.values()) {
          const ack = core.takeAcknowledgement(this.#now);
          if (ack !== null) this.#coordinator.acknowledged(ack.link, ack.seq, this.#now);
        }
        this.#coordinator.tick(this.#now);
        this.#coordinator.endTurn(this.#now);
      } while (this.#pending.length > 0);
      if (this.#now === end) return;
    }
  }

  readonly #outbox: CoordinatorOutbox = {
    reply: (_, reply) => this.#reply = reply,
    connect: (id, _, session, after, timeline) =>
      this.#pending.push(() => {
        const member = this.member(id);
        const link = ++this.#numbers;
        const now = this.#now;
        const answer = member.core.open(link, { ...timeline, id, session, after }, now);
        if (answer.type === "refused") return this.#coordinator.linkFailed(id, session, now);
        if (answer.type === "diverged") {
          const { position } = answer;
          return this.#coordinator.linkOpened(link, id, session, after, now, undefined, position);
        }
        member.update(answer.update);
        this.#links.set(link, member);
        this.#coordinator.linkOpened(link, id, session, answer.logged, now);
      }),
    deliver: (link, messages) => {
      const member = this.#links.get(link)!;
      this.#pending.push(() => member.write(member.core.deliver(link, messages)!));
    },
    closeLink: (link, why) => {
      this.#links.get(link)?.core.linkClosed(link, why);
      this.#links.delete(link);
    },
  };
}
