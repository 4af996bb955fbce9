/** The regular expression of `--pattern`, which selects a log's entries and names their fields. */

const FIELD_NAMES: readonly string[] = ["message", "sender", "seq", "process"];
/** Matches an escape, a character class, or the start of a named group as Python spells it. */
const PYTHON_GROUP = /\\.|\[(?:\\.|[^\]\\])*\]|\(\?P</gs;

/** What an entry says about a delivery. */
export interface EntryFields {
  /** The message: the whole entry, or the fields that the pattern names, as in `2:17 hello`. */
  readonly text: string;
  readonly sender?: string | undefined;
  readonly seq?: number | undefined;
  /** The process that delivered the message, in a log that several processes share. */
  readonly process?: string | undefined;
}

export class EntryPattern {
  /** The expression as the user wrote it. */
  readonly source: string;
  /** The names of its groups. */
  readonly fields: ReadonlySet<string>;
  readonly #expression: RegExp;

  /** @throws {SyntaxError} if the expression is invalid, or its groups don't identify a message. */
  constructor(source: string) {
    const translated = source.replace(PYTHON_GROUP, (token) => token === "(?P<" ? "(?<" : token);
    this.source = source;
    this.#expression = new RegExp(translated, "gs");
    // The empty alternative always matches, and every match lists all groups.
    this.fields = new Set(Object.keys(new RegExp(`|${translated}`).exec("")!.groups ?? {}));
    checkFields(this.fields);
  }

  /** Whether equal entries are certainly one message, because they have its sender and number. */
  get hasMessageIds(): boolean {
    return this.fields.has("sender") && this.fields.has("seq");
  }

  /**
   * Returns the fields of each delivery in an entry, or why they are invalid. With named groups,
   * every match is a delivery, because two threads may print on the same line.
   */
  match(entry: string): (EntryFields | string)[] {
    if (this.fields.size === 0) return entry.search(this.#expression) < 0 ? [] : [{ text: entry }];
    return [...entry.matchAll(this.#expression)]
      .filter(([text], i) => i === 0 || text !== "") // `.*` also matches at the end.
      .map(({ groups }) => this.#toFields(groups!));
  }

  #toFields(groups: Readonly<Record<string, string>>): EntryFields | string {
    for (const field of this.fields) {
      if (field !== "message" && !groups[field]) return `The group "${field}" matched nothing`;
    }
    if (groups.seq !== undefined && !/^\d{1,15}$/.test(groups.seq)) {
      return 'The group "seq" isn\'t a whole number of at most 15 digits';
    }
    const { message, sender, process } = groups;
    const seq = groups.seq === undefined ? undefined : Number(groups.seq);
    if (message === undefined && seq === undefined) return 'The group "message" matched nothing';
    return { text: formatMessage(sender, seq, message), sender, seq, process };
  }
}

function checkFields(fields: ReadonlySet<string>): void {
  for (const field of fields) {
    if (FIELD_NAMES.includes(field)) continue;
    throw new SyntaxError(`There is no field "${field}"; there are ${FIELD_NAMES.join(", ")}`);
  }
  if (fields.size > 0 && !fields.has("message") && !fields.has("seq")) {
    throw new SyntaxError("No group identifies the message: add (?<message>...) or (?<seq>...)");
  }
}

function formatMessage(sender?: string, seq?: number, message = ""): string {
  const senderPrefix = sender === undefined ? "" : `${sender}:`;
  return `${senderPrefix}${seq ?? ""} ${message}`.trim();
}
