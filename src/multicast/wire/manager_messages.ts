/**
 * The messages between peers and the group manager. One request, one reply, in the order of the
 * requests; a connection may carry any number.
 *
 * @module
 */

import type { Address } from "../../core/protocol/address.ts";
import { type ProcessIdentity, processIdentity } from "../../core/wire/process_identity.ts";
import {
  address,
  array,
  boolean,
  type Check,
  integer,
  inUtf8,
  messages,
  nullable,
  oneOf,
  optional,
  record,
  text,
} from "../../core/wire/validation.ts";
import { MAX_GROUP_SIZE } from "../protocol/frame.ts";
import type { ReportedView } from "../protocol/group_record.ts";
import type { ForgetRequest } from "../protocol/registry.ts";

/** The most members that a group may have: a list of this many, with all names and hosts at full
 * length, still fits into one frame. */
export const MAX_MEMBERS = 1000;

/** The most entries in the list of one group of programs. They have more fields, and must fit into one
 * frame too. */
export const MAX_GROUP_LISTED = 700;

/** What members of a group of programs add to their registration; older ones don't. The manager
 * passes it on only in the list of their group. */
export interface ProcessDetails {
  /** Its ID in views. */
  readonly id?: number | undefined;
  /** Whether its UDP address isn't one that it has bound itself: NAT, a proxy. */
  readonly isAddressForwarded?: boolean | undefined;
  /** Lets other processes on its machine find out whether it has exited. */
  readonly identity?: ProcessIdentity | undefined;
}

/** A process that wants to be found. If a host is unspecified (`0.0.0.0`, `::`), the manager
 * substitutes the address that the request came from. */
export interface Registrant extends ProcessDetails {
  /** Unique in the group, 1 to 64 characters on one line. */
  readonly name: string;
  /** Where it receives multicasts. */
  readonly udp: Address;
  /** Where it awaits comparison servers. */
  readonly control: Address;
  /** Its region in a topology, or null. */
  readonly region: string | null;
  /** Whether it can go on without members, and let others in. Older processes don't say so, and older
   * managers say it of nobody. */
  readonly lasting?: boolean | undefined;
}

/** A registered process as others see it. */
export interface Member extends Registrant {
  /** Milliseconds since it registered. */
  readonly ageMs: number;
  /** Milliseconds since it was heard last. Older managers don't say so. */
  readonly silentMs?: number | undefined;
}

/** A process that holds no lease, but may be alive. Only the list of a group has more than its name
 * and UDP address. */
export interface LostMember extends Pick<Registrant, "name" | "udp">, ProcessDetails {
  /** Missing if the manager knows the process only from a view. */
  readonly control?: Address | undefined;
  /** Whether another process has registered its name since. */
  readonly isSuperseded?: boolean | undefined;
}

/** What a member of a group of programs adds to its requests. It counts even if the lease is invalid. */
export interface Report {
  /** The sender's ID in views. */
  readonly id?: number | undefined;
  /** The view that it is in. */
  readonly view?: ReportedView | undefined;
}

/** Everything a manager may be asked. */
export type ManagerRequest =
  /** Join the list, for as long as the lease is renewed. Replaces any member with the same name or
   * one of the same addresses. */
  | { readonly type: "register" } & Registrant & Report
  /** Stay in the list. */
  | { readonly type: "renew"; readonly name: string; readonly lease: string } & Report
  /** Leave the list. */
  | { readonly type: "deregister"; readonly name: string; readonly lease: string } & Report
  /** Who is registered; with `group`, who may be in that group of programs. */
  | { readonly type: "list"; readonly group?: string | undefined }
  /** Declare members of a group of programs dead. A proof names the process by `udp` and `id`, as they
   * are listed. Only for managers that answer a `list` with its `group`. */
  | {
    readonly type: "forget";
    readonly name: string;
    readonly by: ForgetRequest["by"];
    readonly udp?: Address | undefined;
    readonly id?: number | undefined;
  };

/** What a manager adds if others have asked it from elsewhere. */
export interface Visited {
  /** Its own address, as they reached it. */
  readonly reachedAt?: string | undefined;
}

