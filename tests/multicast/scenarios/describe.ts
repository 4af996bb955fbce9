/** Formats datagrams, messages and verdicts for transcripts. */

import type { Millis, Order, ProcessId } from "../../../src/base/process.ts";
import { Journal } from "../../../src/history/journal.ts";
import type { Run } from "../../../src/history/run.ts";
import { checkRun } from "../../../src/multicast/checkers/check_run.ts";
import { type Outcome, PROPERTIES } from "../../../src/multicast/checkers/verdict.ts";
import {
  Frame,
  FrameFlag,
  FrameKind,
  highestSegmentKind,
  SegmentKind,
} from "../../../src/multicast/protocol/frame.ts";
import { DatagramReader, type ReadResult } from "../../../src/multicast/wire/datagram_reader.ts";
import { actionsOf } from "../checkers/script.ts";
import { positionsOf } from "../protocol/ordering/lone_process.ts";
import type { GroupSettings } from "../protocol/recorded_member.ts";

/** A payload is shown as text up to this length, and by its length beyond. */
const MAX_TEXT_BYTES = 20;

/** A payload: short printable ones as text, others by their length. */
export function describePayload(payload: Uint8Array): string {
  const text = new TextDecoder().decode(payload);
  if (payload.length > MAX_TEXT_BYTES || !/^[ -~]*$/.test(text)) return `${payload.length} bytes`;
  return `"${text}"`;
}

/** A time or a span of it: `12.5 ms`. */
export function describeMs(ms: Millis): string {
  return `${Math.round(ms * 10) / 10} ms`;
}

/** Reads a datagram as its receiver `to` does. */
export function readDatagram(
  bytes: Uint8Array,
  to: ProcessId,
  { run, size, order }: GroupSettings,
): [ReadResult, Frame] {
  const frame = new Frame(size);
  return [new DatagramReader(run, to, size, highestSegmentKind(order)).read(bytes, frame), frame];
}

/** Describes a datagram, as its receiver `to` decodes it. */
export function describeDatagram(
  bytes: Uint8Array,
  to: ProcessId,
  settings: GroupSettings,
): string {
  const [result, frame] = readDatagram(bytes, to, settings);
  if (result !== "frame") return result === "malformed" ? "malformed" : "of another run";
  switch (frame.kind) {
    case FrameKind.hello:
      return describeHello(frame);
    case FrameKind.bestEffort:
      return describeBestEffort(frame);
    default:
      return describeData(frame, settings.order);
  }
}

function describeHello({ flags }: Frame): string {
  const greeting = flags & FrameFlag.done ? "hello, I have heard from all" : "hello";
  return flags & FrameFlag.replyRequested ? `${greeting}; and you?` : greeting;
}

function describeBestEffort(
  { bestEffortSeq, fragmentIndex, fragmentCount, payloads }: Frame,
): string {
  const part = fragmentCount === 1 ? "" : ` fragment ${fragmentIndex + 1} of ${fragmentCount}`;
  return `message ${bestEffortSeq}${part} ${describePayload(payloads[0]!)}`;
}

/** `segment 1 "a" ⟨1,0⟩ | clock 1, sent 1, has [1 0 0], asks for 3 to 4, answer wanted` */
function describeData(frame: Frame, order: Order): string {
  const parts = [
    `clock ${frame.clock}`,
    `sent ${frame.lastSentSeq}`,
    `has [${frame.acks.join(" ")}]`,
  ];
  for (let i = 0; i + 1 < frame.gaps.length; i += 2) {
    parts.push(`asks for ${describeRange(frame.gaps[i]!, frame.gaps[i + 1]!)}`);
  }
  if (frame.flags & FrameFlag.done) parts.push("finished");
  if (frame.flags & FrameFlag.replyRequested) parts.push("answer wanted");
  const acks = parts.join(", ");
  if (frame.timestamps.length === 0) return acks;
  return `${frame.timestamps.map((_, i) => describeSegment(frame, i, order)).join(", ")} | ${acks}`;
}

function describeRange(first: number, last: number): string {
  return first === last ? `${first}` : `${first} to ${last}`;
}

function describeSegment(frame: Frame, i: number, order: Order): string {
  const payload = frame.payloads[i]!;
  const stamp = `⟨${frame.timestamps[i]},${frame.from}⟩`;
  const segment = `segment ${frame.firstSeq + i}`;
  switch (frame.kinds[i]) {
    case SegmentKind.stop: {
      const count = new DataView(payload.buffer, payload.byteOffset).getUint32(0);
      return `${segment} stop after ${count} ${stamp}`;
    }
    case SegmentKind.order:
      return `${segment} ${describePositions(payload, order)} ${stamp}`;
    case SegmentKind.more:
      return `${segment} ${describePayload(payload)}, more to come ${stamp}`;
    default:
      return `${segment} ${describePayload(payload)} ${stamp}`;
  }
}

/** `after 1 of 0, 4 of 2` is a vector clock, and `next up to 1 of 2` a sequencer's position. */
function describePositions(payload: Uint8Array, order: Order): string {
  const positions = positionsOf(payload).map(([process, seq]) => `${seq} of ${process}`);
  return `${order === "causal" ? "after" : "next up to"} ${positions.join(", ")}`;
}

/** The verdicts in a few lines, a witness for each violation. */
export function describeVerdicts(run: Run): string[] {
  const { verdicts } = checkRun(run);
  const lines = (["holds", "inconclusive"] as const).flatMap((outcome) => {
    const properties = PROPERTIES.filter((property) =>
      // A scenario has a single view.
      property !== "views" && verdicts[property].outcome === outcome
    );
    return properties.length === 0 ? [] : [`${label(outcome)}: ${properties.join(", ")}`];
  });
  for (const property of PROPERTIES) {
    const { outcome, witness } = verdicts[property];
    if (outcome === "violated") lines.push(`violated: ${property}, ${witness!.sentence}`);
  }
  return lines;
}

function label(outcome: Outcome): string {
  return outcome === "holds" ? "hold" : outcome;
}

/**
 * Returns the run with each process's deliveries sorted by message number and sender, as if a
 * program sorted its log before printing it.
 */
export function sortedAtEnd(run: Run): Run {
  const journals = new Map([...run.journals].map(([p, journal]) => [p, sortDeliveries(journal)]));
  return { ...run, journals };
}

function sortDeliveries(journal: Journal): Journal {
  const sorted = new Journal(journal.process);
  const actions = actionsOf(journal).sort((a, b) => a.seq - b.seq || a.sender - b.sender);
  for (const { kind, seq } of actions) {
    if (kind === "multicast") sorted.multicast(seq, NaN, NaN, -1);
  }
  for (const { kind, sender, seq } of actions) {
    if (kind === "deliver") sorted.deliver(sender, seq, NaN, NaN);
  }
  return sorted;
}
