/**
 * The messages, names, error codes and limits of a test run.
 *
 * The messages are Maelstrom's, as described in `doc/protocol.md`, `doc/services.md` and
 * `doc/workloads.md` of `jepsen-io/maelstrom`.
 */

export type Body = Readonly<Record<string, unknown>>;

/** A line of a node's output. */
export interface Message {
  /**
   * May differ from the node that printed the message, because a node may forward a client's
   * request unchanged.
   */
  readonly src: string;
  readonly dest: string;
  readonly body: Body;
  /** The original line. It is forwarded unchanged, because re-encoding could alter its numbers. */
  readonly line: string;
  /** Whether the message has a top-level `id`. */
  readonly hasId: boolean;
}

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

export type WorkloadName = (typeof WORKLOADS)[number];

/** In `sockets`, programs use UDP and TCP instead of these messages, and get no requests. */
export const TEST_WORKLOADS = [...WORKLOADS, "sockets"] as const;

export type TestWorkload = (typeof TEST_WORKLOADS)[number];

/** Whose rules a program is held to. Maelstrom's accept some programs that mpcomm's reject. */
export type Rules = "mpcomm" | "maelstrom";

/** The topologies that `broadcast` can suggest to nodes. */
export const NEIGHBOURHOODS = ["grid", "line", "tree2", "tree3", "tree4", "total"] as const;

export type Neighbourhood = (typeof NEIGHBOURHOODS)[number];

/** The built-in services that nodes can call. */
export const SERVICES = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"] as const;

export type ServiceName = (typeof SERVICES)[number];

/** The destination to which a node reports its deliveries. */
export const APPLICATION_ADDRESS = "app";

/** The environment variable with the path of a node's data folder. The folder survives crashes. */
export const DATA_VARIABLE = "MPCOMM_DATA";

export function nodeName(node: number): string {
  return `n${node}`;
}

/** The error codes that clients and services interpret. */
export const ErrorCode = {
  notSupported: 10,
  keyDoesNotExist: 20,
  preconditionFailed: 22,
} as const;

/** The codes that mean that a request definitely had no effect. All others are indeterminate. */
export const DEFINITE_FAILURE_CODES: ReadonlySet<unknown> = new Set([
  1,
  10,
  11,
  12,
  14,
  20,
  21,
  22,
  30,
]);

/** The maximum numbers of nodes, clients and requests in a test run. */
export const MAX_NODES = 200;
export const MAX_CLIENTS = 2000;
export const MAX_REQUESTS = 1_000_000;

/** The maximum number of runs in a test. */
export const MAX_RUNS = 1_000_000;

/** The maximum length of a node's output line, in characters. */
export const MAX_LINE_LENGTH = 16 * 2 ** 20;
