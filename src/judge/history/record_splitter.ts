/**
 * Splits EDN or JSON text into its maps, so that a history is parsed one event at a time, and each
 * error has a line number. The maps may stand alone or in a list, with any layout.
 *
 * The splitter also rejects what the EDN parser would accept silently or parse slowly: brackets
 * that don't match, deep nesting and very long tokens.
 */

const MAX_RECORD_LENGTH = 16 * 2 ** 20;
const MAX_DEPTH = 100;
/** The limit on a number, keyword or symbol. */
const MAX_TOKEN_LENGTH = 1000;

const CLOSING_BRACKETS: Readonly<Record<string, string>> = { "{": "}", "[": "]", "(": ")" };

/** Finds the end of a string or a bracketed form, whose text may arrive in chunks. */
export class FormScanner {
  readonly #expectedBrackets: string[] = [];
  #mode: "code" | "string" | "comment" = "code";
  /** Whether the last character was a backslash: an escape in a string, or an EDN character. */
  #isEscaped = false;
  #tokenLength = 0;

  /**
   * Returns the offset after the form, or -1 if the form continues after this text.
   *
   * @throws {SyntaxError} if the form is malformed.
   */
  scan(text: string, from = 0): number {
    for (let offset = from; offset < text.length; offset++) {
      const character = text[offset]!;
      if (this.#isEscaped) this.#isEscaped = false;
      else if (this.#mode === "code") {
        if (this.#scanCode(character)) return offset + 1;
      } else if (this.#mode === "comment") {
        if (character === "\n") this.#mode = "code";
      } else if (character === "\\") this.#isEscaped = true;
      else if (character === '"') {
        this.#mode = "code";
        if (this.#expectedBrackets.length === 0) return offset + 1;
      }
    }
    return -1;
  }

  /** Returns whether the character ends the form. */
  #scanCode(character: string): boolean {
    switch (character) {
      case "{":
      case "[":
      case "(":
        if (this.#expectedBrackets.push(CLOSING_BRACKETS[character]!) > MAX_DEPTH) {
          throw new SyntaxError(`Brackets are nested more than ${MAX_DEPTH} deep`);
        }
        break;
      case "}":
      case "]":
      case ")":
        if (this.#expectedBrackets.pop() !== character) {
          throw new SyntaxError(`A ${character} doesn't match the bracket before it`);
        }
        this.#tokenLength = 0;
        return this.#expectedBrackets.length === 0;
      case '"':
        this.#mode = "string";
        break;
      case ";":
        this.#mode = "comment";
        break;
      case " ":
      case ",":
      case "\t":
      case "\n":
        break;
      default:
        this.#isEscaped = character === "\\";
        if (++this.#tokenLength <= MAX_TOKEN_LENGTH) return false;
        throw new SyntaxError(`A number or name is longer than ${MAX_TOKEN_LENGTH} characters`);
    }
    this.#tokenLength = 0;
    return false;
  }
}

export class RecordSplitter {
  /** The line that is being read. Within a record, the line on which it starts. */
  line = 1;
  readonly #onRecord: (text: string) => void;
  readonly #scanner = new FormScanner();
  /** The start of a record that continues in the next chunk, or null between records. */
  #partialRecord: string | null = null;
  /** The bracket that closes the list of records, if one is open. */
  #listEnd: string | null = null;
  #isInComment = false;

  constructor(onRecord: (text: string) => void) {
    this.#onRecord = onRecord;
  }

  /**
   * Reads a chunk, whose lines must end in LF.
   *
   * @throws {SyntaxError} if the text is malformed. The rest of it can't be read then.
   */
  push(text: string): void {
    for (let offset = 0; offset < text.length;) {
      if (this.#partialRecord === null && !this.#startsRecord(text[offset]!)) {
        offset++;
        continue;
      }
      const end = this.#scanner.scan(text, offset);
      const record = (this.#partialRecord ?? "") + text.slice(offset, end < 0 ? undefined : end);
      if (record.length > MAX_RECORD_LENGTH) {
        throw new SyntaxError("An event is longer than 16 MiB, or its brackets aren't closed");
      }
      this.#partialRecord = end < 0 ? record : null;
      if (end < 0) return;
      this.#onRecord(record);
      this.line += countLineBreaks(record);
      offset = end;
    }
  }

  /** Whether the text so far ends within a record or the list of records. */
  get isIncomplete(): boolean {
    return this.#partialRecord !== null || this.#listEnd !== null;
  }

  /** Reads a character between records. A record may start with an EDN tag. */
  #startsRecord(character: string): boolean {
    if (character === "\n") {
      this.line++;
      this.#isInComment = false;
    } else if (this.#isInComment || " ,\t".includes(character)) return false;
    else if (character === "{" || character === "#") return true;
    else if (character === ";") this.#isInComment = true;
    else if (character === this.#listEnd) this.#listEnd = null;
    else if (this.#listEnd === null && "[(".includes(character)) {
      this.#listEnd = CLOSING_BRACKETS[character]!;
    } else throw new SyntaxError(`Expected an event, but found ${JSON.stringify(character)}`);
    return false;
  }
}

function countLineBreaks(text: string): number {
  let count = 0;
  for (let offset = 0; (offset = text.indexOf("\n", offset) + 1) > 0;) count++;
  return count;
}
