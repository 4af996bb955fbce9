/**
 * The services that nodes may build on: three key-value stores with different consistency, and a
 * timestamp oracle.
 */

import { briefJson, canonicalJson } from "../../base/json_text.ts";
import type { Random } from "../../base/random.ts";
import { type Body, ErrorCode, type ServiceName } from "./messages.ts";

/** Returns the reply to a node's request. */
export type Service = (request: Body, from: string) => Body;

/** The maximum number of writes by which a reply of `seq-kv` may be out of date. */
const MAX_STALE_WRITES = 31;
/** How many replicas `lww-kv` has. */
const REPLICAS = 2;

export function createServices(random: Random): Readonly<Record<ServiceName, Service>> {
  return {
    "lin-kv": createLinearizableStore(),
    "seq-kv": createSequentialStore(random.fork(0)),
    "lww-kv": createLastWriteWinsStore(random.fork(1)),
    "lin-tso": createTimestampOracle(),
  };
}

/** The result of a request: a reply, and the key's new value if it was written. */
interface Effect {
  readonly reply: Body;
  readonly newValue?: unknown;
}

/** Applies a request to a key. `value` is undefined if the key doesn't exist. */
function apply(request: Body, value: unknown): Effect {
  const keyNotFound = () => failure(ErrorCode.keyDoesNotExist, "key does not exist");
  switch (request.type) {
    case "read":
      return value === undefined ? keyNotFound() : { reply: { type: "read_ok", value } };
    case "write":
      return { reply: { type: "write_ok" }, newValue: request.value ?? null };
    case "cas":
      if (value === undefined) {
        if (request.create_if_not_exists !== true) return keyNotFound();
      } else if (canonicalJson(value) !== canonicalJson(request.from)) {
        const text = `current value ${briefJson(value)} is not ${briefJson(request.from ?? null)}`;
        return failure(ErrorCode.preconditionFailed, text);
      }
      return { reply: { type: "cas_ok" }, newValue: request.to ?? null };
    default:
      return unsupported(request, "read, write and cas");
  }
}

function failure(code: number, text: string): Effect {
  return { reply: { type: "error", code, text } };
}

function unsupported({ type }: Body, supportedTypes: string): Effect {
  return failure(
    ErrorCode.notSupported,
    `this service knows ${supportedTypes}, not ${briefJson(type)}`,
  );
}

/** Creates `lin-kv`, which has a single copy of the data. */
function createLinearizableStore(): Service {
  const values = new Map<string, unknown>();
  return (request) => {
    const key = canonicalJson(request.key);
    const { reply, newValue } = apply(request, values.get(key));
    if (newValue !== undefined) values.set(key, newValue);
    return reply;
  };
}

/**
 * Creates `seq-kv`: a single sequence of states, through which each node advances independently. A
 * request that changes nothing may take effect in a past state. Any other request takes effect in
 * the latest state, and advances its node to that state.
 */
function createSequentialStore(random: Random): Service {
  const values = new Map<string, unknown>();
  /** The latest writes, oldest first, with the values that they replaced. */
  const undoLog: { readonly key: string; readonly oldValue: unknown }[] = [];
  /** How many writes each node has seen. */
  const writesSeen = new Map<string, number>();
  let writeCount = 0;
  return (request, from) => {
    const key = canonicalJson(request.key);
    const lagWrites = random.below(
      Math.min(undoLog.length, writeCount - (writesSeen.get(from) ?? 0)) + 1,
    );
    const nextWrite = undoLog.slice(undoLog.length - lagWrites).find((write) => write.key === key);
    const pastValue = nextWrite === undefined ? values.get(key) : nextWrite.oldValue;
    const pastEffect = apply(request, pastValue);
    const equalsPastValue = (value: unknown) =>
      pastValue !== undefined && canonicalJson(value) === canonicalJson(pastValue);
    if (pastEffect.newValue === undefined || equalsPastValue(pastEffect.newValue)) {
      writesSeen.set(from, writeCount - lagWrites);
      return pastEffect.reply;
    }
    const { reply, newValue } = apply(request, values.get(key));
    if (newValue !== undefined) {
      if (undoLog.push({ key, oldValue: values.get(key) }) > MAX_STALE_WRITES) undoLog.shift();
      values.set(key, newValue);
      writeCount++;
    }
    writesSeen.set(from, writeCount);
    return reply;
  };
}

/**
 * Creates `lww-kv`, which has independent replicas. On each request, a random replica receives the
 * key's value from a random replica, and keeps the later of the two writes.
 */
function createLastWriteWinsStore(random: Random): Service {
  const replicas = Array.from(
    { length: REPLICAS },
    () => new Map<string, { readonly value: unknown; readonly time: number }>(),
  );
  const randomReplica = () => replicas[random.below(REPLICAS)]!;
  let time = 0;
  return (request) => {
    const key = canonicalJson(request.key);
    const gossiped = randomReplica().get(key);
    const receiver = randomReplica();
    if (gossiped !== undefined && gossiped.time > (receiver.get(key)?.time ?? 0)) {
      receiver.set(key, gossiped);
    }
    const replica = randomReplica();
    const { reply, newValue } = apply(request, replica.get(key)?.value);
    if (newValue !== undefined) replica.set(key, { value: newValue, time: ++time });
    return reply;
  };
}

function createTimestampOracle(): Service {
  let nextTimestamp = 0;
  return (request) =>
    request.type === "ts"
      ? { type: "ts_ok", ts: nextTimestamp++ }
      : unsupported(request, "ts").reply;
}
