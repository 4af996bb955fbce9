/**
 * Packs events and delivery logs for a report.
 *
 * The columns are stored one after the other. Three of them are delta-encoded:
 * - a sequence number, relative to the previous one with the same sender, process and kind of
 *   event;
 * - a logical clock, relative to the previous one of the same process;
 * - a time, in microseconds, relative to that of the previous event.
 */

import type { DeliveredRounds, EventColumns } from "./event_columns.ts";
import { ByteReader, ByteWriter, compressToBase64, decompressBase64 } from "./packed_bytes.ts";
import type { PackedLog, PackedMatrix } from "./report_data.ts";

const MICROS_PER_MS = 1000;
/**
 * Escape codes: the number is unknown, or follows as a float. Deltas are offset by the number of
 * escape codes.
 */
const UNKNOWN = 0;
const RAW_FLOAT = 1;
const ESCAPE_CODE_COUNT = 2;
/** A number whose delta exceeds this is written as a float. */
const MAX_DELTA = 2 ** 50;

/**
 * Packs events, rounding times to microseconds. Unpacking them also requires the event count in
 * {@linkcode PackedLog}.
 */
export async function packEvents(events: EventColumns): Promise<string> {
  const writer = new ByteWriter();
  const { kind, process, sender, seq, time, at } = events;
  for (const value of kind) writer.unsigned(value);
  for (const value of process) writer.unsigned(value);
  for (const value of sender) writer.unsigned(value);
  const lastSeqs = new LastSeqs();
  seq.forEach((value, i) => {
    writer.signed(value - lastSeqs.replace(kind[i]!, process[i]!, sender[i]!, value));
  });
  const lastClockByProcess = new Map<number, number>();
  time.forEach((value, i) => {
    lastClockByProcess.set(
      process[i]!,
      writeNumber(writer, value, lastClockByProcess.get(process[i]!) ?? 0),
    );
  });
  let lastMicros = 0;
  for (const value of at) {
    lastMicros = writeNumber(writer, Math.round(value * MICROS_PER_MS), lastMicros);
  }
  return await compressToBase64(writer.bytes());
}

/**
 * Unpacks the events of a report.
 *
 * @throws {RangeError} If the data is truncated.
 * @throws {TypeError} If the data is corrupt.
 */
export async function unpackLog(
  packed: Pick<PackedLog, "count" | "base64">,
): Promise<EventColumns> {
  const reader = new ByteReader(await decompressBase64(packed.base64));
  const { count } = packed;
  const kind = Uint8Array.from({ length: count }, () => reader.unsigned());
  const process = Uint32Array.from({ length: count }, () => reader.unsigned());
  const sender = Uint32Array.from({ length: count }, () => reader.unsigned());
  const lastSeqs = new LastSeqs();
  const seq = Uint32Array.from(
    { length: count },
    (_, i) => lastSeqs.add(kind[i]!, process[i]!, sender[i]!, reader.signed()),
  );
  const clockReaderByProcess = new Map<number, NumberReader>();
  const time = Float64Array.from({ length: count }, (_, i) => {
    let clockReader = clockReaderByProcess.get(process[i]!);
    if (clockReader === undefined) {
      clockReaderByProcess.set(process[i]!, clockReader = new NumberReader(reader));
    }
    return clockReader.next();
  });
  const microsReader = new NumberReader(reader);
  const at = Float64Array.from({ length: count }, () => microsReader.next() / MICROS_PER_MS);
  return { kind, process, sender, seq, time, at };
}

/** Packs each process's deliveries in a range of rounds. */
export async function packRounds(processes: readonly DeliveredRounds[]): Promise<string> {
  const writer = new ByteWriter();
  for (const { sender, seq } of processes) {
    writer.unsigned(sender.length);
    for (const value of sender) writer.unsigned(value);
    const lastSeqs = new LastSeqs();
    seq.forEach((value, i) => writer.signed(value - lastSeqs.replace(0, 0, sender[i]!, value)));
  }
  return await compressToBase64(writer.bytes());
}

/**
 * Unpacks the deliveries of each process.
 *
 * @throws {RangeError} If the data is truncated.
 * @throws {TypeError} If the data is corrupt.
 */
export async function unpackMatrix(
  packed: Pick<PackedMatrix, "base64">,
  processCount: number,
): Promise<DeliveredRounds[]> {
  const reader = new ByteReader(await decompressBase64(packed.base64));
  return Array.from({ length: processCount }, () => {
    const length = reader.unsigned();
    const sender = Uint32Array.from({ length }, () => reader.unsigned());
    const lastSeqs = new LastSeqs();
    const seq = Uint32Array.from(
      { length },
      (_, i) => lastSeqs.add(0, 0, sender[i]!, reader.signed()),
    );
    return { sender, seq };
  });
}

/** The last sequence number for each combination of event kind, process and sender. */
class LastSeqs {
  readonly #seqs = new Map<string, number>();

  /** Stores a sequence number and returns the previous one, or 0 if there was none. */
  replace(kind: number, process: number, sender: number, seq: number): number {
    const key = `${kind} ${process} ${sender}`;
    const last = this.#seqs.get(key) ?? 0;
    this.#seqs.set(key, seq);
    return last;
  }

  /** Adds a delta to the stored sequence number, and returns the new value. */
  add(kind: number, process: number, sender: number, delta: number): number {
    const seq = this.replace(kind, process, sender, 0) + delta;
    this.replace(kind, process, sender, seq);
    return seq;
  }
}

/** Writes a number, where NaN means unknown. Returns the base for the next delta. */
function writeNumber(writer: ByteWriter, value: number, base: number): number {
  if (Number.isNaN(value)) {
    writer.unsigned(UNKNOWN);
    return base;
  }
  const delta = value - base;
  if (!Number.isSafeInteger(value) || Math.abs(delta) > MAX_DELTA) {
    writer.unsigned(RAW_FLOAT);
    writer.float(value);
    return base;
  }
  writer.unsigned(ESCAPE_CODE_COUNT + (delta < 0 ? -2 * delta - 1 : 2 * delta));
  return value;
}

/** Reads the output of {@linkcode writeNumber}. */
class NumberReader {
  readonly #reader: ByteReader;
  #base = 0;

  constructor(reader: ByteReader) {
    this.#reader = reader;
  }

  next(): number {
    const code = this.#reader.unsigned();
    if (code === UNKNOWN) return NaN;
    if (code === RAW_FLOAT) return this.#reader.float();
    const zigzag = code - ESCAPE_CODE_COUNT;
    return this.#base += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
  }
}
