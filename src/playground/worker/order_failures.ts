/** Finds a view's causes in the datagrams: heartbeats, timeouts, votes and state transfers. */

import type { Millis, ProcessId } from "../../base/process.ts";
import type { ViewMessageBody } from "../../multicast/protocol/views/view_messages.ts";
import type { SimulatedNode } from "../../multicast/simulator/simulated_node.ts";
import {
  decodeViewMessage,
  hasViewMessageType,
  isViewDatagram,
} from "../../multicast/wire/view_messages.ts";
import type { SentDatagram } from "../../simulation/simulator/simulated_network.ts";
import type { Heartbeat, RuleStep, Span, Transmission } from "../model/run_state.ts";
import { processName } from "./process_names.ts";

export const STATE_TRANSFER = "state transfer";

type Label = Pick<Transmission, "description" | "chip" | "arrowLabel">;

/** The second phase of a view change, in which a majority votes for the next view. */
const VOTE_LABELS: Readonly<Partial<Record<ViewMessageBody["type"], Label>>> = {
  propose: {
    description: "vote request",
    chip: { text: "vote?", process: null },
    arrowLabel: "vote?",
  },
  accept: { description: "vote", chip: { text: "vote", process: null }, arrowLabel: "vote" },
  decided: { description: "decision", chip: { text: "decided", process: null } },
};

/** Picks the few messages of a view change that show how the next view was agreed. */
export class VoteRecorder {
  readonly transmissions: Transmission[] = [];
  /** By view and process. Other members only pass a decision on. */
  readonly #proposers = new Set<string>();
  /** Whether a copy of each message arrives. Only its first copy and that one are recorded. */
  readonly #isArriving = new Map<string, boolean>();

  record({ from, to, bytes }: SentDatagram, transmission: Transmission): void {
    if (!transmission.isViewChange) return;
    const { view, body } = decodeViewMessage(bytes);
    const label = VOTE_LABELS[body.type];
    if (label === undefined) return;
    const sender = `${view} ${from}`;
    if (body.type === "propose") this.#proposers.add(sender);
    if (body.type === "decided" && !this.#proposers.has(sender)) return;
    const message = `${sender} ${to} ${body.type} ${"ballot" in body ? body.ballot : ""}`;
    const arrives = transmission.arrivesAtMs !== null;
    const isFirstArrival = arrives && !this.#isArriving.get(message);
    if (this.#isArriving.has(message) && !isFirstArrival) return;
    this.#isArriving.set(message, arrives);
    this.transmissions.push({ ...transmission, ...label, isViewChange: false });
  }
}

export class FailureRecorder {
  readonly heartbeats: Heartbeat[] = [];
  /** Each lasts from the last datagram that a process got from a member until it suspects it. */
  readonly timeouts: Span[] = [];
  readonly suspicionSteps: RuleStep[] = [];
  /** The arrival times of all datagrams, by sender and receiver. */
  readonly #arrivals = new Map<string, Millis[]>();
  /** A process repeats its reports, so each silence is recorded once. */
  readonly #reportedSilences = new Set<string>();

  /** @param members The sender's view. */
  record(
    { to, bytes, arrivesAt }: SentDatagram,
    sender: SimulatedNode,
    members: readonly ProcessId[],
    now: Millis,
  ): void {
    const machine = sender.slot;
    if (arrivesAt !== null) {
      this.#arrivals.getOrInsert(`${sender.number} ${to}`, []).push(arrivesAt);
    }
    if (!isViewDatagram(bytes)) return;
    if (hasViewMessageType(bytes, "alive")) {
      const last = this.heartbeats.at(-1);
      if (last?.machine !== machine || last.at !== now) this.heartbeats.push({ machine, at: now });
    }
    if (!hasViewMessageType(bytes, "missed")) return;
    const { body } = decodeViewMessage(bytes);
    if (body.type !== "missed") return;
    for (const position of body.silent) {
      const suspect = members[position];
      // A crash that is known without a timeout is in both lists.
      if (suspect === undefined || body.ended.includes(position)) continue;
      this.#recordSuspicion(sender, suspect, now);
    }
  }

  #recordSuspicion({ number, slot: machine }: SimulatedNode, suspect: ProcessId, at: Millis): void {
    const arrivals = this.#arrivals.get(`${suspect} ${number}`) ?? [];
    const fromMs = arrivals.findLast((arrivesAt) => arrivesAt <= at) ?? at;
    const silence = `${suspect} ${number} ${fromMs}`;
    if (this.#reportedSilences.has(silence)) return;
    this.#reportedSilences.add(silence);
    this.timeouts.push({ process: machine, fromMs, untilMs: at, text: "timeout" });
    this.suspicionSteps.push({
      at,
      machine,
      rule: "suspect",
      text: `${processName(number)} began to suspect ${processName(suspect)}`,
      mark: { kind: "event", text: `suspects ${processName(suspect)}`, process: null },
    });
  }
}

/** A state transfer takes many datagrams. This lists the one that completes each. */
export function listStateTransfers(
  nodes: readonly SimulatedNode[],
  transmissions: readonly Transmission[],
): Transmission[] {
  return nodes.flatMap(({ slot, process: { journal: { views } } }) =>
    views.flatMap(({ number, at }, i) => {
      const hasJoined = number > (views[i - 1]?.number ?? 0) + 1;
      const last = transmissions.findLast(({ to, arrivesAtMs, description }) =>
        description === STATE_TRANSFER && to === slot && (arrivesAtMs ?? Infinity) <= at
      );
      if (!hasJoined || last === undefined) return [];
      const chip = { text: STATE_TRANSFER, process: last.from };
      return [{ ...last, chip, arrowLabel: STATE_TRANSFER }];
    })
  );
}
