/**
 * Checks who waits for a program that falls behind. The group waits for a member, but not for a
 * joiner, which holds back its own messages instead.
 */

import { formatSeconds } from "../../base/format_seconds.ts";
import type { DurableEvent } from "../history/durable_history.ts";
import type { MemberEvent, MessageNumber, ProcessNumber } from "../history/member_history.ts";
import type { Checker } from "./observed_group.ts";

export class BackpressureChecker implements Checker {
  readonly property = "receiver";
  /** For each lagging joiner, the messages that its program has sent since it fell behind. */
  readonly #heldMessages = new Map<ProcessNumber, Set<MessageNumber>>();

  check(
    event: MemberEvent | DurableEvent,
    group: { readonly processes: readonly { readonly label: string }[] },
  ): string | null {
    const describe = (process: ProcessNumber, fault: string) =>
      `at ${formatSeconds(event.at)}, ${group.processes[process]!.label} ${fault}`;
    if (event.event === "sent") this.#heldMessages.get(event.process)?.add(event.message);
    if (event.event === "leaving") this.#heldMessages.delete(event.process);
    if (event.event === "delivered") {
      for (const [joiner, messages] of this.#heldMessages) {
        if (!messages.has(event.message)) continue;
        return describe(joiner, `had multicast m${event.message} while it was behind as a joiner`);
      }
    }
    if (event.event !== "reading") return null;
    const { process, backlog, isBlocking } = event;
    if (backlog === "joiner") this.#heldMessages.getOrInsert(process, new Set());
    else this.#heldMessages.delete(process);
    if (isBlocking === null || isBlocking === (backlog === "member")) return null;
    if (!isBlocking) return describe(process, "fell behind without asking the group to wait");
    const circumstance = backlog === "joiner" ? "before it had caught up" : "without a backlog";
    return describe(process, `blocked the group ${circumstance}`);
  }
}
