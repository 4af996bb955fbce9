/** Reads the `script` of a scenario. The files in `assignments` are examples. */

import { indicesWhere } from "../../../base/indices.ts";
import { plural } from "../../../base/plural.ts";
import type { JsonValue } from "../../../cli/config_files/json_value.ts";
import { nameList, quote } from "../../../cli/quote.ts";
import { withErrorLocation } from "../../../os/files.ts";
import { parseDuration } from "../../../os/parse_quantity.ts";
import {
  BUILT_IN_KEYS,
  type Copy,
  listCopies,
  PLACEHOLDER,
  type Role,
} from "../../protocol/sockets/scenario.ts";
import type { CheckStep, Step } from "../../protocol/sockets/script.ts";

/** A terminal holds 4,095 bytes of a line, and a character takes up to three. */
const MAX_LINE_LENGTH = 1000;
const MAX_STEPS = 1000;
const MAX_WORDS = 1000;
const MAX_NAME_LENGTH = 60;

const WORD_KEYS = ["has", "once", "inOrder", "sameOrder", "lacks"] as const;

/** @throws {SyntaxError} with file and line. */
export function parseScript(list: JsonValue, roles: readonly Role[]): Step[] {
  const values = list.array();
  if (values.length > MAX_STEPS) throw list.error(`a script may have ${plural(MAX_STEPS, "step")}`);
  const parser = new StepParser(listCopies(roles));
  return values.flatMap((value) => parser.parse(value));
}

export function parseLine(value: JsonValue): string {
  const line = value.string();
  if (line.length <= MAX_LINE_LENGTH && !/(?!\t)\p{Cc}/u.test(line)) return line;
  throw value.expected(`one line of up to ${plural(MAX_LINE_LENGTH, "printable character")}`);
}

/** Parses the steps of one script, in their order. */
class StepParser {
  readonly #copies: readonly Copy[];
  readonly #stopped = new Set<number>();
  readonly #words = new Set<string>();

  constructor(copies: readonly Copy[]) {
    this.#copies = copies;
  }

  parse(value: JsonValue): Step | Step[] {
    const keys = value.members();
    if (keys.has("check")) return this.#parseCheck(value);
    if (keys.has("type")) return this.#parseType(value);
    if (keys.has("wait")) return parseWait(value.object(["wait"]).wait);
    if (keys.has("delay")) return this.#parseDelay(value);
    if (!keys.has("stop")) {
      throw value.error(`a step needs "type", "wait", "delay", "stop" or "check"`);
    }
    const programs = this.#parsePrograms(value.object(["stop"]).stop);
    for (const program of programs) this.#stopped.add(program);
    return { kind: "stop", programs };
  }

  #parseDelay(value: JsonValue): Step {
    const { host, to, delay } = value.object(["host", "delay"], ["to"]);
    return {
      kind: "delay",
      from: this.#parsePrograms(host),
      to: to === undefined ? [...this.#copies.keys()] : this.#parsePrograms(to),
      delayMs: parseWait(delay).durationMs,
    };
  }

  #parseType(value: JsonValue): Step | Step[] {
    const { host, type, interval, mayExit } = value.object(["host", "type"], [
      "interval",
      "mayExit",
    ]);
    const texts = (type.type === "Array" ? type.array() : [type]).map(parseLine);
    if (texts.length === 0) throw type.expected("a line");
    const programs = this.#parsePrograms(host);
    for (const program of programs) {
      const { role, name } = this.#copies[program]!;
      if (this.#stopped.has(program)) throw host.error(`${name} has been stopped`);
      for (const [placeholder, key] of texts.join("\n").matchAll(PLACEHOLDER)) {
        if (BUILT_IN_KEYS.includes(key!) || role.placeholders.has(key!)) continue;
        throw type.error(`role ${role.name} has no placeholder ${placeholder}`);
      }
    }
    const typeAtOnce = (batch: readonly string[]): Step => ({
      kind: "type",
      lines: programs.flatMap((program) => batch.map((text) => ({ program, text }))),
      awaitsQuiet: interval === undefined,
      mayExit: mayExit?.boolean() ?? false,
    });
    if (interval === undefined) return typeAtOnce(texts);
    const wait = parseWait(interval);
    return texts.flatMap((text) => [typeAtOnce([text]), wait]);
  }

