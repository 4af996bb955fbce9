/** Somebody who reads a page and types what it says, in as many terminals as it takes. */

import assert from "node:assert/strict";
import { quoteForShell } from "../app/cli/program_folder.ts";
import { masked, MEASURED, SPEED, type Varying } from "../cli/masked_output.ts";
import type { Exception } from "./exceptions.ts";
import type { CommandLine, Section, Step } from "./page.ts";
import { type Place, type Session, ShellSession } from "./session.ts";
import { readTranscript, type TranscriptLine, varyingIn } from "./transcript.ts";

/** What goes on until it is stopped. */
const SERVING = [
  /^mpcomm manager(?! list)/,
  /^mpcomm member --/,
  /^mpcomm peer\b/,
  /^mpcomm chat\b/,
  /^mpcomm coordinator(?! (?:status|remove|backup|restore|check))/,
  /^mpcomm participant (?!.*(?: msend --stdin|; quit'))/,
  /^mpcomm tokenring\b(?!.* (?:start|lock|unlock|status)\b)/,
  /^mpcomm gossip\b/,
  /^nats-server /,
];

/** What prints something else on a terminal than in a pipe: questions or times. */
const NEEDS_TERMINAL = [
  /^mpcomm (?:tokenring|gossip)(?:$| --(?!.*--name))/,
  /^mpcomm gossip\b(?!.* --add\b)/,
  /^mpcomm chat\b/,
];

/** A complaint that is more than a warning, of a program or of the shell. */
const COMPLAINT = /^(?:mpcomm[\w ]*: (?!warning: )|sh: ).*/m;

/** What goes on with all lines behind it. */
const LONG_RUNNING = /^(?:cd |export |\w+="[^"]*"$)/;

/** Addresses that are set aside for documentation (RFC 5737). */
const DOCUMENTATION_ADDRESS = /\b(?:192\.0\.2|198\.51\.100|203\.0\.113)\.\d+\b/g;

/** A command line that was run, and what came of it. */
interface Run {
  readonly line: CommandLine;
  readonly session: Session;
}

/** Somebody who reads a page. */
export class Reader implements AsyncDisposable {
  readonly #place: Place;
  readonly #notRun: readonly Exception[];
  /** What serves, in the order in which it was started. */
  #serving: Run[] = [];
  /** What the last block of commands has printed, line by line, as far as they have ended. */
  #printed: { command: string; output: string }[] = [];
  /** What was said that lasts: folders and variables. */
  #longRunning: string;

  /** Sits down somewhere, and leaves some commands out. */
  constructor(place: Place, notRun: readonly Exception[] = []) {
    this.#place = place;
    this.#notRun = notRun;
    this.#longRunning = place.before ?? "";
  }

  /** Does what a section says, and stops what serves. */
  async read({ steps }: Section): Promise<void> {
    for (const step of steps) await this.#do(step);
    await this.#stopServing();
  }

  /** Gets up and leaves nothing running. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const { session } of this.#serving) await session[Symbol.asyncDispose]();
  }

  async #do(step: Step): Promise<void> {
    if (step.type === "file") {
      await Deno.writeTextFile(`${this.#place.folder}/${step.name}`, step.text);
      await this.#answerToAddressesIn(step.text);
    } else if (step.type === "output") this.#compare(step);
    else if (step.type === "transcript") await this.#follow(step);
    else if (step.type === "run") {
      this.#printed = [];
      for (const line of step.lines) await this.#type(line);
    }
  }

  async #follow({ of, text, line }: Step & { type: "transcript" }): Promise<void> {
    const transcript = readTranscript(text);
    if (typeof of === "string") return await this.#terminalOf(of).follow(transcript);
    const isInteractive = isServing(of.command) || transcript.some(({ type }) => type === "typed");
    this.#printed = [];
    await this.#type(of, isInteractive ? transcript : []);
    if (isInteractive) return;
    for (const { command, output } of this.#printed) {
      assertShape(output, text, `line ${line}`, isSeeded(command) ? SPEED : varyingIn(command));
    }
  }

  /** The running command in which `word` comes earliest; of several, the latest. */
  #terminalOf(word: string): Session {
    const placeIn = ({ line }: Run) => line.command.split(/[ .]/).indexOf(word);
    const [run] = this.#serving.filter((run) => placeIn(run) >= 0 && !run.session.hasEnded)
      .reverse().sort((a, b) => placeIn(a) - placeIn(b));
    assert.ok(run !== undefined, `no running command names ${word}`);
    return run.session;
  }

  async #type(line: CommandLine, transcript: readonly TranscriptLine[] = []): Promise<void> {
    if (this.#notRun.some(({ start }) => line.command.startsWith(start))) return;
    await this.#answerToAddressesIn(line.command);
    const { command } = line;
    if (LONG_RUNNING.test(command)) {
      this.#longRunning += `${command} && `;
      return;
    }
    const session = this.#open(command);
    const run: Run = { line, session };
    this.#serving.push(run);
    await session.follow(transcript);
    if (isServing(command)) await session.listens();
    else await this.#waitFor(run);
  }

  /** Waits for the end of a line that doesn't serve. */
  async #waitFor(run: Run): Promise<void> {
    const { line, session } = run;
    if (line.command.includes(" --live")) await this.#look(await session.output(/http:\S+/));
    await session.closeInput();
    const { code } = await session.end();
    this.#judge(line, session.stdout, code, line.exitCode);
    this.#serving.splice(this.#serving.indexOf(run), 1);
    this.#printed.push({ command: line.command, output: session.stdout });
  }

  /** Presses Ctrl-C in all terminals, in the one that was opened last first. */
  async #stopServing(): Promise<void> {
    for (const run of this.#serving.toReversed()) {
      const { line, session } = run;
      const isOver = session.hasEnded;
      if (!isOver) await session.interrupt();
      const { code } = await session.end();
      // It may have ended by itself at the same moment.
      const expected = isOver || code === line.exitCode ? line.exitCode : 130;
      this.#judge(line, session.stdout, code, expected);
    }
    this.#serving = [];
  }

  #judge({ command, exitCode, line }: CommandLine, output: string, code: number, expected: number) {
    const transcript = `line ${line}: ${command}\nprinted:\n${output}`;
    assert.equal(code, expected, `exit code ${code}, ${transcript}`);
    if (exitCode === 0) assert.doesNotMatch(output, COMPLAINT, transcript);
  }

  #compare({ text, ofFirst, line }: Step & { type: "output" }): void {
    const shown = ofFirst ? this.#printed.slice(0, 1) : this.#printed;
    const printed = shown.map(({ output }) => output).join("");
    const varying = shown.every(({ command }) => isSeeded(command)) ? SPEED : MEASURED;
    assertShape(printed, text, `line ${line}`, varying);
  }

  /** Opens a terminal, if it takes a real one. */
  #open(command: string): Session {
    const onTerminal = NEEDS_TERMINAL.some((pattern) => pattern.test(command));
    const session = onTerminal || this.#longRunning !== "" ? null : this.#place.open?.(command);
    const place = { ...this.#place, before: this.#longRunning };
    return session ?? new ShellSession(command, place, onTerminal);
  }

  /** Gives the machine the documentation addresses that occur in a command or a file. */
  async #answerToAddressesIn(text: string): Promise<void> {
    for (const address of text.match(DOCUMENTATION_ADDRESS) ?? []) {
      const line = `ip address replace ${address}/32 dev lo`;
      await using session = new ShellSession(line, this.#place);
      assert.equal((await session.end()).code, 0, session.stdout);
    }
  }

  /** Looks at a page until it is complete. */
  async #look(url: string): Promise<void> {
    const script = `for await (const _ of (await fetch("${new URL("events", url)}")).body);`;
    await using session = new ShellSession(`deno eval ${quoteForShell(script)}`, this.#place);
    assert.equal((await session.end()).code, 0, session.stdout);
  }
}

