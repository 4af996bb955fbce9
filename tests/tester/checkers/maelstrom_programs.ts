/**
 * Programs for comparing mpcomm's checkers with Maelstrom's. The nodes of a program share their
 * memory, so a program is right until it is given a bug.
 */

import type { Turn, VirtualProgram } from "../protocol/virtual_run.ts";

// deno-lint-ignore no-explicit-any
type Any = any;

/** Returns the answer's fields, an error code, or null for no answer. */
export type Handler = (turn: Turn) => Any;

/** Creates the handler that all nodes of one run share. */
export type Program = () => Handler;

export function toVirtualProgram(program: Program): VirtualProgram {
  const handler = program();
  return () => (turn) => {
    if (turn.body.type === "init" || turn.body.type === "topology") return;
    const answer = handler(turn);
    if (typeof answer === "number") turn.reply({ type: "error", code: answer });
    else if (answer !== null) turn.reply(answer);
  };
}

/** Replaces the handling of one type of request. `count` numbers those requests from 1. */
export function withBug(
  program: Program,
  type: string,
  bug: (right: Handler, turn: Turn, count: number) => Any,
): Program {
  return () => {
    const right = program();
    let count = 0;
    return (turn) => turn.body.type === type ? bug(right, turn, ++count) : right(turn);
  };
}

/** Changes the answers to one type of request. */
export function withAnswer(
  program: Program,
  type: string,
  change: (answer: Any, turn: Turn, count: number) => Any,
): Program {
  return withBug(program, type, (right, turn, count) => change(right(turn), turn, count));
}

/** Returns the turn with some fields of its request replaced. */
export function withFields(turn: Turn, fields: object): Turn {
  return { ...turn, body: { ...turn.body, ...fields } };
}

/** Gives each node its own memory. */
export function unreplicated(program: Program): Program {
  return () => {
    const handlers = new Map<string, Handler>();
    return (turn) => handlers.getOrInsertComputed(turn.name, program)(turn);
  };
}

export const echo: Program = () => ({ body }) => ({ echo: body.echo });

export const ids: Program = () => {
  let id = 0;
  return () => ({ id: id++ });
};

/** A set that is read from `field`. */
export function set(field: string): Program {
  return () => {
    const elements: number[] = [];
    return ({ body }) => {
      if (body.type === "read") return { [field]: elements };
      elements.push(body.message ?? body.element);
      return {};
    };
  };
}

export const counter: Program = () => {
  let value = 0;
  return ({ body }) => {
    if (body.type === "read") return { value };
    value += body.delta;
    return {};
  };
};

/**
 * A counter that is kept in `seq-kv`. Reads are fresh only if a write of a new value precedes them.
 */
export function storedCounter(writesFirst: boolean): Program {
  return () => {
    const reads = new Map<number, Turn>();
    let value = 0;
    let lastId = 0;
    return (turn) => {
      const { src, body, send } = turn;
      if (src === "seq-kv") {
        reads.get(body.in_reply_to)?.reply({ value: body.value ?? 0 });
        return null;
      }
      if (body.type === "add") {
        send("seq-kv", { type: "write", key: "sum", value: value += body.delta });
        return {};
      }
      reads.set(++lastId, turn);
      if (writesFirst) send("seq-kv", { type: "write", key: "barrier", value: lastId });
      send("seq-kv", { type: "read", key: "sum", msg_id: lastId });
      return null;
    };
  };
}

/** A key-value store. `merge` decides what a write leaves in a key. */
export function store(merge = (_old: number | undefined, value: number) => value): Program {
  return () => {
    const values = new Map<number, number>();
    return ({ body: { type, key, value, from, to } }) => {
      const old = values.get(key);
      if (type !== "write" && old === undefined) return 20;
      if (type === "read") return { value: old };
      if (type === "cas" && old !== from) return 22;
      values.set(key, merge(old, value ?? to));
      return {};
    };
  };
}

/** Logs in which the nth message of each log has the offset `offsetOf(n)`. */
export function logs(offsetOf = (index: number) => index): Program {
  return () => {
    const entries = new Map<string, number[][]>();
    const committed: Record<string, number> = {};
    return ({ body: { type, key, msg, offsets } }) => {
      if (type === "send") {
        const log = entries.getOrInsert(key, []);
        const offset = offsetOf(log.length);
        log.push([offset, msg]);
        log.sort(([a], [b]) => a! - b!);
        return { offset };
      }
      if (type === "poll") {
        const msgs = Object.keys(offsets).map((key) => [
          key,
          (entries.get(key) ?? []).filter(([offset]) => offset! >= offsets[key]),
        ]);
        return { msgs: Object.fromEntries(msgs) };
      }
      if (type === "list_committed_offsets") return { offsets: committed };
      Object.assign(committed, offsets);
      return {};
    };
  };
}

/** Changes the entries of each log that a poll returns. */
export function withPolls(change: (entries: Any[], turn: Turn, key: string) => Any[]): Program {
  return withAnswer(logs(), "poll", ({ msgs }, turn) => ({
    msgs: Object.fromEntries(Object.keys(msgs).map((key) => [key, change(msgs[key], turn, key)])),
  }));
}
