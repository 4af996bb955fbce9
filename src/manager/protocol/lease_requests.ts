/** The requests with which a process obtains, renews and releases its lease, and their replies. */

import type { Millis } from "../../base/process.ts";
import { groupOf, type ReportedView } from "./group_record.ts";
import type { Registrant, Registry } from "./registry.ts";

/** The sender of a request. The manager records its view even if its lease is invalid. */
export interface Requester {
  readonly name: string;
  readonly id?: number | undefined;
  readonly view?: ReportedView | undefined;
}

/** The sender's host adds its addresses to `register`. */
export type LeaseRequest =
  | Requester & { readonly type: "register" }
  | Requester & { readonly type: "renew"; readonly lease: string }
  | Requester & { readonly type: "deregister"; readonly lease: string };

export interface LeaseGrant {
  readonly type: "registered";
  readonly lease: string;
  readonly leaseMs: Millis;
  readonly hasExisted?: boolean | undefined;
}

export type LeaseReply =
  | LeaseGrant
  | { readonly type: "renewed"; readonly leaseMs: Millis }
  | { readonly type: "deregistered" }
  | { readonly type: "unknown" }
  | { readonly type: "replaced"; readonly by: string };

const REPLY_TYPES: Readonly<Record<LeaseRequest["type"], readonly string[]>> = {
  register: ["registered"],
  renew: ["renewed", "unknown", "replaced"],
  deregister: ["deregistered", "unknown", "replaced"],
};

export function isReplyTo<Reply extends { readonly type: string }>(
  request: LeaseRequest,
  reply: Reply,
): reply is Extract<Reply, LeaseReply> {
  return REPLY_TYPES[request.type].includes(reply.type);
}

/** The manager that serves a request. */
export interface LeaseIssuer<R extends Registrant> {
  readonly registry: Registry<R>;
  readonly leaseMs: Millis;
  onChange?(change: { readonly type: "joined" | "left" | "replaced"; readonly member: R }): void;
}

/** Serves `register`, by granting the given lease token. */
export function grantLease<R extends Registrant>(
  { registry, leaseMs, onChange }: LeaseIssuer<R>,
  { view }: Requester,
  registrant: R,
  lease: string,
  now: Millis,
): LeaseGrant | "full" {
  const group = groupOf(registrant);
  const existenceField = group === null ? {} : { hasExisted: registry.hasExisted(group) };
  const replacedMembers = registry.register(registrant, lease, now);
  if (replacedMembers === "full") return "full";
  if (view !== undefined) registry.report(registrant, view, now);
  for (const member of replacedMembers) onChange?.({ type: "replaced", member });
  onChange?.({ type: "joined", member: registrant });
  return { type: "registered", lease, leaseMs, ...existenceField };
}

/** Serves `renew`. */
export function renewLease<R extends Registrant>(
  { registry, leaseMs }: LeaseIssuer<R>,
  { name, id, view, lease }: LeaseRequest & { type: "renew" },
  now: Millis,
): LeaseReply {
  const state = registry.renew(name, lease, now);
  if (view !== undefined) registry.report({ name, id }, view, now);
  return state.type === "valid" ? { type: "renewed", leaseMs } : state;
}

/** Serves `deregister`. */
export function releaseLease<R extends Registrant>(
  { registry, onChange }: LeaseIssuer<R>,
  { name, id, view, lease }: LeaseRequest & { type: "deregister" },
  now: Millis,
): LeaseReply {
  if (view !== undefined) registry.report({ name, id }, view, now);
  const state = registry.deregister(name, lease, now, id);
  if (state.type !== "valid") return state;
  onChange?.({ type: "left", member: state.registrant });
  return { type: "deregistered" };
}
