/** Creates workloads by name. */

import { canonicalJson } from "../../../base/json_text.ts";
import type { Random } from "../../../base/random.ts";
import { ErrorCode, type Neighbourhood, nodeName, type WorkloadName } from "../messages.ts";
import { kafka } from "./kafka.ts";
import { neighboursIn } from "./neighbours.ts";
import { RotatingKeys } from "./rotating_keys.ts";
import {
  anyField,
  integerField,
  listField,
  type RequestBody,
  singleRequest,
  type Workload,
} from "./workload.ts";

export interface WorkloadSettings {
  readonly workload: WorkloadName;
  readonly nodes: number;
  readonly neighbours: Neighbourhood;
}

const READ = singleRequest({ type: "read" });

/** The largest amount that is added to a counter. */
const DELTA_MAX = 5;
/** The maximum number of reads and writes in a transaction. */
const TRANSACTION_MAX = 4;
/** How often a key of a store is written. */
const WRITES_PER_KEY = 16;

export function createWorkload(settings: WorkloadSettings, random: Random): Workload {
  let count = 0;
  const delta = () => 1 + random.below(DELTA_MAX);
  const orRead = (write: () => RequestBody) => ({
    draw: () => random.chance(1 / 2) ? singleRequest(write()) : READ,
    final: READ,
  });
  switch (settings.workload) {
    case "echo":
      return {
        fields: { echo: anyField("echo") },
        draw: () => singleRequest({ type: "echo", echo: `Please echo ${count++}` }),
      };
    case "unique-ids":
      return {
        fields: { generate: anyField("id") },
        draw: () => singleRequest({ type: "generate" }),
      };
    case "broadcast":
      return {
        fields: { read: listField("messages") },
        setUp: { type: "topology", topology: neighboursIn(settings.neighbours, settings.nodes) },
        ...orRead(() => ({ type: "broadcast", message: count++ })),
      };
    case "multicast":
      return multicast();
    case "g-set":
      return {
        fields: { read: listField("value") },
        ...orRead(() => ({ type: "add", element: count++ })),
      };
    case "g-counter":
      return {
        fields: { read: integerField("value") },
        ...orRead(() => ({ type: "add", delta: delta() })),
      };
    case "pn-counter":
      return {
        fields: { read: integerField("value") },
        ...orRead(() => ({ type: "add", delta: random.chance(1 / 2) ? delta() : -delta() })),
      };
    case "kafka":
      return kafka(random);
    case "lin-kv":
      return registers(random);
    case "txn-rw-register":
      return transactions(random, "w");
    case "txn-list-append":
      return transactions(random, "append");
  }
}

/**
 * Messages have the names that the checkers use: n2:7 is the seventh of n2. A node's messages have
 * a defined order only if its requests are sequential, because it may handle each in a separate
 * thread.
 */
function multicast(): Workload {
  const counts: number[] = [];
  function* operation(_client: string, node: number) {
    const seq = counts[node] = (counts[node] ?? 0) + 1;
    yield { type: "multicast", message: `${nodeName(node)}:${seq}` };
  }
  // The final operation is empty, because the tester only has to wait for deliveries.
  return { fields: {}, draw: () => operation, final: function* () {}, isSequential: true };
}

function registers(random: Random): Workload {
  const keys = new RotatingKeys(random, 2, WRITES_PER_KEY);
  const { keyDoesNotExist, preconditionFailed } = ErrorCode;
  return {
    fields: { read: anyField("value") },
    results: { read: [keyDoesNotExist], cas: [keyDoesNotExist, preconditionFailed] },
    draw() {
      const active = keys.draw();
      const { key, written } = active;
      if (random.chance(1 / 2)) return singleRequest({ type: "read", key });
      const value = ++active.written;
      if (random.chance(1 / 2)) return singleRequest({ type: "write", key, value });
      // Expect one of the latest two values, so that some succeed and some fail.
      return singleRequest({
        type: "cas",
        key,
        from: Math.max(0, written - random.below(2)),
        to: value,
      });
    },
  };
}

function transactions(random: Random, write: "w" | "append"): Workload {
  const keys = new RotatingKeys(random, 4, WRITES_PER_KEY);
  const step = () => {
    const active = keys.draw();
    return random.chance(1 / 2) ? ["r", active.key, null] : [write, active.key, ++active.written];
  };
  const isAnswerTo = (requested: readonly unknown[], step: unknown) => {
    if (!Array.isArray(step) || step.length !== 3) return false;
    if (requested[0] !== "r") return canonicalJson(step) === canonicalJson(requested);
    const isValue = write === "w" || step[2] === null || Array.isArray(step[2]);
    return step[0] === "r" && step[1] === requested[1] && isValue;
  };
  return {
    fields: {
      txn: {
        name: "txn",
        kind: `the same steps, in which each read has its ${write === "w" ? "value" : "list"}`,
        isValid(steps, request) {
          const requested = request.txn as readonly (readonly unknown[])[];
          return Array.isArray(steps) && steps.length === requested.length &&
            requested.every((step, i) => isAnswerTo(step, steps[i]));
        },
      },
    },
    draw: () =>
      singleRequest({
        type: "txn",
        txn: Array.from({ length: 1 + random.below(TRANSACTION_MAX) }, step),
      }),
  };
}