/** Everything a manager may answer. */
export type ManagerReply =
  /** The process is in the list until `leaseMs` from now. Later requests use the lease to name
   * this registration. */
  | {
    readonly type: "registered";
    readonly lease: string;
    readonly leaseMs: number;
    /** The host from which the request came, as the manager saw it. */
    readonly seenAt?: string | undefined;
    /** For a member of a group of programs: whether a group of that name has had a view. */
    readonly hasExisted?: boolean | undefined;
  } & Visited
  /** The process stays in the list for another `leaseMs`. */
  | { readonly type: "renewed"; readonly leaseMs: number } & Visited
  /** The process is off the list. */
  | { readonly type: "deregistered" }
  /** There is no such lease: it expired, or the manager was restarted. Register again. To
   * `forget`: there is no such process. */
  | { readonly type: "unknown" }
  /** The processes are off the list. */
  | { readonly type: "forgotten" }
  /** The process isn't forgotten, because it renews its lease. */
  | { readonly type: "heard" }
  /** The process `by` has since taken the name or an address. Registering again would take it
   * back, and so on forever: leave that to a person. */
  | { readonly type: "replaced"; readonly by: string }
  /** The group, in order of registration. */
  | {
    readonly type: "members";
    readonly members: readonly Member[];
    /** For how long the manager has been there. Older managers don't say so. */
    readonly upMs?: number | undefined;
    /** Those who stopped renewing, and whose places nobody has taken: they may still be there. */
    readonly lost?: readonly LostMember[] | undefined;
    /** The group that was asked for. Older managers omit it, and list everybody. */
    readonly group?: string | undefined;
    /** With `group`: the host from which the request came, as the manager saw it. */
    readonly seenAt?: string | undefined;
    /** With `group`: whether entries were left out because they don't fit. */
    readonly isTruncated?: boolean | undefined;
  }
  /** The request can't be granted. */
  | { readonly type: "error"; readonly reason: string };

/** The name of a process. */
export const processName: Check<string> = text(1, 64);
/** The name of a region, or null. */
export const regionName: Check<string | null> = nullable(text(1, 64));
/** Why something failed, in one line. */
export const reason: Check<string> = text(0, 1000);

const lease = text(1, 64);
const leaseMs = integer(1, 24 * 3600 * 1000);
const host = optional(text(1, 253));
const milliseconds = integer(0, Number.MAX_SAFE_INTEGER);
const id = optional(integer(0, Number.MAX_SAFE_INTEGER));
const details = { id, isAddressForwarded: optional(boolean), identity: optional(processIdentity) };
const registrant = {
  name: processName,
  udp: address,
  control: address,
  region: regionName,
  lasting: optional(boolean),
  ...details,
};

/** Checks a {@linkcode LostMember}. */
export const lostMember: Check<LostMember> = record<LostMember>({
  name: processName,
  udp: address,
  control: optional(address),
  isSuperseded: optional(boolean),
  ...details,
});

/** Checks a {@linkcode ReportedView}. */
export const reportedView: Check<ReportedView> = record<ReportedView>({
  group: integer(1, Number.MAX_SAFE_INTEGER),
  number: integer(1, Number.MAX_SAFE_INTEGER),
  members: array(
    record<ReportedView["members"][number]>({ name: processName, udp: address, id }),
    MAX_GROUP_SIZE,
  ),
});

const report = { id, view: optional(reportedView) };

/** Types a decoded request.
 *
 * @throws {TypeError} naming the invalid field. */
export const decodeManagerRequest: (value: unknown) => ManagerRequest = messages<ManagerRequest>({
  register: { ...registrant, name: inUtf8(processName), ...report },
  renew: { name: processName, lease, ...report },
  deregister: { name: processName, lease, ...report },
  list: { group: optional(processName) },
  forget: {
    name: processName,
    by: oneOf(["operator", "replacement", "proof"]),
    udp: optional(address),
    id,
  },
});

/** Types a decoded reply.
 *
 * @throws {TypeError} naming the invalid field. */
export const decodeManagerReply: (value: unknown) => ManagerReply = messages<ManagerReply>({
  registered: { lease, leaseMs, reachedAt: host, seenAt: host, hasExisted: optional(boolean) },
  renewed: { leaseMs, reachedAt: host },
  deregistered: {},
  unknown: {},
  forgotten: {},
  heard: {},
  replaced: { by: processName },
  members: {
    members: array(
      record<Member>({ ...registrant, ageMs: milliseconds, silentMs: optional(milliseconds) }),
      MAX_MEMBERS,
    ),
    upMs: optional(milliseconds),
    lost: optional(array(lostMember, MAX_MEMBERS)),
    group: optional(processName),
    seenAt: host,
    isTruncated: optional(boolean),
  },
  error: { reason },
});