function isServing(command: string): boolean {
  return SERVING.some((pattern) => pattern.test(command));
}

/** Whether a command prints the same on every machine. */
export function isSeeded(command: string): boolean {
  return command.startsWith("mpcomm simulate ");
}

/**
 * Asserts that an output is another one, in which "..." stands for any lines, but for what differs
 * from run to run: nearly nothing where everything is drawn from a seed.
 */
export function assertShape(
  printed: string,
  expected: string,
  where: string,
  varying: Varying = MEASURED,
): void {
  const lines = (text: string) => masked(text, varying);
  const rest = lines(printed).filter((line) => line !== "");
  const parts = lines(expected.trimEnd()).join("\n").split(/^\.\.\.$/m)
    .map((part) => part.split("\n").filter((line) => line !== ""));
  if (parts.length === 1) {
    const [part] = parts as [string[]];
    const isSame = rest.length === part.length && part.every((line, i) => agrees(rest[i]!, line));
    return isSame ? undefined : assert.deepEqual(rest, part, where);
  }
  let from = 0;
  for (const [i, part] of parts.entries()) {
    const last = rest.length - part.length;
    const candidates = i === 0 ? [0] : i === parts.length - 1 ? [last] : range(from, last);
    const at = candidates.find((start) =>
      start >= from && part.every((line, j) => agrees(rest[start + j] ?? "", line))
    );
    assert.ok(
      at !== undefined,
      `${where}: not found:\n${part.join("\n")}\nin:\n${rest.join("\n")}`,
    );
    from = at + part.length;
  }
}

/**
 * Whether a line is as it should be. What held without a promise, marked by "*", held by luck, and
 * may be violated another time; total order comes about by no luck.
 */
function agrees(printed: string, expected: string): boolean {
  if (printed === expected) return true;
  const [is, should] = [printed.split(" "), expected.split(" ")];
  return /^(?:fifo|causal) /i.test(expected) && is.length === should.length &&
    is.every((word, i) =>
      word === should[i] ||
      (word === "violated" && should[i] === "holds" && should[i - 1] !== "*")
    );
}

function range(from: number, to: number): number[] {
  return Array.from({ length: Math.max(0, to - from + 1) }, (_, i) => from + i);
}
