/**
 * Checks that a leave without an error loses nothing: all messages that the member sent were
 * delivered, and no joiner was still waiting for the member's copy of the state.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import type {
  MemberEvent,
  MessageNumber,
  ProcessExited,
  ProcessNumber,
} from "../history/member_history.ts";
import type { Checker, ObservedGroup, ObservedProcess } from "./observed_group.ts";

export class CleanLeaveChecker implements Checker {
  readonly property = "clean-leave";
  /** The sender of each message that no process has delivered. */
  readonly #senderByUndeliveredMessage = new Map<MessageNumber, ProcessNumber>();
  /**
   * Joiners whose last source of the state has left, each with a witness. An entry is removed if
   * the joiner still receives the state, or crashes.
   */
  readonly #abandonedJoiners = new Map<ProcessNumber, { group: number; witness: string }>();

  check(event: MemberEvent, group: ObservedGroup): string | null {
    if (event.event === "sent") this.#senderByUndeliveredMessage.set(event.message, event.process);
    if (event.event === "delivered") this.#senderByUndeliveredMessage.delete(event.message);
    if (
      event.event === "view" && this.#abandonedJoiners.get(event.process)?.group === event.group
    ) {
      this.#abandonedJoiners.delete(event.process);
    }
    if (event.event === "ended" && event.how === "crashed") {
      this.#abandonedJoiners.delete(event.process);
    }
    if (event.event === "ended" && event.how === "left") this.#recordAbandonedJoiner(event, group);
    return null;
  }

  finish(group: ObservedGroup): string | null {
    for (const [message, sender] of this.#senderByUndeliveredMessage) {
      const { exitKind, label } = group.processes[sender]!;
      if (exitKind !== "left") continue;
      return `${label} left without an error, but no process delivered its message m${message}`;
    }
    return [...this.#abandonedJoiners.values()][0]?.witness ?? null;
  }

  #recordAbandonedJoiner({ process, at }: ProcessExited & MemberEvent, group: ObservedGroup): void {
    const { view, label, sequence } = group.processes[process]!;
    if (view === null || sequence.length === 0) return;
    const hasState = (member: ObservedProcess) =>
      !view.joiners.includes(member.number) ||
      (member.view?.group === view.group && member.view.number >= view.number);
    const members = view.members.map((number) => group.processes[number]!);
    // The leave isn't at fault if another member had the state and is still running, crashed later,
    // or reported the loss, or if the group has continued in a later view.
    if (members.some((member) => hasState(member) && member.exitKind !== "left")) return;
    if (members.some((m) => m.view?.group === view.group && m.view.number > view.number)) return;
    const joiner = members.find(({ exitKind, isLeaving }) => exitKind === null && !isLeaving);
    if (joiner === undefined) return;
    const witness =
      `at ${formatSeconds(at)}, ${label} left without an error and took the last copy ` +
      `of the state with it, while ${joiner.label} was receiving it`;
    this.#abandonedJoiners.set(joiner.number, { group: view.group, witness });
  }
}
