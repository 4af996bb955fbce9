/**
 * Encodes and decodes view messages with the real codec, but caches the results: many messages go
 * to several members, and heartbeats repeat constantly.
 */

import type { ViewMessage } from "../protocol/views/view_messages.ts";
import { decodeViewMessage, encodeViewMessage } from "../wire/view_messages.ts";

interface EncodedMessage {
  readonly message: ViewMessage;
  readonly bytes: Uint8Array;
}

export class ViewMessageCache {
  /** The latest encoded message for each cache key. */
  readonly #encoded = new WeakMap<object, EncodedMessage>();
  readonly #decoded = new WeakMap<Uint8Array, ViewMessage>();

  encode(message: ViewMessage): Uint8Array {
    const key = cacheKey(message);
    const cached = this.#encoded.get(key);
    if (cached !== undefined && hasSameHeader(cached.message, message)) return cached.bytes;
    const bytes = encodeViewMessage(message);
    this.#encoded.set(key, { message, bytes });
    return bytes;
  }

  decode(bytes: Uint8Array): ViewMessage {
    let message = this.#decoded.get(bytes);
    if (message === undefined) {
      message = decodeViewMessage(bytes);
      this.#decoded.set(bytes, message);
    }
    return message;
  }
}

/** Returns an immutable object that, together with the type, determines the message's payload. */
function cacheKey(message: ViewMessage): object {
  const payload = message.body;
  switch (payload.type) {
    case "alive":
      return message.from;
    case "decided":
      return payload.successor;
    case "inside":
      return payload.members;
    default:
      return payload;
  }
}

/** Returns whether two messages with the same cache key are equal. */
function hasSameHeader(a: ViewMessage, b: ViewMessage): boolean {
  return a.group === b.group && a.view === b.view && a.from === b.from;
}
