/**
 * The client with which `member status` and `member remove` query a group's members and manager.
 */

import { inputError } from "../../core/cli/exit_codes.ts";
import { loadMembers, MEMBERS_MAX } from "../../core/cli/members_file.ts";
import { openDoor, type SecretOptions } from "../../core/cli/secret_option.ts";
import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import type { Door } from "../../core/host/door.ts";
import type { Address } from "../../core/protocol/address.ts";
import type { Millis } from "../../core/protocol/process.ts";
import { forgetMember, readList } from "../../multicast/host/manager_client.ts";
import {
  askMember,
  type MemberAnswer,
  type MemberRequest,
} from "../../multicast/host/member_client.ts";
import { GroupSurvey, type SurveyOptions, type Target } from "../host/group_survey.ts";
import type { GroupOptions } from "./operator_options.ts";

type Options = GroupOptions & SecretOptions & { readonly timeoutMs: Millis };

/** The manager's result; `unknown` if there is no manager. */
export type ForgetResult = Awaited<ReturnType<typeof forgetMember>>;

/** A client for the group named on the command line. */
export class OperatedGroup {
  readonly #options: Options;
  readonly #door: Door;
  /** The processes in the members file or the manager's list. */
  readonly #targets: readonly Target[];

  /** Reads the file or the manager's list.
   *
   * @throws {Error} if that fails. */
  static async open(options: Options, terminal: Terminal): Promise<OperatedGroup> {
    const door = await openDoor(options, terminal);
    const targets = "members" in options
      ? await readFile(options.members, terminal)
      : await readManager(options.manager, options.group, door);
    return new OperatedGroup(options, door, targets);
  }

  private constructor(options: Options, door: Door, targets: readonly Target[]) {
    this.#options = options;
    this.#door = door;
    this.#targets = targets;
  }

  /** Asks all processes, and the members of their views, for their status. */
  survey(): Promise<GroupSurvey> {
    return GroupSurvey.take(this.#targets, this.#surveyOptions);
  }

  /** Queries only the processes that responded before, to avoid waiting for timeouts. */
  surveyAgain(before: GroupSurvey): Promise<GroupSurvey> {
    return before.again(this.#surveyOptions);
  }

  /** Sends one request to a process. */
  ask(address: Address, request: MemberRequest): Promise<MemberAnswer> {
    return askMember(address, request, { door: this.#door, timeoutMs: this.#options.timeoutMs });
  }

  /** Makes the manager forget the lost processes of this name.
   *
   * @throws {Error} if the manager doesn't answer. */
  async forget(name: string): Promise<ForgetResult> {
    const options = this.#options;
    if ("members" in options) return "unknown";
    const { manager, group } = options;
    return await forgetMember(manager, group, name, { door: this.#door });
  }

  get #surveyOptions(): SurveyOptions {
    return {
      title: this.#options.group,
      isFromFile: "members" in this.#options,
      ask: (address) => this.ask(address, { type: "status" }),
    };
  }
}

async function readFile(path: string, terminal: Terminal): Promise<readonly Target[]> {
  try {
    return await loadMembers(path, MEMBERS_MAX, (text) => terminal.warn(text));
  } catch (error) {
    throw inputError(error, "--members");
  }
}

async function readManager(manager: Address, groupName: string, door: Door): Promise<Target[]> {
  const { members, lost } = await readList(manager, { door, group: groupName });
  const prefix = `${groupName}/`;
  return [...members, ...lost]
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name, udp }) => ({ name: name.slice(prefix.length), address: udp }));
}
