/** Handles the requests that operators send to the TCP port of a member of a durable group. */

import type { Millis } from "../../../base/process.ts";
import { type HostStatusFields, toReportedView } from "../../../multicast/host/member_server.ts";
import type { MemberReply, MemberRequest } from "../../../multicast/wire/member_requests.ts";
import type { DurableGroup } from "../../protocol/durable/durable_group.ts";
import { isValidHost } from "../../wire/durable_fields.ts";

export function handleAdminRequest(
  request: MemberRequest,
  hostFields: HostStatusFields,
  group: DurableGroup,
  now: Millis,
): MemberReply {
  if (request.type === "status") {
    const { view, ...status } = group.status;
    const roster = group.roster.map(({ name, host, port, diskId }) => ({
      name,
      address: { host, port },
      isVoter: diskId !== null,
    }));
    return {
      type: "status",
      ...hostFields,
      ...status,
      view: view && toReportedView(view),
      roster,
      hasVote: group.hasVote,
      learners: group.learnerNames,
      lagMs: Math.round(group.lagMs),
      replicas: group.replicas,
      applied: group.appliedPosition ?? null,
    };
  }
  if (request.terms !== hostFields.terms) {
    return { type: "error", reason: "This process is in another group" };
  }
  if (request.type !== "roster") {
    return { type: "error", reason: "A group with --data never continues without a majority" };
  }
  const { name, address } = request;
  if (address !== null && (!isValidHost(address.host) || address.port === 0)) {
    return { type: "error", reason: "the address isn't valid" };
  }
  const result = group.requestChange(
    address === null ? { type: "remove", name } : { type: "add", name, ...address },
    now,
  );
  if (result === "done") return { type: "ok" };
  return result === "pending" ? { type: "pending" } : { type: "error", reason: result.refusal };
}
