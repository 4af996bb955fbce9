/**
 * The file format of a network trace: one JSON object, with a line per fault and per flight (one
 * transmission of a message).
 *
 * ```json
 * {"healedAt":5000,"left":0,"faults":[
 * {"kind":"pause","process":2,"at":310.25,"end":847.5},
 * {"kind":"partition","links":[[0,1],[0,2]],"at":1200,"end":1950.5}
 * ],"flights":[
 * {"from":0,"to":1,"seq":1,"sentAt":12.5,"arrivedAt":17.25},
 * {"from":0,"to":2,"seq":1,"sentAt":12.5,"fate":"lost"},
 * {"from":0,"to":2,"seq":1,"sentAt":45,"arrivedAt":49.75,"isRetransmission":true}
 * ]}
 * ```
 *
 * `left` is the number of omitted flights, and `fate` is a flight's outcome (`unheard`: it arrived
 * while the receiver was down). These names are part of the format.
 *
 * Defaults are omitted: `sender` if it is `from`, `fate` if a flight arrived, `isRetransmission`
 * and `isDuplicate` if false, `end` if a fault is permanent.
 */

import type { Millis, ProcessId } from "../../base/process.ts";
import { MAX_PROCESSES } from "../../history/json_lines.ts";
import {
  isIntegerIn,
  isObject,
  isTime,
  type JsonObject,
  parseObject,
} from "../../history/json_values.ts";
import {
  type Flight,
  FLIGHT_OUTCOMES,
  MAX_FLIGHTS,
  type NetworkTrace,
  TRACED_FAULTS,
  type TracedFault,
} from "../../history/network_trace.ts";

const MAX_FAULTS = 10_000;
/** The maximum total number of links in all faults. */
const MAX_LINKS = 2_000_000;
const MAX_SEQ = 2 ** 32 - 1;

const CHUNK_LENGTH = 65_536;

/** Formats a trace, in chunks of many lines. */
export function* formatNetworkTrace(trace: NetworkTrace): Generator<string> {
  const { healedAt, left: omittedFlightCount, faults, flights } = trace;
  yield `{"healedAt":${JSON.stringify(healedAt)},"left":${omittedFlightCount},"faults":[`;
  yield* formatList(faults, compactFault);
  yield `],"flights":[`;
  yield* formatList(flights, compactFlight);
  yield "]}\n";
}

function* formatList<Item>(
  items: readonly Item[],
  compact: (item: Item) => object,
): Generator<string> {
  let chunk = "";
  for (const [i, item] of items.entries()) {
    chunk += `${i === 0 ? "" : ","}\n${JSON.stringify(compact(item))}`;
    if (chunk.length < CHUNK_LENGTH) continue;
    yield chunk;
    chunk = "";
  }
  yield items.length === 0 ? "" : `${chunk}\n`;
}

function compactFault({ kind, process, links, at, end }: TracedFault): object {
  return {
    kind,
    ...(process === null ? { links: links.map(({ from, to }) => [from, to]) } : { process }),
    at,
    ...(end === null ? {} : { end }),
  };
}

function compactFlight(flight: Flight): object {
  const { from, to, sender, seq, sentAt, arrivedAt, outcome } = flight;
  return {
    from,
    to,
    ...(sender === from ? {} : { sender }),
    seq,
    sentAt,
    ...(arrivedAt === null ? {} : { arrivedAt }),
    ...(outcome === "arrived" ? {} : { fate: outcome }),
    ...(flight.isRetransmission ? { isRetransmission: true } : {}),
    ...(flight.isDuplicate ? { isDuplicate: true } : {}),
  };
}

/**
 * Parses and validates the trace of a group with `processCount` processes.
 *
 * @throws {SyntaxError} if the text is not a JSON object.
 * @throws {RangeError} with a one-line message, if a field is missing, invalid or too large.
 */
export function readNetworkTrace(text: string, processCount: number = MAX_PROCESSES): NetworkTrace {
  const { healedAt = null, left: omittedFlightCount = 0, faults = [], flights } = parseObject(text);
  if (healedAt !== null && !isTime(healedAt)) {
    throw invalidFieldError("The trace", "healedAt", EXPECTED_TIME);
  }
  if (!isIntegerIn(omittedFlightCount, 0, Number.MAX_SAFE_INTEGER)) {
    throw invalidFieldError("The trace", "left", "a count");
  }
  const reader = new TraceReader(processCount);
  return {
    flights: reader.readList("flights", flights, MAX_FLIGHTS, reader.readFlight)
      .sort((a, b) => a.sentAt - b.sentAt),
    left: omittedFlightCount,
    faults: reader.readList("faults", faults, MAX_FAULTS, reader.readFault).sort((a, b) =>
      a.at - b.at
    ),
    healedAt,
  };
}

