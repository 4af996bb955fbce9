/** Queries all processes of a group for their status. */

import type { Address } from "../../base/address.ts";
import type { MemberResult } from "../../multicast/host/member_client.ts";
import type { StatusReply } from "../../multicast/wire/member_requests.ts";
import { Survey, type SurveyTarget } from "../protocol/survey.ts";

export type ProbeResult = GroupSurvey["probeResults"][number];
export type RespondingProcess = GroupSurvey["responders"][number];

export interface SurveyOptions {
  /** The group's name; undefined accepts any. */
  readonly groupName: string | undefined;
  /** Whether the targets come from a members file. */
  readonly isFromFile: boolean;
  /** Sends `status` to an address. */
  readonly requestStatus: (address: Address) => Promise<MemberResult>;
}

export class GroupSurvey extends Survey<StatusReply> {
  static async run(targets: readonly SurveyTarget[], options: SurveyOptions): Promise<GroupSurvey> {
    const rounds = Survey.collect<StatusReply>(targets, options.isFromFile);
    let round = rounds.next();
    while (!round.done) {
      round = rounds.next(await Promise.all(round.value.map((target) => probe(target, options))));
    }
    return new GroupSurvey(round.value, targets);
  }

  /** Repeats the survey for the processes that responded. */
  async repeat(options: SurveyOptions): Promise<GroupSurvey> {
    const probes = this.responders.map(({ name, address }) => probe({ name, address }, options));
    return new GroupSurvey(await Promise.all(probes));
  }
}

async function probe(
  target: SurveyTarget,
  { requestStatus, groupName }: SurveyOptions,
): Promise<ProbeResult> {
  const reply = await requestStatus(target.address);
  if (reply.type === "unreachable") {
    return { ...target, kind: "unreachable", detail: reply.reason };
  }
  if (reply.type !== "status") {
    const detail = reply.type === "error" ? reply.reason : `it answered ${reply.type}`;
    return { ...target, kind: "unknown", detail };
  }
  if (groupName !== undefined && reply.title !== groupName) {
    return { ...target, kind: "unreachable", detail: "a member of another group is there" };
  }
  if (reply.name !== target.name) {
    return { ...target, kind: "unreachable", detail: `${reply.name} is at this address` };
  }
  return { ...target, kind: "answered", status: reply };
}
