/**
 * Requests to a member of a named group at its TCP port, from an operator or a joiner. Each uses
 * its own connection.
 */

import type { Address } from "../../base/address.ts";
import { type UdpStatus, udpStatus } from "../../codec/udp_status.ts";
import {
  address,
  array,
  boolean,
  integer,
  messages,
  nullable,
  oneOf,
  optional,
  record,
  requireUtf8,
  text,
} from "../../codec/validation.ts";
import type { GroupStatus, RemovalResult } from "../protocol/discovery/group_status.ts";

/**
 * `terms` is the hash of the group's name and settings; the field name is part of the wire format.
 * The hash protects against sending a request to an address that now belongs to a member of another
 * group.
 */
export type MemberRequest =
  | { readonly type: "status" }
  /** Declares the unreachable process of this name dead. */
  | { readonly type: "remove"; readonly terms: number; readonly name: string }
  /** Reports that the sender's kernel has confirmed the exit of these processes. */
  | {
    readonly type: "exited";
    readonly terms: number;
    readonly processes: readonly ExitedProcess[];
  }
  /**
   * Adds a name to a durable group's roster, or removes it if `address` is null. The client repeats
   * the request until the reply is no longer `pending`.
   */
  | {
    readonly type: "roster";
    readonly terms: number;
    readonly name: string;
    readonly address: Address | null;
  };

/**
 * A process that has exited. The member ID distinguishes it from a later process with the same name
 * and address.
 */
export interface ExitedProcess extends NamedAddress {
  readonly id?: number | undefined;
}

/** A process, identified by its name and advertised address. */
export interface NamedAddress {
  readonly name: string;
  readonly address: Address;
}

export interface ViewEntry extends NamedAddress {
  readonly id: number;
}

/** An entry of a durable group's roster. One that isn't a voter has yet to catch up. */
export interface ReportedRosterEntry extends NamedAddress {
  readonly isVoter: boolean;
}

/** The result of comparing a program's state with the others'; see `ReplicaVerdict`. */
export interface ReportedReplica {
  readonly name: string;
  readonly state: "same" | "diverged" | "unchecked";
  readonly position: number | null;
  readonly from: number | null;
  readonly to: number | null;
}

/** A view as one member reports it. */
export interface ReportedView {
  readonly group: number;
  readonly number: number;
  readonly members: readonly ViewEntry[];
}

/**
 * A process's status, and that of its group. The field names are part of the wire format: `title`
 * is the group's name, and `terms` is the hash of that name and the group's settings.
 */
export interface StatusReply extends Omit<GroupStatus, "view"> {
  readonly type: "status";
  readonly name: string;
  readonly id: number;
  readonly title: string | null;
  readonly terms: number;
  readonly view: ReportedView | null;
  /** The number of the group's messages that the process has; null if it doesn't count them. */
  readonly position: number | null;
  /** The name of the sequencer. Omitted in the other orders, and by older members. */
  readonly sequencer?: string;
  /** Omitted by older members. */
  readonly udp?: UdpStatus | undefined;
  /** Only a member with `--data` reports a roster. It is empty until the member has joined. */
  readonly roster?: readonly ReportedRosterEntry[] | undefined;
  /** Only with `--data`, and omitted by older members. */
  readonly replicas?: readonly ReportedReplica[] | undefined;
  /** The position that the program has applied, if it reports that. */
  readonly applied?: number | null | undefined;
}

export type MemberReply =
  | StatusReply
  | { readonly type: "outcome"; readonly outcome: RemovalResult }
  | { readonly type: "ok" }
  | { readonly type: "pending" }
  | { readonly type: "error"; readonly reason: string };

/** The limit on lists in these messages, which exceeds the size of any view. */
const MAX_LIST_LENGTH = 4096;

const name = requireUtf8(text(1, 64));
const uint32 = integer(0, 2 ** 32 - 1);
const count = integer(0, Number.MAX_SAFE_INTEGER);
const replica = record<ReportedReplica>({
  name,
  state: oneOf(["same", "diverged", "unchecked"]),
  position: nullable(count),
  from: nullable(count),
  to: nullable(count),
});

/**
 * Validates a decoded request.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeMemberRequest: (value: unknown) => MemberRequest = messages<MemberRequest>({
  status: {},
  remove: { terms: uint32, name },
  exited: {
    terms: uint32,
    processes: array(
      record<ExitedProcess>({ name, address, id: optional(count) }),
      MAX_LIST_LENGTH,
    ),
  },
  roster: { terms: uint32, name, address: nullable(address) },
});

/**
 * Validates a decoded reply.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeMemberReply: (value: unknown) => MemberReply = messages<MemberReply>({
  status: {
    name,
    id: uint32,
    title: nullable(name),
    terms: uint32,
    state: oneOf(["joining", "receiving-state", "member", "cut-off", "leaving", "left"]),
    view: nullable(record<ReportedView>({
      group: count,
      number: count,
      members: array(record<ViewEntry>({ name, id: uint32, address }), MAX_LIST_LENGTH),
    })),
    waitingFor: array(name, MAX_LIST_LENGTH),
    reason: nullable(oneOf(["unreachable", "name-conflict", "outdated", "admission"])),
    joiners: array(name, MAX_LIST_LENGTH),
    position: nullable(count),
    sequencer: optional(name),
    udp: udpStatus,
    roster: optional(
      array(record<ReportedRosterEntry>({ name, address, isVoter: boolean }), MAX_LIST_LENGTH),
    ),
    replicas: optional(array(replica, MAX_LIST_LENGTH)),
    applied: optional(nullable(count)),
  },
  outcome: { outcome: oneOf(["removed", "reachable", "unknown"]) },
  ok: {},
  pending: {},
  error: { reason: text(0, 1000) },
});