const EXPECTED_TIME = "a finite number >= 0";

class TraceReader {
  readonly #processCount: number;
  #linkCount = 0;

  constructor(processCount: number) {
    this.#processCount = processCount;
  }

  readList<Item>(
    name: string,
    values: unknown,
    max: number,
    read: (fields: JsonObject, location: string) => Item,
  ): Item[] {
    if (!Array.isArray(values)) throw invalidFieldError("The trace", name, "a list");
    if (values.length > max) throw new RangeError(`"${name}" has more than ${max} entries`);
    return values.map((value: unknown, i) => {
      const location = `Entry ${i + 1} of "${name}"`;
      if (!isObject(value)) throw new RangeError(`${location} is not an object`);
      return read(value, location);
    });
  }

  readonly readFlight = (fields: JsonObject, location: string): Flight => {
    const { from, to, sender = from, seq, sentAt, arrivedAt = null, fate = "arrived" } = fields;
    for (const [name, value] of Object.entries({ from, to, sender })) {
      if (!this.#isProcess(value)) throw this.#invalidProcessError(location, name);
    }
    if (!isIntegerIn(seq, 1, MAX_SEQ)) {
      throw invalidFieldError(location, "seq", `a whole number from 1 to ${MAX_SEQ}`);
    }
    if (!isTime(sentAt)) throw invalidFieldError(location, "sentAt", EXPECTED_TIME);
    const outcome = FLIGHT_OUTCOMES.find((candidate) => candidate === fate);
    if (outcome === undefined) {
      throw invalidFieldError(location, "fate", `one of ${FLIGHT_OUTCOMES.join(", ")}`);
    }
    const hasArrived = outcome === "arrived" || outcome === "unheard";
    if (hasArrived ? !(isTime(arrivedAt) && arrivedAt >= sentAt) : arrivedAt !== null) {
      throw new RangeError(`${location}: "arrivedAt" doesn't fit "sentAt" and "fate"`);
    }
    return {
      from: from as ProcessId,
      to: to as ProcessId,
      sender: sender as ProcessId,
      seq,
      sentAt,
      arrivedAt: arrivedAt as Millis | null,
      outcome,
      isRetransmission: fields.isRetransmission === true,
      isDuplicate: fields.isDuplicate === true,
    };
  };

  readonly readFault = (fields: JsonObject, location: string): TracedFault => {
    const { kind, process = null, at, end = null } = fields;
    const knownKind = TRACED_FAULTS.find((candidate) => candidate === kind);
    if (knownKind === undefined) {
      throw invalidFieldError(location, "kind", `one of ${TRACED_FAULTS.join(", ")}`);
    }
    if (!isTime(at)) throw invalidFieldError(location, "at", EXPECTED_TIME);
    if (end !== null && !(isTime(end) && end >= at)) {
      throw invalidFieldError(location, "end", `a time >= "at"`);
    }
    const span = { at, end };
    if (knownKind === "clog" || knownKind === "partition") {
      return {
        kind: knownKind,
        process: null,
        links: this.#readLinks(fields.links, location),
        ...span,
      };
    }
    if (!this.#isProcess(process)) throw this.#invalidProcessError(location, "process");
    return { kind: knownKind, process, links: [], ...span };
  };

  #readLinks(links: unknown, location: string): TracedFault["links"] {
    if (!Array.isArray(links)) throw invalidFieldError(location, "links", "a list");
    this.#linkCount += links.length;
    if (this.#linkCount > MAX_LINKS) throw new RangeError(`There are more than ${MAX_LINKS} links`);
    return links.map((link: unknown) => {
      const [from, to, extra] = Array.isArray(link) ? link as unknown[] : [];
      if (!this.#isProcess(from) || !this.#isProcess(to) || extra !== undefined) {
        throw invalidFieldError(
          location,
          "links",
          `a list of pairs of processes below ${this.#processCount}`,
        );
      }
      return { from, to };
    });
  }

  #isProcess(value: unknown): value is ProcessId {
    return isIntegerIn(value, 0, this.#processCount - 1);
  }

  #invalidProcessError(location: string, name: string): RangeError {
    return invalidFieldError(location, name, `the number of a process below ${this.#processCount}`);
  }
}

function invalidFieldError(location: string, name: string, expected: string): RangeError {
  return new RangeError(`${location}: "${name}" is not ${expected}`);
}
