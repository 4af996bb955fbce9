/** Describes the processes of ordered multicast, from the state of their protocol objects. */

import { ORDER_TRAITS } from "../../base/order_traits.ts";
import type { Millis, Order, ProcessId } from "../../base/process.ts";
import { DELIVER, type Journal } from "../../history/journal.ts";
import { SegmentKind } from "../../multicast/protocol/frame.ts";
import type { HoldbackState } from "../../multicast/protocol/group_process.ts";
import type { WaitReason } from "../../multicast/protocol/ordering/ordering.ts";
import { type View, viewRunNumber } from "../../multicast/protocol/views/view.ts";
import { countDelivered } from "../../multicast/simulator/application_state.ts";
import type { PieceDecoder } from "../../multicast/simulator/network_recorder.ts";
import type { SimulatedNode } from "../../multicast/simulator/simulated_node.ts";
import type { SimulatedProcess } from "../../multicast/simulator/simulated_process.ts";
import type { Chip, ProcessState } from "../model/run_state.ts";

type Details = Pick<ProcessState, "badge" | "facts" | "queue" | "note">;

const NO_DETAILS: Details = { badge: null, facts: [], queue: [], note: null };

const LIST_FORMAT = new Intl.ListFormat("en-GB");

/** Describes the latest process on each machine. A restarted process has a new number. */
export function describeProcesses(
  nodes: readonly SimulatedNode[],
  order: Order,
  decoder: PieceDecoder,
  nowMs: Millis,
): ProcessState[] {
  const latestNodes = [...new Map(nodes.map((node) => [node.slot, node])).values()];
  const logs = latestNodes.map(({ process }) => listDeliveries(process.journal));
  return latestNodes.map(({ number, process, hasCrashed, gate }, machine) => ({
    name: `p${number}`,
    process: number,
    status: hasCrashed ? "crashed" : gate.isPaused ? "paused" : "running",
    countdown: null,
    ...(hasCrashed ? NO_DETAILS : withOverdueSends(
      describeDetails(process, order, decoder),
      process.countOverdueSends(nowMs),
    )),
    log: logs[machine]!.map((chip, round) => ({
      ...chip,
      isFlagged: logs.some((log) => (log[round] ?? chip).text !== chip.text),
    })),
  }));
}

function withOverdueSends(details: Details, count: number): Details {
  if (count === 0) return details;
  return { ...details, facts: [...details.facts, ["waiting to send", String(count)]] };
}

function listDeliveries(journal: Journal): Chip[] {
  const { kind, sender, seq } = journal.columns();
  const chips: Chip[] = [];
  for (let i = 0; i < kind.length; i++) {
    if (kind[i] === DELIVER) chips.push({ text: `${sender[i]}:${seq[i]}`, process: sender[i]! });
  }
  return chips;
}

function describeDetails(
  { group, journal }: SimulatedProcess,
  order: Order,
  decoder: PieceDecoder,
): Details {
  const { view } = group;
  const state = group.inspect();
  if (view === null || state === null) {
    return { ...NO_DETAILS, badge: "joining", note: "outside the group, and asking to join" };
  }
  const ids = view.members.map(({ id }) => id);
  const deliveredCounts = ids.map((id) => countDelivered(journal, id));
  const held = listHeldMessages(state, ids, deliveredCounts);
  const early = listEarlyMessages(journal.process, state, view, decoder);
  const { hasClock, hasVectorClock, isReliable } = ORDER_TRAITS[order];
  const facts: [string, string][] = [];
  if (hasClock) facts.push(["clock", String(state.time)]);
  if (hasVectorClock) facts.push(["vector clock", deliveredCounts.join(" ")]);
  if (isReliable) facts.push([`view ${view.number}`, ids.map((id) => `p${id}`).join(" ")]);
  const role = group.sequencer?.id === journal.process ? "sequencer" : null;
  const badge = hasClock ? `clock ${state.time}` : role;
  const details = { badge, facts, queue: [...held, ...early] };
  if (group.hasNoQuorum) {
    return { ...details, badge: "no quorum", note: "blocked: it can't reach a majority" };
  }
  if (state.isFrozen) return { ...details, note: "blocked until the view change is done" };
  if (held.length > 0) return { ...details, note: describeBlockers(state, ids, deliveredCounts) };
  if (early.length > 0) {
    const sender = early[0]!.process!;
    return { ...details, note: `waiting for an earlier message of p${sender}` };
  }
  if (!group.isReady) return { ...details, note: "connecting to the other members" };
  return { ...details, note: isReliable ? null : "delivers on receipt" };
}

/** Each sender's held messages follow its delivered ones without a gap. */
function listHeldMessages(
  { held, time: clock }: HoldbackState,
  ids: readonly ProcessId[],
  deliveredCounts: readonly number[],
): Chip[] {
  const counts = [...deliveredCounts];
  return held.filter(({ kind }) => kind === SegmentKind.last).map(({ sender, time }) => {
    const process = ids[sender]!;
    const timestamp = Number.isNaN(clock) ? "" : ` t=${time}`;
    return { text: `${process}:${++counts[sender]!}${timestamp}`, process };
  });
}

/** Lists the messages that have overtaken an earlier one of their sender. */
function listEarlyMessages(
  self: ProcessId,
  { earlySeqs }: HoldbackState,
  view: View,
  decoder: PieceDecoder,
): Chip[] {
  return view.members.flatMap(({ id }, position) =>
    earlySeqs[position]!.flatMap((segmentSeq) => {
      const seq = decoder.findMessage(self, viewRunNumber(view), position, segmentSeq);
      return seq === null ? [] : [{ text: `${id}:${seq}`, process: id }];
    })
  );
}

function describeBlockers(
  { held, blockers }: HoldbackState,
  ids: readonly ProcessId[],
  deliveredCounts: readonly number[],
): string | null {
  const describe = (reason: WaitReason, positions: readonly number[]) => {
    const names = LIST_FORMAT.format(positions.map((p) => `p${ids[p]}`));
    switch (reason) {
      case "clock":
        return `${names} to pass time ${held[0]!.time}`;
      case "ack":
        return `an ack from ${names}`;
      case "position":
        return `the sequencer ${names} to assign a position`;
      case "message":
        return `${
          LIST_FORMAT.format(positions.map((p) => `${ids[p]}:${deliveredCounts[p]! + 1}`))
        }, which must come first`;
    }
  };
  const phrases = Array.from(
    Map.groupBy(blockers, ({ reason }) => reason),
    ([reason, group]) => describe(reason, [...new Set(group.map(({ process }) => process))]),
  );
  return phrases.length === 0 ? null : `waiting for ${phrases.join(", and for ")}`;
}
