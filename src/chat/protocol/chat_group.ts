/**
 * A chat: a standing group, and what its members say.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Application, Restored } from "../../multicast/protocol/standing/application.ts";
import { StandingGroup } from "../../multicast/protocol/standing/standing_group.ts";
import type {
  StandingGroupOptions,
  StandingOutbox,
} from "../../multicast/protocol/standing/standing_options.ts";
import type { StandingNews } from "../../multicast/protocol/standing/standing_news.ts";
import type { Member } from "../../multicast/protocol/views/view.ts";
import type { ChatCodec, ChatNews } from "./chat_messages.ts";
import { newsOf, Transcript } from "./transcript.ts";

/** The latest lines, or some of them, take less than this time to reach a newcomer. */
const TOLD_WITHIN_MS: Millis = 5000;

/** How many earlier lines a newcomer sees. */
const MAX_EARLIER = 30;

/** The most lines that may wait to be multicast. */
const MAX_WAITING = 1000;

/** How a process takes part. */
export interface ChatGroupOptions
  extends Pick<StandingGroupOptions, "self" | "list" | "kind" | "fragmentBytes" | "random"> {
  readonly codec: ChatCodec;
}

/** What a chat needs from outside: the network below, the user above. Nothing here calls the chat
 * back. */
export interface ChatOutbox extends StandingOutbox {
  /** Tells the user. */
  news(news: ChatNews): void;
}

/** One process's part in a chat. */
export class ChatGroup extends StandingGroup {
  readonly #codec: ChatCodec;

  constructor({ codec, ...options }: ChatGroupOptions, outbox: ChatOutbox, now: Millis) {
    super(
      {
        ...options,
        noun: "chat",
        order: "lamport",
        isCareful: false, // Nothing is lost if two chats become one.
        toldWithinMs: TOLD_WITHIN_MS,
        waitingMax: MAX_WAITING,
      },
      new Conversation(options.self.id, codec, outbox),
      outbox,
      now,
    );
    this.#codec = codec;
  }

  /** Multicasts a line, now or as soon as possible.
   *
   * @throws {RangeError} The line is too long, or too many are waiting.
   * @throws {Error} This process is leaving. */
  say(text: string): void {
    this.multicast(this.#codec.encodeLine({ seq: this.sent + 1, text }));
  }
}

/** What has been said, as one process knows it. */
class Conversation implements Application {
  readonly #self: number;
  readonly #codec: ChatCodec;
  readonly #outbox: Pick<ChatOutbox, "news">;
  readonly #transcript = new Transcript();
  #hasBegun = false;
  /** What is told once it is clear who is there. */
  #missed: readonly ChatNews[] = [];

  /** Lines are repeated in whichever chat a member ends up, and nobody relies on a transcript. */
  readonly hasHistory = false;

  constructor(self: number, codec: ChatCodec, outbox: Pick<ChatOutbox, "news">) {
    this.#self = self;
    this.#codec = codec;
    this.#outbox = outbox;
  }

  deliver({ id, name }: Member, payload: Uint8Array): number {
    const line = this.#codec.decodeLine(payload);
    if (line === null) return 0;
    const said = { ...line, sender: id, name };
    if (this.#transcript.note(said)) this.#outbox.news(newsOf("deliver", said));
    return line.seq;
  }

  save(): Uint8Array {
    return this.#codec.encodeState(this.#transcript.state);
  }

  restore(bytes: Uint8Array): Restored | null {
    const state = this.#codec.decodeState(bytes);
    if (state === null) return null;
    const own = state.counts.get(this.#self) ?? 0;
    const again = this.#transcript.linesOf(this.#self, own)
      .map((line) => this.#codec.encodeLine(line));
    const { lines, lost } = this.#transcript.restore(state);
    if (!this.#hasBegun) {
      this.#missed = lines.slice(-MAX_EARLIER).map((line) => newsOf("earlier", line));
      return { own, again };
    }
    const reason = `${lost} lines that you missed are no longer known`;
    this.#missed = [
      ...lost === 0 ? [] : [{ type: "warning", reason } as const],
      ...lines.map((line) => newsOf("deliver", line)),
    ];
    return { own, again };
  }

  describeUnmerged(): never {
    throw new Error("A chat has no history");
  }

  news(news: StandingNews): void {
    this.#outbox.news(news);
    if (news.type !== "view") return;
    this.#hasBegun = true;
    const missed = this.#missed;
    this.#missed = [];
    for (const each of missed) this.#outbox.news(each);
  }
}
