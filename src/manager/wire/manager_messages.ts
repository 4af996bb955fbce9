/**
 * The messages between processes and the group manager. Each request gets one reply, in order, and
 * a connection may carry any number of requests.
 */

import type { Address } from "../../base/address.ts";
import { MAX_GROUP_SIZE } from "../../base/process.ts";
import { type ProcessIdentity, processIdentity } from "../../codec/process_identity.ts";
import {
  address,
  array,
  boolean,
  type Check,
  integer,
  messages,
  nullable,
  oneOf,
  optional,
  record,
  requireUtf8,
  text,
} from "../../codec/validation.ts";
import type { ReportedView } from "../protocol/group_record.ts";
import type { ForgetRequest } from "../protocol/registry.ts";

/**
 * The maximum number of registered processes. A list of this many, with all names and hosts at full
 * length, still fits into one frame.
 */
export const MAX_MEMBERS = 1000;

/**
 * The maximum number of entries in the list of one program group. It is lower than `MAX_MEMBERS`
 * because these entries have more fields, and the list must still fit into one frame.
 */
export const MAX_GROUP_LIST_LENGTH = 700;

/**
 * The fields that program group members add to their registration. Older releases omit them. The
 * manager returns them only in the list of the member's group.
 */
export interface ProcessDetails {
  /** The member ID. */
  readonly id?: number | undefined;
  /** Whether the UDP address is forwarded by NAT or a proxy, rather than bound by the process. */
  readonly isAddressForwarded?: boolean | undefined;
  /** Lets other processes on the same machine find out whether this one has exited. */
  readonly identity?: ProcessIdentity | undefined;
}

/**
 * A process that registers. If a host is unspecified (`0.0.0.0`, `::`), the manager substitutes the
 * address that the request came from.
 */
export interface Registrant extends ProcessDetails {
  /** Unique in the group; 1 to 64 characters on one line. */
  readonly name: string;
  /** The address at which it receives multicasts. */
  readonly udp: Address;
  /** The address at which it accepts connections from comparison servers. */
  readonly control: Address;
  /** Its region in a topology, or null. */
  readonly region: string | null;
  /**
   * Whether the process supports view changes; the name is part of the wire format. Older processes
   * omit it, and older managers drop it.
   */
  readonly lasting?: boolean | undefined;
}

/** A registered process as others see it. */
export interface Member extends Registrant {
  /** Milliseconds since it registered. */
  readonly ageMs: number;
  /** Milliseconds since its last renewal. Older managers omit it. */
  readonly silentMs?: number | undefined;
}

/**
 * A process that holds no lease, but may be alive. Fields other than `name` and `udp` are set only
 * in the list of one group.
 */
export interface LostMember extends Pick<Registrant, "name" | "udp">, ProcessDetails {
  /** Missing if the manager knows the process only from a view. */
  readonly control?: Address | undefined;
  /** Whether a later process has registered under the same name. */
  readonly isSuperseded?: boolean | undefined;
}

/**
 * The fields that a program group member adds to its requests. The manager records them even if the
 * lease is invalid.
 */
export interface ViewReport {
  /** The sender's member ID. */
  readonly id?: number | undefined;
  /** The sender's current view. */
  readonly view?: ReportedView | undefined;
}

export type ManagerRequest =
  /**
   * Adds the process to the list, for as long as it renews the lease. Replaces any member with the
   * same name or one of the same addresses.
   */
  | { readonly type: "register" } & Registrant & ViewReport
  | { readonly type: "renew"; readonly name: string; readonly lease: string } & ViewReport
  | { readonly type: "deregister"; readonly name: string; readonly lease: string } & ViewReport
  /**
   * Lists the registered processes; with `group`, the processes that may be in that program group.
   */
  | { readonly type: "list"; readonly group?: string | undefined }
  /**
   * Declares program group members dead. With `by: "proof"`, `udp` and `id` identify the process,
   * and must match the manager's list. Supported only by managers that include `group` in their
   * reply to `list`.
   */
  | {
    readonly type: "forget";
    readonly name: string;
    readonly by: ForgetRequest["by"];
    readonly udp?: Address | undefined;
    readonly id?: number | undefined;
  };

