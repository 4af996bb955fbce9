/**
 * A page of the documentation, as somebody reads it who types what it says.
 *
 * - A block ` ```console ` is a transcript. A command stands behind `$ `, and below it what its
 *   terminal shows (see transcript.ts); `...` stands for any lines. Only the numbers that
 *   transcript.ts lists may differ. A command that ends by itself must print exactly that. For any
 *   other, each line is awaited before the next one is typed.
 *   ` ```console ben ` continues the transcript of the running command that names ben.
 * - A block ` ```sh ` holds command lines. `\` at the end of a line goes on with the
 *   next one. An exit code that isn't 0 stands behind its line: `# exit code 3`. All other remarks
 *   are for people.
 * - A block ` ```text ` below a paragraph that ends with the name of a file and a colon, as in
 *   "`machines.txt`:", is that file. Below one that ends with "prints" or "prints:", or right below a
 *   block of commands, it is what these print; after "The first one prints", the first one alone. All
 *   others only illustrate something.
 * - A block of Python below such a name is that file, too. Other blocks of other languages are for tests of their own. Every block says what it holds, but for the
 *   bytes below an "<!-- example: NAME -->".
 * - A heading of the second level begins a section. What serves in one is stopped at its end.
 */

/** A command line of a page. */
export interface CommandLine {
  /** As `sh` takes it, without remarks. */
  readonly command: string;
  readonly exitCode: number;
  /** The line of the page, from 1. */
  readonly line: number;
}

/** What a page tells to do, one after the other. */
export type Step =
  | { readonly type: "run"; readonly lines: readonly CommandLine[] }
  /** A command and what its terminal shows, or more of the terminal of the command with this word. */
  | {
    readonly type: "transcript";
    readonly of: CommandLine | string;
    readonly text: string;
    readonly line: number;
  }
  | { readonly type: "file"; readonly name: string; readonly text: string }
  /** What the commands above have printed, or the first of them alone. */
  | {
    readonly type: "output";
    readonly text: string;
    readonly ofFirst: boolean;
    readonly line: number;
  }
  | { readonly type: "illustration"; readonly text: string; readonly line: number };

/** A part of a page. */
export interface Section {
  /** Its heading; "" for what stands before the first one. */
  readonly heading: string;
  readonly steps: readonly Step[];
}

interface Block {
  readonly language: string;
  readonly text: string;
  /** The line of the page that it begins on, from 1. */
  readonly line: number;
  /** The paragraph right above; "" if that is a block. */
  readonly above: string;
  readonly heading: string;
}

/** Reads a page. */
export function readPage(markdown: string): Section[] {
  const sections: { heading: string; steps: Step[] }[] = [{ heading: "", steps: [] }];
  for (const block of blocksOf(markdown)) {
    if (block.heading !== sections.at(-1)!.heading) {
      sections.push({ heading: block.heading, steps: [] });
    }
    const { steps } = sections.at(-1)!;
    if (/^console\b/.test(block.language)) steps.push(...transcriptsOf(block));
    else {
      const step = stepOf(block, steps.at(-1)?.type === "run");
      if (step !== null) steps.push(step);
    }
  }
  return sections.filter(({ steps }) => steps.length > 0);
}

/** All command lines of a page. */
export function commandLines(sections: readonly Section[]): CommandLine[] {
  return sections.flatMap(({ steps }) => steps).flatMap((step) => {
    if (step.type === "run") return step.lines;
    return step.type === "transcript" && typeof step.of !== "string" ? [step.of] : [];
  });
}