  #parseCheck(value: JsonValue): CheckStep {
    const fields = value.object(["check", "host"], [
      "of",
      "grows",
      "closedPort",
      "usedPort",
      "stopsSending",
      "mayLack",
      ...WORD_KEYS,
    ]);
    const check: Omit<CheckStep, "required"> = {
      kind: "check",
      name: parseCheckName(fields.check),
      programs: this.#parsePrograms(fields.host),
      source: parseSource(fields.of),
      grows: fields.grows === undefined ? null : parseGrowth(fields.grows),
      closedPort: fields.closedPort?.integer(1, 65_535) ?? null,
      usedPort: fields.usedPort?.integer(1, 65_535) ?? null,
      stopsSending: fields.stopsSending === undefined ? null : this.#parseWord(fields.stopsSending),
      mayLack: fields.mayLack?.boolean() ?? false,
      has: this.#parseWords(fields.has, 1),
      once: this.#parseWords(fields.once, 1),
      inOrder: this.#parseWords(fields.inOrder, 2),
      sameOrder: this.#parseWords(fields.sameOrder, 2),
      lacks: this.#parseWords(fields.lacks, 1),
    };
    const { has, once, inOrder, sameOrder } = check;
    const step = { ...check, required: [...new Set([...has, ...once, ...inOrder, ...sameOrder])] };
    const problem = this.#describeProblem(step);
    if (problem !== null) throw value.error(problem);
    return step;
  }

  #describeProblem(check: CheckStep): string | null {
    const { programs, source, grows, closedPort, usedPort, stopsSending, sameOrder, lacks } = check;
    const hasWords = WORD_KEYS.some((key) => check[key].length > 0);
    const others = [grows, closedPort, usedPort, stopsSending].filter((condition) =>
      condition !== null
    );
    if (others.length + Number(hasWords) !== 1) {
      return `a check needs either "grows", "closedPort", "usedPort", "stopsSending", or words in ` +
        WORD_KEYS.join(", ");
    }
    if (check.mayLack && sameOrder.length === 0) return "mayLack needs sameOrder";
    if ((closedPort ?? usedPort ?? stopsSending) !== null) return null;
    if (sameOrder.length > 0 && programs.length < 2) return "sameOrder needs two hosts or more";
    const contradiction = lacks.find((word) => check.required.includes(word));
    if (contradiction !== undefined) return `${quote(contradiction)} is required and forbidden`;
    const unlogged = programs.map((program) => this.#copies[program]!.role)
      .find(({ log }) => log === null);
    return source === "log" && unlogged !== undefined
      ? `role ${unlogged.name} has no log: to check what it prints, add of: "output"`
      : null;
  }

  #parseWords(list: JsonValue | undefined, minCount: number): string[] {
    if (list === undefined) return [];
    const words = list.array().map((value) => this.#parseWord(value));
    if (words.length >= minCount && new Set(words).size === words.length) return words;
    throw list.expected(`at least ${plural(minCount, "word")}, all different`);
  }

  /** A word is searched for anywhere, so "m1" would also be found in "m10". */
  #parseWord(value: JsonValue): string {
    const word = parseLine(value);
    if (this.#words.has(word)) return word;
    if (word.trim() === "" || word.search(PLACEHOLDER) >= 0) {
      throw value.expected("a word without placeholders");
    }
    const other = this.#words.values().find((each) => each.includes(word) || word.includes(each));
    if (other !== undefined) {
      throw value.error(`one of ${quote(other)} and ${quote(word)} would be found in the other`);
    }
    if (this.#words.add(word).size <= MAX_WORDS) return word;
    throw value.error(`a script may check ${plural(MAX_WORDS, "different word")}`);
  }

  /** A role stands for all its copies. A host stands for its program with a log, or else its last. */
  #parsePrograms(value: JsonValue): number[] {
    const copies = this.#copies;
    const programs = (value.type === "Array" ? value.array() : [value]).flatMap((item) => {
      const ofRole = indicesWhere(copies, ({ role }) => role.name === item.string());
      if (ofRole.length > 0) return ofRole;
      const onHost = indicesWhere(copies, ({ name }) => name === item.string());
      const program = onHost.find((each) => copies[each]!.role.log !== null) ?? onHost.at(-1);
      if (program !== undefined) return program;
      const names = new Set(copies.flatMap(({ role, name }) => [role.name, name]));
      throw item.expected(`a role or a host: ${nameList([...names])}`);
    });
    if (programs.length === 0) throw value.expected("a role or a host");
    return [...new Set(programs)];
  }
}

function parseWait(wait: JsonValue): Extract<Step, { kind: "wait" }> {
  if (wait.type !== "String") throw wait.expected('a duration such as "2s"');
  const text = wait.string();
  return { kind: "wait", durationMs: withErrorLocation(wait.location, () => parseDuration(text)) };
}

function parseCheckName(value: JsonValue): string {
  const name = value.string().trim();
  if (name !== "" && name.length <= MAX_NAME_LENGTH && !/\p{C}/u.test(name)) return name;
  throw value.expected(`a name of up to ${plural(MAX_NAME_LENGTH, "printable character")}`);
}

function parseGrowth(value: JsonValue): CheckStep["grows"] {
  if (value.type === "Boolean") return value.boolean();
  const name = value.type === "String" && value.string();
  if (name === "pauses" || name === "once" || name === "alike") return name;
  throw value.expected('true, false, "pauses", "once" or "alike"');
}

function parseSource(value: JsonValue | undefined): CheckStep["source"] {
  const source = value?.string() ?? "log";
  if (source === "log" || source === "output") return source;
  throw value!.expected('"log" or "output"');
}