/** A field that the manager adds to a reply once it has received a request from another machine. */
export interface ExternalAddressField {
  /** The manager's address, as those machines reached it. */
  readonly reachedAt?: string | undefined;
}

export type ManagerReply =
  /**
   * The process is listed for `leaseMs` from now. Later requests identify the registration by
   * `lease`.
   */
  | {
    readonly type: "registered";
    readonly lease: string;
    readonly leaseMs: number;
    /** The host from which the request came, as the manager saw it. */
    readonly seenAt?: string | undefined;
    /** For a program group member: whether a group of that name has ever had a view. */
    readonly hasExisted?: boolean | undefined;
  } & ExternalAddressField
  /** The process stays listed for another `leaseMs`. */
  | { readonly type: "renewed"; readonly leaseMs: number } & ExternalAddressField
  | { readonly type: "deregistered" }
  /**
   * The lease has expired or the manager was restarted, and the process should register again. In
   * reply to `forget`: there is no such process.
   */
  | { readonly type: "unknown" }
  | { readonly type: "forgotten" }
  /**
   * The process wasn't forgotten, because it is still renewing its lease. The name is part of the
   * wire format.
   */
  | { readonly type: "heard" }
  /**
   * The process named in `by` has taken the requester's name or one of its addresses. If the
   * replaced process registered again, the two would evict each other forever, so an operator has
   * to resolve the conflict.
   */
  | { readonly type: "replaced"; readonly by: string }
  /** The members, in order of registration. */
  | {
    readonly type: "members";
    readonly members: readonly Member[];
    /** The manager's uptime. Older managers omit it. */
    readonly upMs?: number | undefined;
    /**
     * The processes that stopped renewing their leases and haven't been replaced. They may still be
     * alive.
     */
    readonly lost?: readonly LostMember[] | undefined;
    /** The requested group. Older managers omit it, and list all processes. */
    readonly group?: string | undefined;
    /** With `group`: the host from which the request came, as the manager saw it. */
    readonly seenAt?: string | undefined;
    /** With `group`: whether entries were omitted because they don't fit. */
    readonly isTruncated?: boolean | undefined;
  }
  | { readonly type: "error"; readonly reason: string };

export const processName: Check<string> = text(1, 64);
export const regionName: Check<string | null> = nullable(text(1, 64));
/** A one-line error description. */
export const reason: Check<string> = text(0, 1000);

const lease = text(1, 64);
const leaseMs = integer(1, 24 * 3600 * 1000);
const host = optional(text(1, 253));
const milliseconds = integer(0, Number.MAX_SAFE_INTEGER);
const id = optional(integer(0, Number.MAX_SAFE_INTEGER));
const detailFields = {
  id,
  isAddressForwarded: optional(boolean),
  identity: optional(processIdentity),
};
const registrantFields = {
  name: processName,
  udp: address,
  control: address,
  region: regionName,
  lasting: optional(boolean),
  ...detailFields,
};

export const lostMember: Check<LostMember> = record<LostMember>({
  name: processName,
  udp: address,
  control: optional(address),
  isSuperseded: optional(boolean),
  ...detailFields,
});

export const reportedView: Check<ReportedView> = record<ReportedView>({
  group: integer(1, Number.MAX_SAFE_INTEGER),
  number: integer(1, Number.MAX_SAFE_INTEGER),
  members: array(
    record<ReportedView["members"][number]>({ name: processName, udp: address, id }),
    MAX_GROUP_SIZE,
  ),
});

const viewReportFields = { id, view: optional(reportedView) };

/**
 * Validates a decoded request.
 *
 * @throws {TypeError} naming the invalid field.
 */
export const decodeManagerRequest: (value: unknown) => ManagerRequest = messages<ManagerRequest>({
  register: { ...registrantFields, name: requireUtf8(processName), ...viewReportFields },
  renew: { name: processName, lease, ...viewReportFields },
  deregister: { name: processName, lease, ...viewReportFields },
  list: { group: optional(processName) },
  forget: {
    name: processName,
    by: oneOf(["operator", "replacement", "proof"]),
    udp: optional(address),
    id,
  },
});

/**
 * Validates a decoded reply.
 *
 * @throws {TypeError} naming the invalid field.
 */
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
      record<Member>({
        ...registrantFields,
        ageMs: milliseconds,
        silentMs: optional(milliseconds),
      }),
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