/** What a link may name in a page: its headings, as GitHub names them, and each `<a id>`. */
export function anchorsOf(markdown: string): string[] {
  const headings = [...markdown.matchAll(/^#+ (.+)$/gm)].map(([, heading]) =>
    heading!.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-")
  );
  const ids = [...markdown.matchAll(/<a id="([^"]+)">/g)].map(([, id]) => id!);
  return [...headings, ...ids];
}

/** Sizes in bytes, and durations in milliseconds. */
const UNITS: Readonly<Record<string, number>> = {
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  s: 1000,
  second: 1000,
  minute: 60_000,
  hour: 3_600_000,
};

const NUMBER_WORDS = "zero one two three four five six seven eight nine ten".split(" ");

/** Digits with an optional unit, or a number word with a unit. */
const QUANTITY = new RegExp(
  String.raw`\b(\d+(?:,\d{3})*(?:\.\d+)?|${NUMBER_WORDS.join("|")})` +
    String.raw`(?: ?(${Object.keys(UNITS).join("|")})s?\b|(?<=\d))`,
  "g",
);

/**
 * The numbers in the sentences and table rows that match `keyword`, outside blocks of code. Sizes
 * are converted to bytes, and durations to milliseconds.
 */
export function numbersBeside(markdown: string, keyword: RegExp): number[] {
  return markdown.replace(/^( *)```.*?^\1```/gms, "")
    .split(/\n(?=\n|\||- )|(?<=[.?!])\s(?![^\n]*\|$)/m)
    .map((statement) => statement.replace(/\s+/g, " "))
    .filter((statement) => keyword.test(statement))
    .flatMap((statement) => [...statement.matchAll(QUANTITY)])
    .map(([, written, unit]) => {
      const digits = written!.replaceAll(",", "");
      const number = NUMBER_WORDS.includes(digits) ? NUMBER_WORDS.indexOf(digits) : Number(digits);
      return unit === undefined ? number : number * UNITS[unit]!;
    });
}

/** What blocks are called that hold nothing to be typed. */
const OTHERS = new Set([
  "json",
  "json5",
  "mermaid",
  "terraform",
  "ts",
  "go",
  "python",
  "pseudocode",
]);

/** What stands above the bytes of an example. */
const EXAMPLE = /^<!-- example: [^>]+ -->$/;

function stepOf({ language, text, line, above }: Block, isBelowCommands: boolean): Step | null {
  if (language === "sh") return { type: "run", lines: linesOf(text, line) };
  const name = /`([\w.-]+)`:$/.exec(above)?.[1];
  if (language === "python" && name !== undefined) return { type: "file", name, text };
  if (OTHERS.has(language) || (language === "" && EXAMPLE.test(above))) return null;
  if (language !== "text") {
    throw new SyntaxError(`line ${line}: what does "\`\`\`${language}" hold?`);
  }
  if (name !== undefined) return { type: "file", name, text };
  if (isBelowCommands && (above === "" || /\bprints:?$/.test(above))) {
    return { type: "output", text, ofFirst: /\bfirst (?:one )?prints:?$/.test(above), line };
  }
  return { type: "illustration", text, line };
}

function transcriptsOf({ language, text, line: firstLine }: Block): Step[] {
  const terminal = language.split(" ")[1];
  let line = firstLine;
  return text.split(/^(?=\$ )/m).map((part) => {
    const [, command, shown] = /^(?:\$ ((?:.*\\\n)*.*)\n)?([^]*)$/.exec(part)!;
    const of = command === undefined ? terminal : linesOf(command, line)[0];
    if (of === undefined) throw new SyntaxError(`line ${line}: whose terminal is this?`);
    const step: Step = { type: "transcript", of, text: shown!, line: line + 1 };
    line += part.split("\n").length - 1;
    return step;
  });
}

/** A command, in which quotes may hold anything, and a remark. */
const LINE = /^((?:[^'"#]|'[^']*'|"[^"]*"|(?<!\s)#)*?)(?:(?:^|\s+)#\s(.*))?$/;

function linesOf(text: string, firstLine: number): CommandLine[] {
  const lines: CommandLine[] = [];
  let begun = "";
  for (const [i, line] of text.split("\n").entries()) {
    if (line.endsWith("\\")) {
      begun += `${line.slice(0, -1).trim()} `;
      continue;
    }
    const [, command, remark] = LINE.exec(begun + line.trim())!;
    begun = "";
    if (command === "") continue;
    const exitCode = Number(/\bexit code (\d+)$/.exec(remark ?? "")?.[1] ?? 0);
    lines.push({ command: command!, exitCode, line: firstLine + 1 + i });
  }
  return lines;
}

/** All blocks of code, with what stands above them. */
function blocksOf(markdown: string): Block[] {
  const blocks: Block[] = [];
  let heading = "";
  let paragraph: string[] = [];
  let open: { language: string; lines: string[]; line: number; indent: number } | null = null;
  let wasBlank = false;
  for (const [i, line] of markdown.split("\n").entries()) {
    const fence = /^( *)```(.*)$/.exec(line);
    if (open !== null && fence !== null) {
      const { language, lines } = open;
      const text = lines.map((each) => `${each}\n`).join("");
      blocks.push({ language, text, line: open.line, above: paragraph.join(" "), heading });
      [open, paragraph] = [null, []];
    } else if (open !== null) open.lines.push(line.slice(open.indent));
    else if (fence !== null) {
      open = { language: fence[2]!, lines: [], line: i + 1, indent: fence[1]!.length };
    } else if (line.startsWith("## ")) [heading, paragraph] = [line.slice(3), []];
    else if (line.trim() !== "") {
      // What is above a block may have a blank line behind it.
      paragraph = wasBlank ? [line.trim()] : [...paragraph, line.trim()];
    }
    wasBlank = line.trim() === "";
  }
  return blocks;
}
