/** The models: what kind of object a history is about, and the conventions of its recording. */

import type { OperationKind } from "../history/operation.ts";

export interface Model {
  readonly name: ModelName;
  /** A noun phrase, without a full stop. */
  readonly description: string;
  readonly kinds: readonly OperationKind[];
  /** Each key's value before the first operation. */
  readonly initial: unknown;
  /** Whether a read of nil says nothing, as in Knossos. Otherwise it found the key empty. */
  readonly ignoresNilReads?: boolean;
  /** Whether a `cas` that failed for no other stated reason has found another value. */
  readonly trustsFailedCas?: boolean;
  /** If set, the history is checked for an isolation level, instead of linearizability. */
  readonly isolationOf?: "registers" | "lists";
}

export const MODEL_NAMES = [
  "register",
  "cas-register",
  "etcd",
  "mutex",
  "counter",
  "kv",
  "store",
  "multi-register",
  "rw-register",
  "list-append",
] as const;

export type ModelName = typeof MODEL_NAMES[number];

const REGISTER_KINDS: readonly OperationKind[] = ["get", "put", "cas", "delete"];

const DEFINITIONS: Readonly<Record<ModelName, Omit<Model, "name">>> = {
  "register": {
    description: "a register, where an operation that fails didn't happen",
    kinds: REGISTER_KINDS,
    initial: null,
  },
  "cas-register": {
    description: "Knossos's register, where a read of nil says nothing",
    kinds: REGISTER_KINDS,
    initial: 0,
    ignoresNilReads: true,
  },
  "etcd": {
    description: "a register, where a cas that fails has found another value",
    kinds: REGISTER_KINDS,
    initial: null,
    trustsFailedCas: true,
  },
  "mutex": { description: "a lock", kinds: ["acquire", "release"], initial: null },
  "counter": { description: "a counter", kinds: ["get", "add"], initial: 0 },
  "kv": {
    description: "a key-value store of strings",
    kinds: [...REGISTER_KINDS, "append"],
    initial: "",
  },
  "store": {
    description: "a store whose keys may be registers, counters, strings or locks",
    kinds: [...REGISTER_KINDS, "add", "append", "acquire", "release"],
    initial: null,
  },
  "multi-register": {
    description: "transactions on registers, where a read of nil says nothing",
    kinds: ["txn"],
    initial: 0,
    ignoresNilReads: true,
  },
  "rw-register": {
    description: "Elle's transactions on registers",
    kinds: ["txn"],
    initial: null,
    isolationOf: "registers",
  },
  "list-append": {
    description: "Elle's transactions on lists",
    kinds: ["txn"],
    initial: null,
    isolationOf: "lists",
  },
};

export function getModel(name: ModelName): Model {
  return { name, ...DEFINITIONS[name] };
}
