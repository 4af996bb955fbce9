/**
 * The client with which `member status`, `add`, `remove` and `backup` query a group.
 */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { inputError } from "../../cli/exit_codes.ts";
import { DEFAULT_MAX_MEMBERS, loadMembers } from "../../cli/members_file.ts";
import { createAuthenticator, type SecretOptions } from "../../cli/secret_option.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { fetchMemberList, forgetMember } from "../../manager/host/manager_client.ts";
import { type MemberResult, sendMemberRequest } from "../../multicast/host/member_client.ts";
import type { MemberRequest } from "../../multicast/wire/member_requests.ts";
import type { Authenticator } from "../../net/authenticator.ts";
import { GroupSurvey, type SurveyOptions } from "../host/group_survey.ts";
import type { SurveyTarget } from "../protocol/survey.ts";
import type { GroupOptions } from "./operator_options.ts";

type AdminClientOptions = GroupOptions & SecretOptions & { readonly timeoutMs: Millis };

/** The manager's reply to a removal request; `unknown` if the group has no manager. */
export type ForgetResult = Awaited<ReturnType<typeof forgetMember>>;

export class GroupAdminClient {
  readonly #options: AdminClientOptions;
  /** The processes in the members file or the manager's list. */
  readonly #targets: readonly SurveyTarget[];

  readonly authenticator: Authenticator;

  /**
   * Creates a client from the members file or the manager's list.
   *
   * @throws {Error} if the file or the list can't be read.
   */
  static async open(options: AdminClientOptions, terminal: Terminal): Promise<GroupAdminClient> {
    const authenticator = await createAuthenticator(options, terminal);
    const targets = "members" in options
      ? await readTargetsFromFile(options.members, terminal)
      : await readTargetsFromManager(options.manager, options.group, authenticator);
    return new GroupAdminClient(options, authenticator, targets);
  }

  private constructor(
    options: AdminClientOptions,
    authenticator: Authenticator,
    targets: readonly SurveyTarget[],
  ) {
    this.#options = options;
    this.authenticator = authenticator;
    this.#targets = targets;
  }

  /** Queries the status of all listed processes, and of the members of their views. */
  survey(): Promise<GroupSurvey> {
    return GroupSurvey.run(this.#targets, this.#surveyOptions);
  }

  /** Queries only the processes that responded before, to avoid waiting for timeouts. */
  surveyAgain(previousSurvey: GroupSurvey): Promise<GroupSurvey> {
    return previousSurvey.repeat(this.#surveyOptions);
  }

  sendRequest(address: Address, request: MemberRequest): Promise<MemberResult> {
    return sendMemberRequest(address, request, {
      authenticator: this.authenticator,
      timeoutMs: this.#options.timeoutMs,
    });
  }

  /**
   * Makes the manager forget the lost processes of this name.
   *
   * @throws {Error} if the manager doesn't reply.
   */
  async removeAtManager(name: string): Promise<ForgetResult> {
    const options = this.#options;
    if ("members" in options) return "unknown";
    const { manager, group } = options;
    return await forgetMember(manager, group, name, { authenticator: this.authenticator });
  }

  get #surveyOptions(): SurveyOptions {
    return {
      groupName: this.#options.group,
      isFromFile: "members" in this.#options,
      requestStatus: (address) => this.sendRequest(address, { type: "status" }),
    };
  }
}

async function readTargetsFromFile(
  path: string,
  terminal: Terminal,
): Promise<readonly SurveyTarget[]> {
  try {
    return await loadMembers(path, DEFAULT_MAX_MEMBERS, (text) => terminal.warn(text));
  } catch (error) {
    throw inputError(error, "--machines");
  }
}

async function readTargetsFromManager(
  manager: Address,
  groupName: string,
  authenticator: Authenticator,
): Promise<SurveyTarget[]> {
  const { members, lost } = await fetchMemberList(manager, { authenticator, group: groupName });
  const prefix = `${groupName}/`;
  return [...members, ...lost]
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name, udp }) => ({ name: name.slice(prefix.length), address: udp }));
}
