/** The `kafka` workload: clients append to logs, and consume them like a consumer group. */

import type { Random } from "../../../base/random.ts";
import type { Body } from "../messages.ts";
import {
  type KeyLimits,
  type KeySettings,
  resolveKeyLimits,
  RotatingKeys,
} from "./rotating_keys.ts";
import {
  type ClientOperation,
  integerField,
  isListOf,
  isMapOf,
  type OperationSteps,
  type RequestBody,
  type Workload,
} from "./workload.ts";

const KEY_LIMITS: KeyLimits = { keyCount: 4, writesPerKey: 32 };

const KEYS_PER_FINAL_POLL = 8;

/** The next offset that a client polls, by key. */
type Offsets = Map<string, number>;

export function createKafkaWorkload(settings: KeySettings, random: Random): Workload {
  const limits = resolveKeyLimits(settings, KEY_LIMITS);
  const keys = new RotatingKeys(random, limits);
  const consumers = new Map<string, Offsets>();
  const finalOffsets = new Map<number, Offsets>();
  /**
   * The keys of the logs that a client has appended to. Programs may reject a whole poll if it
   * names any other log.
   */
  const usedKeys = new Set<string>();
  let sendCount = 0;

  function send(): ClientOperation {
    const activeKey = keys.draw();
    activeKey.writeCount++;
    const key = String(activeKey.key);
    // Unique messages expose a program that mixes up its logs. Messages that repeat from log to log
    // expose one that takes them for duplicates.
    const msg = activeKey.key % 2 === 0 ? sendCount : activeKey.writeCount;
    sendCount++;
    return function* () {
      usedKeys.add(key);
      yield { type: "send", key, msg };
    };
  }

  /**
   * Creates an operation that polls, and then commits the offsets that it received. Occasionally
   * the consumer restarts with different logs.
   */
  function consume(): ClientOperation {
    const assignedKeys = [...new Set([keys.draw(), keys.draw()])].map(({ key }) => String(key));
    const restartsConsumer = random.chance(1 / 4);
    return function* (client) {
      if (restartsConsumer || !consumers.has(client)) {
        const reply = yield { type: "list_committed_offsets", keys: assignedKeys };
        const committed = (reply?.offsets ?? {}) as Readonly<Record<string, number>>;
        consumers.set(client, new Map(assignedKeys.map((key) => [key, committed[key] ?? 0])));
      }
      const offsets = consumers.get(client)!;
      const polled = yield* poll(offsets, [...offsets.keys()]);
      if (polled.size > 0) yield { type: "commit_offsets", offsets: Object.fromEntries(polled) };
    };
  }

  /** Reads all logs to their ends, continuing from the previous final read. */
  function* readAllLogs(_client: string, node: number): OperationSteps {
    const offsets = finalOffsets.get(node) ?? new Map<string, number>();
    finalOffsets.set(node, offsets);
    const allKeys = [...usedKeys];
    for (let first = 0; first < allKeys.length; first += KEYS_PER_FINAL_POLL) {
      // No log has more messages than were sent, so stop even if a node keeps returning more.
      const maxMessages = Math.min(sendCount, KEYS_PER_FINAL_POLL * limits.writesPerKey);
      for (let polls = 0; polls <= maxMessages; polls++) {
        const polled = yield* poll(offsets, allKeys.slice(first, first + KEYS_PER_FINAL_POLL));
        if (polled === NO_REPLY) return;
        if (polled.size === 0) break;
      }
    }
  }

  return {
    fields: {
      send: integerField("offset"),
      poll: {
        name: "msgs",
        expected: 'an object with lists of offsets and messages, such as {"0": [[4, 17], [5, 20]]}',
        isValid: (msgs) => isMapOf(msgs, (log) => isListOf(log, isEntry)),
      },
      list_committed_offsets: {
        name: "offsets",
        expected: 'an object with whole numbers, such as {"0": 5}',
        isValid: (offsets) => isMapOf(offsets, Number.isSafeInteger),
      },
    },
    draw: () => random.chance(1 / 2) ? send() : consume(),
    finalOperation: readAllLogs,
  };
}

function isEntry(entry: unknown): boolean {
  return Array.isArray(entry) && entry.length === 2 && Number.isSafeInteger(entry[0]);
}

const NO_REPLY: ReadonlyMap<string, number> = new Map();

/**
 * Polls some logs and advances their offsets. Returns the last offset of each log that had new
 * messages.
 */
function* poll(
  offsets: Offsets,
  keys: readonly string[],
): Generator<RequestBody, ReadonlyMap<string, number>, Body | null> {
  const startOffsets = Object.fromEntries(keys.map((key) => [key, offsets.get(key) ?? 0]));
  const reply = yield { type: "poll", offsets: startOffsets };
  if (reply === null) return NO_REPLY;
  const logs = (reply.msgs ?? {}) as Readonly<Record<string, readonly [number, unknown][] | null>>;
  const polled = new Map<string, number>();
  for (const key of keys) {
    const lastOffset = logs[key]?.at(-1)?.[0];
    if (lastOffset === undefined || lastOffset < startOffsets[key]!) continue;
    polled.set(key, lastOffset);
    offsets.set(key, lastOffset + 1);
  }
  return polled;
}
