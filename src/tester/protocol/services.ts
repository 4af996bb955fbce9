/**
 * The services that nodes may build on: three key-value stores with different consistency, and a
 * timestamp oracle.
 */

import { briefJson, canonicalJson } from "../../base/json_text.ts";
import type { Random } from "../../base/random.ts";
import { type Body, ErrorCode, type ServiceName } from "./messages.ts";

/** Answers a node's request. */
export type Service = (request: Body, from: string) => Body;

/** How many writes behind an answer of `seq-kv` may be. */
const STALE_WRITES_MAX = 31;
/** How many replicas `lww-kv` has. */
const REPLICAS = 2;

export function createServices(random: Random): Readonly<Record<ServiceName, Service>> {
  return {
    "lin-kv": linearizable(),
    "seq-kv": sequential(random.fork(0)),
    "lww-kv": lastWriteWins(random.fork(1)),
    "lin-tso": timestamps(),
  };
}

/** The result of a request: an answer, and the key's new value if it was written. */
interface Effect {
  readonly answer: Body;
  readonly written?: unknown;
}

/** Applies a request to a key. `value` is undefined if the key doesn't exist. */
function apply(request: Body, value: unknown): Effect {
  const missing = () => failure(ErrorCode.keyDoesNotExist, "key does not exist");
  switch (request.type) {
    case "read":
      return value === undefined ? missing() : { answer: { type: "read_ok", value } };
    case "write":
      return { answer: { type: "write_ok" }, written: request.value ?? null };
    case "cas":
      if (value === undefined) {
        if (request.create_if_not_exists !== true) return missing();
      } else if (canonicalJson(value) !== canonicalJson(request.from)) {
        const text = `current value ${briefJson(value)} is not ${briefJson(request.from ?? null)}`;
        return failure(ErrorCode.preconditionFailed, text);
      }
      return { answer: { type: "cas_ok" }, written: request.to ?? null };
    default:
      return unsupported(request, "read, write and cas");
  }
}

function failure(code: number, text: string): Effect {
  return { answer: { type: "error", code, text } };
}

function unsupported({ type }: Body, known: string): Effect {
  return failure(ErrorCode.notSupported, `this service knows ${known}, not ${briefJson(type)}`);
}

/** A single copy. */
function linearizable(): Service {
  const values = new Map<string, unknown>();
  return (request) => {
    const key = canonicalJson(request.key);
    const { answer, written } = apply(request, values.get(key));
    if (written !== undefined) values.set(key, written);
    return answer;
  };
}

/**
 * A single sequence of states, through which each node advances at its own pace. A request that
 * changes nothing may take effect in a past state. Any other takes effect in the latest state, and
 * moves its node there.
 */
function sequential(random: Random): Service {
  const values = new Map<string, unknown>();
  /** The latest writes, oldest first, with the values that they replaced. */
  const undo: { readonly key: string; readonly before: unknown }[] = [];
  /** How many writes each node has seen. */
  const seen = new Map<string, number>();
  let writes = 0;
  return (request, from) => {
    const key = canonicalJson(request.key);
    const behind = random.below(Math.min(undo.length, writes - (seen.get(from) ?? 0)) + 1);
    const later = undo.slice(undo.length - behind).find((write) => write.key === key);
    const past = later === undefined ? values.get(key) : later.before;
    const pastEffect = apply(request, past);
    const isSame = (value: unknown) =>
      past !== undefined && canonicalJson(value) === canonicalJson(past);
    if (pastEffect.written === undefined || isSame(pastEffect.written)) {
      seen.set(from, writes - behind);
      return pastEffect.answer;
    }
    const { answer, written } = apply(request, values.get(key));
    if (written !== undefined) {
      if (undo.push({ key, before: values.get(key) }) > STALE_WRITES_MAX) undo.shift();
      values.set(key, written);
      writes++;
    }
    seen.set(from, writes);
    return answer;
  };
}

/**
 * Independent replicas. On each request, a random replica learns another's value for the key and
 * keeps the later write.
 */
function lastWriteWins(random: Random): Service {
  const replicas = Array.from(
    { length: REPLICAS },
    () => new Map<string, { readonly value: unknown; readonly time: number }>(),
  );
  const randomReplica = () => replicas[random.below(REPLICAS)]!;
  let time = 0;
  return (request) => {
    const key = canonicalJson(request.key);
    const gossiped = randomReplica().get(key);
    const learner = randomReplica();
    if (gossiped !== undefined && gossiped.time > (learner.get(key)?.time ?? 0)) {
      learner.set(key, gossiped);
    }
    const replica = randomReplica();
    const { answer, written } = apply(request, replica.get(key)?.value);
    if (written !== undefined) replica.set(key, { value: written, time: ++time });
    return answer;
  };
}

function timestamps(): Service {
  let next = 0;
  return (request) =>
    request.type === "ts" ? { type: "ts_ok", ts: next++ } : unsupported(request, "ts").answer;
}
