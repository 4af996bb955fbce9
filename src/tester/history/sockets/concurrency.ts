/**
 * Finds out whether hosts had messages to order. Those that are sent one after the other arrive in
 * the same order everywhere, even at programs without any ordering.
 *
 * Packets are opaque, so the traffic is split into *bursts* at its pauses, and a log entry belongs
 * to the last burst before it. That sets apart a handshake, and a single message with its
 * acknowledgements.
 */

import type { Millis } from "../../../base/process.ts";
import type { Send } from "../../protocol/sockets/network_record.ts";

/** A burst ends after this many link delays without a packet. */
const PAUSE_DELAYS = 4;
/** Senders that take turns this often within a burst wait for each other, and not for a timer. */
const MIN_SENDER_CHANGES = 3;

/**
 * Whether some burst had competing senders and, as far as that is known, several entries.
 *
 * @param sends The packets between the hosts that order messages.
 * @param delaysMs By sender, then by receiver.
 * @param entryTimes For each log, when its entries were printed; null for a file.
 */
export function hasConcurrentMessages(
  sends: readonly Send[],
  delaysMs: readonly (readonly Millis[])[],
  entryTimes: readonly (readonly Millis[] | null)[],
): boolean {
  const delayMs = Math.max(...delaysMs.flat());
  const bursts: Send[][] = [];
  for (const [i, send] of sends.entries()) {
    if (i === 0 || send.at - sends[i - 1]!.at >= PAUSE_DELAYS * delayMs) bursts.push([]);
    bursts.at(-1)!.push(send);
  }
  return bursts.some((burst, i) => {
    // A host may deliver its own message just before it sends it.
    const isInBurst = (at: Millis): boolean =>
      at + delayMs >= burst[0]!.at && at + delayMs < (bursts[i + 1]?.[0]?.at ?? Infinity);
    return hasCompetingSenders(burst, delaysMs) &&
      entryTimes.some((times) => times === null || times.filter(isInBurst).length > 1);
  });
}

/**
 * Whether a host sent before it could have heard from the previous sender. With a token, none ever
 * does, so a quick change of senders counts too.
 */
function hasCompetingSenders(
  burst: readonly Send[],
  delaysMs: readonly (readonly Millis[])[],
): boolean {
  let senderChanges = 0;
  return burst.slice(1).some(({ from, at }, i) => {
    const previous = burst[i]!;
    if (from === previous.from) return false;
    return at - previous.at < delaysMs[previous.from]![from]! ||
      ++senderChanges >= MIN_SENDER_CHANGES;
  });
}
