/** Handles the requests that operators and joiners send to a member's TCP port. */

import type { Millis } from "../../base/process.ts";
import type { NamedGroup } from "../protocol/discovery/named_group.ts";
import type { View } from "../protocol/views/view.ts";
import type {
  MemberReply,
  MemberRequest,
  ReportedView,
  StatusReply,
} from "../wire/member_requests.ts";

/** The fields of a status reply that come from the host rather than the protocol. */
export type HostStatusFields = Pick<
  StatusReply,
  "name" | "id" | "title" | "terms" | "position" | "udp" | "disk"
>;

/**
 * Executes a request, and returns the reply.
 *
 * @param group Null while the process waits for its manager.
 */
export function handleMemberRequest(
  request: MemberRequest,
  hostFields: HostStatusFields,
  group: NamedGroup | null,
  now: Millis,
): MemberReply {
  if (request.type === "status") return buildStatus(hostFields, group, now);
  if (request.terms !== hostFields.terms) {
    return { type: "error", reason: "This process is in another group" };
  }
  if (request.type === "roster") {
    return { type: "error", reason: "This group runs without --data, and has no roster" };
  }
  if (request.type === "remove") {
    const outcome = group?.remove(request.name, now, request.replacement) ?? "unknown";
    return { type: "outcome", outcome };
  }
  for (const { name, address, id } of request.processes) {
    group?.markContactDead({ name, ...address, id });
  }
  return { type: "ok" };
}

function buildStatus(
  hostFields: HostStatusFields,
  group: NamedGroup | null,
  now: Millis,
): StatusReply {
  const status = group?.status(now);
  return {
    type: "status",
    ...hostFields,
    state: status?.state ?? "joining",
    view: group?.view ? toReportedView(group.view) : null,
    waitingFor: status?.waitingFor ?? [],
    reason: status?.reason ?? null,
    joiners: status?.joiners ?? [],
    ...(group?.view && group.sequencer ? { sequencer: group.sequencer.name } : {}),
  };
}

export function toReportedView({ group, number, members }: Omit<View, "joiners">): ReportedView {
  const entries = members.map(({ name, id, host, port }) => ({
    name,
    id,
    address: { host, port },
  }));
  return { group, number, members: entries };
}
