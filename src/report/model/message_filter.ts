/**
 * A filter for messages: `2:17` selects one message, `2:10-20` a range, and `2` or `p2` all
 * messages of a sender. Several terms are separated by commas or spaces.
 */

/** A range of one sender's messages. */
interface MessageRange {
  readonly sender: number;
  readonly first: number;
  readonly last: number;
}

export class MessageFilter {
  /** The text of the filter; empty for all messages. */
  readonly text: string;
  readonly #ranges: readonly MessageRange[];

  private constructor(text: string, ranges: readonly MessageRange[]) {
    this.text = text;
    this.#ranges = ranges;
  }

  static readonly ALL: MessageFilter = new MessageFilter("", []);

  /**
   * Parses a filter.
   *
   * @param names The process names, by process number. The filter may use them instead of numbers.
   * @param hasMessages Whether the sender has any message in the range.
   * @throws {RangeError} If the text is invalid; the error message says why.
   */
  static parse(
    text: string,
    names: readonly string[],
    hasMessages: (sender: number, first: number, last: number) => boolean = () => true,
  ): MessageFilter {
    const terms = text.split(/[\s,;]+/).filter((term) => term !== "");
    const ranges = terms.map((term) => {
      const range = parseRange(term, names);
      if (hasMessages(range.sender, range.first, range.last)) return range;
      throw new RangeError(`No such message: ${term}`);
    });
    return new MessageFilter(terms.join(", "), ranges);
  }

  /** Creates a filter for exactly the given messages. */
  static of(
    messages: readonly { readonly sender: number; readonly seq: number }[],
    nameOf: (sender: number) => string,
  ): MessageFilter {
    const ranges: { sender: number; first: number; last: number }[] = [];
    for (const { sender, seq } of [...messages].sort(bySenderAndSeq)) {
      const range = ranges.at(-1);
      if (range?.sender === sender && range.last === seq - 1) range.last = seq;
      else ranges.push({ sender, first: seq, last: seq });
    }
    const terms = ranges.map(({ sender, first, last }) =>
      `${nameOf(sender)}:${first}${first === last ? "" : `-${last}`}`
    );
    return new MessageFilter(terms.join(", "), ranges);
  }

  get matchesAll(): boolean {
    return this.#ranges.length === 0;
  }

  has(sender: number, seq: number): boolean {
    return this.matchesAll ||
      this.#ranges.some((range) =>
        range.sender === sender && range.first <= seq && seq <= range.last
      );
  }
}

function bySenderAndSeq(
  a: { readonly sender: number; readonly seq: number },
  b: typeof a,
): number {
  return a.sender - b.sender || a.seq - b.seq;
}

function parseRange(term: string, names: readonly string[]): MessageRange {
  const colonIndex = term.lastIndexOf(":");
  const bareSender = findSender(term, names);
  if (bareSender >= 0) return { sender: bareSender, first: 0, last: Infinity };
  if (colonIndex < 0) throw new RangeError(`No such process: ${term}`);
  const sender = findSender(term.slice(0, colonIndex), names);
  if (sender < 0 && colonIndex > 0) {
    throw new RangeError(`No such process: ${term.slice(0, colonIndex)}`);
  }
  const match = /^(\d+)(?:-(\d+))?$/.exec(term.slice(colonIndex + 1));
  if (match === null || sender < 0) {
    throw new RangeError(`Invalid message ${term}: expected 2:17, 2:10-20 or 2`);
  }
  const first = Number(match[1]);
  const last = match[2] === undefined ? first : Number(match[2]);
  if (last < first) throw new RangeError(`Invalid range ${term}: the end is before the start`);
  return { sender, first, last };
}

function findSender(term: string, names: readonly string[]): number {
  const indexByName = names.indexOf(term);
  if (indexByName >= 0) return indexByName;
  const digits = /^p?(\d+)$/.exec(term)?.[1];
  if (digits === undefined) return -1;
  const indexByNumber = names.indexOf(digits);
  return indexByNumber >= 0 ? indexByNumber : Number(digits) < names.length ? Number(digits) : -1;
}
