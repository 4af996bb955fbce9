/** Creates workloads by name. */

import { canonicalJson } from "../../../base/json_text.ts";
import type { Random } from "../../../base/random.ts";
import {
  ErrorCode,
  type Neighbourhood,
  nodeName,
  type Rules,
  type WorkloadName,
} from "../messages.ts";
import { createKafkaWorkload } from "./kafka.ts";
import { computeNeighbours } from "./neighbours.ts";
import { type KeySettings, resolveKeyLimits, RotatingKeys } from "./rotating_keys.ts";
import {
  anyField,
  integerField,
  listField,
  type RequestBody,
  singleRequest,
  type Workload,
} from "./workload.ts";

export interface WorkloadSettings extends KeySettings {
  readonly workload: WorkloadName;
  readonly nodes: number;
  readonly neighbours: Neighbourhood;
  /** Whose rules the clients follow. The default is mpcomm's. */
  readonly rules?: Rules | undefined;
  /** The maximum number of reads and writes in a transaction. */
  readonly maxTransactionSteps?: number | undefined;
}

const READ = singleRequest({ type: "read" });

/** The largest amount that is added to a counter. */
const MAX_DELTA = 5;
/** The maximum number of reads and writes in a transaction. */
const MAX_TRANSACTION_STEPS = 4;
/** How many times a key of a store is written before a new key replaces it. */
const WRITES_PER_KEY = 16;

export function createWorkload(settings: WorkloadSettings, random: Random): Workload {
  let nextValue = 0;
  const drawDelta = () => 1 + random.below(MAX_DELTA);
  const mixWithReads = (write: () => RequestBody) => ({
    draw: () => random.chance(1 / 2) ? singleRequest(write()) : READ,
    finalOperation: READ,
  });
  switch (settings.workload) {
    case "echo":
      return {
        fields: { echo: anyField("echo") },
        draw: () => singleRequest({ type: "echo", echo: `Please echo ${nextValue++}` }),
      };
    case "unique-ids":
      return {
        fields: { generate: anyField("id") },
        draw: () => singleRequest({ type: "generate" }),
      };
    case "broadcast":
      return {
        fields: { read: listField("messages") },
        setUp: {
          type: "topology",
          topology: computeNeighbours(settings.neighbours, settings.nodes),
        },
        ...mixWithReads(() => ({ type: "broadcast", message: nextValue++ })),
      };
    case "multicast":
      return createMulticastWorkload();
    case "g-set":
      return {
        fields: { read: listField("value") },
        ...mixWithReads(() => ({ type: "add", element: nextValue++ })),
      };
    case "g-counter":
      return {
        fields: { read: integerField("value") },
        ...mixWithReads(() => ({ type: "add", delta: drawDelta() })),
      };
    case "pn-counter":
      return {
        fields: { read: integerField("value") },
        ...mixWithReads(() => ({
          type: "add",
          delta: random.chance(1 / 2) ? drawDelta() : -drawDelta(),
        })),
      };
    case "kafka":
      return createKafkaWorkload(settings, random);
    case "lin-kv":
      return createRegisterWorkload(random);
    case "txn-rw-register":
      return createTransactionWorkload(settings, random, "w");
    case "txn-list-append":
      return createTransactionWorkload(settings, random, "append");
  }
}

/**
 * Creates the `multicast` workload. Messages are named as the checkers expect: n2:7 is the seventh
 * message of n2. Requests are sequential, because a node may handle each request in a separate
 * thread, which would leave the order of its messages undefined.
 */
function createMulticastWorkload(): Workload {
  const counts: number[] = [];
  function* operation(_client: string, node: number) {
    const seq = counts[node] = (counts[node] ?? 0) + 1;
    yield { type: "multicast", message: `${nodeName(node)}:${seq}` };
  }
  // The final operation is empty, because the tester only has to wait for deliveries.
  return { fields: {}, draw: () => operation, finalOperation: function* () {}, isSequential: true };
}

/**
 * Returns the value of a register's nth write. Values go up and down, and include 0, to expose a
 * program that keeps the larger of two values or takes 0 for a missing one. A key's values are
 * distinct, which exposes most stale reads, except that every third key has only five values.
 */
function registerValue(key: number, writeNumber: number): number {
  // The multiplier is coprime to both moduli.
  return (7 * writeNumber + 3) % (key % 3 === 2 ? 5 : WRITES_PER_KEY + 1);
}

function createRegisterWorkload(random: Random): Workload {
  const keys = new RotatingKeys(random, { keyCount: 2, writesPerKey: WRITES_PER_KEY });
  const { keyDoesNotExist, preconditionFailed } = ErrorCode;
  return {
    fields: { read: anyField("value") },
    validErrorCodes: { read: [keyDoesNotExist], cas: [keyDoesNotExist, preconditionFailed] },
    draw() {
      const activeKey = keys.draw();
      const { key, writeCount } = activeKey;
      if (random.chance(1 / 2)) return singleRequest({ type: "read", key });
      const value = registerValue(key, ++activeKey.writeCount);
      if (random.chance(1 / 2)) return singleRequest({ type: "write", key, value });
      // Expect one of the latest two values, so that some compare-and-set requests succeed and some
      // fail.
      return singleRequest({
        type: "cas",
        key,
        from: registerValue(key, Math.max(0, writeCount - random.below(2))),
        to: value,
      });
    },
  };
}

function createTransactionWorkload(
  settings: WorkloadSettings,
  random: Random,
  writeKind: "w" | "append",
): Workload {
  const { maxTransactionSteps = MAX_TRANSACTION_STEPS } = settings;
  const limits = resolveKeyLimits(settings, { keyCount: 4, writesPerKey: WRITES_PER_KEY });
  const keys = new RotatingKeys(random, limits);
  const drawStep = () => {
    const activeKey = keys.draw();
    return random.chance(1 / 2)
      ? ["r", activeKey.key, null]
      : [writeKind, activeKey.key, ++activeKey.writeCount];
  };
  const isReplyTo = (requested: readonly unknown[], step: unknown) => {
    if (!Array.isArray(step) || step.length !== 3) return false;
    if (requested[0] !== "r") return canonicalJson(step) === canonicalJson(requested);
    const isValue = writeKind === "w" || step[2] === null || Array.isArray(step[2]);
    return step[0] === "r" && step[1] === requested[1] && isValue;
  };
  return {
    fields: {
      txn: {
        name: "txn",
        expected: `the same steps, in which each read has its ${
          writeKind === "w" ? "value" : "list"
        }`,
        isValid(steps, request) {
          const requested = request.txn as readonly (readonly unknown[])[];
          return Array.isArray(steps) && steps.length === requested.length &&
            requested.every((step, i) => isReplyTo(step, steps[i]));
        },
      },
    },
    draw: () =>
      singleRequest({
        type: "txn",
        txn: Array.from({ length: 1 + random.below(maxTransactionSteps) }, drawStep),
      }),
  };
}
