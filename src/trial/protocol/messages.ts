/**
 * The vocabulary of a trial: messages, names, error codes and limits.
 *
 * The messages are those of Maelstrom, as `doc/protocol.md`, `doc/services.md` and
 * `doc/workloads.md` in its repository `jepsen-io/maelstrom` describe them.
 *
 * @module
 */

/** What a message says. */
export type Body = Readonly<Record<string, unknown>>;

/** A line of a node's output. */
export interface Message {
  /** Not always the node that printed it: a node may pass a client's request on as it is. */
  readonly src: string;
  readonly dest: string;
  readonly body: Body;
  /** The line itself, which other nodes get: to write it anew could change its numbers. */
  readonly line: string;
  /** Whether it has an `id` beside these three. */
  readonly hasId: boolean;
}

/** What clients can be told to ask. */
export const WORKLOADS = [
  "echo",
  "unique-ids",
  "broadcast",
  "multicast",
  "g-set",
  "g-counter",
  "pn-counter",
  "kafka",
  "lin-kv",
  "txn-rw-register",
  "txn-list-append",
] as const;

/** One of them. */
export type WorkloadName = (typeof WORKLOADS)[number];

/** How `broadcast` can arrange the neighbours that it suggests. */
export const NEIGHBOURHOODS = ["grid", "line", "tree2", "tree3", "tree4", "total"] as const;

/** One of them. */
export type Neighbourhood = (typeof NEIGHBOURHOODS)[number];

/** Whom nodes can ask besides each other. */
export const SERVICES = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"] as const;

/** One of them. */
export type ServiceName = (typeof SERVICES)[number];

/** Whom a node tells what it delivers. */
export const APPLICATION = "app";

/** The variable that names a node's own folder, which outlives its crashes. */
export const DATA_VARIABLE = "MPCOMM_DATA";

/** The name of a node, by its number. */
export function nodeName(node: number): string {
  return `n${node}`;
}

/** The codes of errors that mean something to clients and services. */
export const ErrorCode = {
  notSupported: 10,
  keyDoesNotExist: 20,
  preconditionFailed: 22,
} as const;

/** The codes that say that a request had no effect, and never will. All others leave it open. */
export const DEFINITE_CODES: ReadonlySet<unknown> = new Set([1, 10, 11, 12, 14, 20, 21, 22, 30]);

/** The most nodes, clients and requests of a trial. */
export const NODES_MAX = 200;
export const CLIENTS_MAX = 2000;
export const REQUESTS_MAX = 1_000_000;

/** The longest line of a node, in characters. */
export const LINE_LENGTH_MAX = 16 * 2 ** 20;
