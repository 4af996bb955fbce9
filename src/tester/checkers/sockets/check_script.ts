/**
 * Turns the outcomes of a script's steps into a finding for each named check.
 *
 * Teachers give partial credit by these findings, so one bug should fail one check. If a word is
 * missing, a log has stalled or a program has exited, the first check fails, and later ones that
 * need it are inconclusive.
 */

import type { Millis } from "../../../base/process.ts";
import { CHECK_PREFIX } from "../../../base/property_title.ts";
import { displayEntry, quoteEntry } from "../../../history/entry_text.ts";
import type { Finding } from "../../history/run_history.ts";
import type {
  CheckOutcome,
  CheckStep,
  Mismatch,
  ProgramText,
} from "../../history/sockets/socket_history.ts";
import { createFinding, inconclusiveFinding } from "../finding.ts";
import type { LoggedRun } from "./host_logs.ts";
import { explainCauses, joinHints } from "./socket_advice.ts";

const MAX_SHOWN_LINES = 12;
const MAX_SHOWN_STEPS = 40;

const TIMEOUT_ADVICE = "If the program is just slow, increase --timeout";
const PATTERN_ADVICE = "If some lines are debug output, select the others with --pattern";
const GROWTH_ADVICE = "In a ring, this means a second token, or a locked peer that passed the " +
  "token on. Does each peer begin with a token, or make one at unlock or after a timeout?";
const RESENT_ADVICE = "Does a peer stop spreading a word that it, or its neighbor, already knew?";
const PORT_ADVICE = "Does the program close its listening socket? In Python and C, a thread that " +
  "is blocked in accept keeps the port open, unless shutdown comes before close";

export function checkScript(run: LoggedRun): Finding[] {
  const findings = run.script.steps.flatMap((step, index) =>
    step.kind === "check" ? judgeStep(run, step, index) : []
  );
  return [...Map.groupBy(findings, ({ property }) => property).values()].map((steps) =>
    steps.find(({ outcome }) => outcome === "violated") ??
      steps.find(({ outcome }) => outcome === "inconclusive") ?? steps[0]!
  );
}

function judgeStep(run: LoggedRun, step: CheckStep, index: number): Finding {
  const { programs, script: { outcomes, typed } } = run;
  const labels = step.programs.map((program) => programs[program]!.label);
  const property = {
    property: CHECK_PREFIX + step.name,
    description: `Expected at ${labels.join(", ")}: ${describeExpectation(step)}`,
  };
  const outcome = outcomes.find((each) => each.step === index);
  if (outcome === undefined) return inconclusiveFinding(property, "some checks weren't reached");
  const cantCheck = (reason: string): Finding =>
    inconclusiveFinding(property, `"${step.name}" can't be checked, because ${reason}`);
  const earlier = outcomes.filter((each) => each.step < index);
  const mismatch = outcome.mismatches.find((each) => !isKnown(each, outcome, earlier));
  if (mismatch === undefined) {
    // A log that has stalled before would stop growing without any cause.
    const stall = step.grows === null || step.grows === true ? undefined : outcome.earlierStall;
    const obstacle = outcome.mismatches[0] ?? stall;
    if (obstacle === undefined) return createFinding(property, null);
    return cantCheck(describeMismatch(run, step, obstacle));
  }
  const lostLine = typed.find((line) => line.hasExited && line.step < index);
  const exit = lostLine &&
    `${programs[lostLine.program]!.label} had exited before ${quoteEntry(lostLine.text)}`;
  if (exit && earlier.some((each) => each.step > lostLine.step && each.mismatches.length > 0)) {
    return cantCheck(exit);
  }
  const texts = mismatch.kind === "sameOrder" ? [mismatch, mismatch.other!] : [mismatch];
  const finding = createFinding(property, {
    sentence: describeMismatch(run, step, mismatch) + (exit ? `, and ${exit}` : ""),
    advice: exit ? null : joinHints([explainCauses(run), chooseHint(run, mismatch)]),
    requests: [],
    nodes: texts.map(({ program }) => programs[program]!.host),
    at: findLoggedAt(run, texts, mismatch) ?? outcome.at,
  });
  const details = [
    ...section("Typed", listSteps(run, outcome, mismatch), MAX_SHOWN_STEPS),
    `${property.description}.`,
  ];
  for (
    const { program, text } of ["open", "unused", "resent"].includes(mismatch.kind) ? [] : texts
  ) {
    const heading = `${nameSubject(run, step, program)} had`;
    const logLines = text.split(/[\r\n]+/).filter((line) => line.trim() !== "");
    details.push(...section(heading, narrowDown(logLines, mismatch), MAX_SHOWN_LINES));
  }
  return { ...finding, details };
}

/** Returns when the logs last printed one of the wrong words, if that is known. */
function findLoggedAt(
  { hosts, programs }: LoggedRun,
  texts: readonly ProgramText[],
  mismatch: Mismatch,
): Millis | null {
  if (mismatch.kind === "missing" || mismatch.kind === "resent") return null;
  const times = texts.flatMap(({ program }) => {
    const { log } = hosts[programs[program]!.host]!;
    const lines = new TextDecoder().decode(log?.bytes).split("\n");
    return log?.lineTimes?.[lines.findLastIndex((line) => mentions(line, mismatch))] ?? [];
  });
  return times.length > 0 ? Math.max(...times) : null;
}

function chooseHint(
  { hosts, programs, claims }: LoggedRun,
  { kind, program }: Mismatch,
): string | null {
  if (kind === "open") return PORT_ADVICE;
  if (kind === "resent") return RESENT_ADVICE;
  if (kind === "missing" || kind === "stalled") return TIMEOUT_ADVICE;
  if (kind === "grewToo" || kind === "doubled") return GROWTH_ADVICE;
  const isPrinted = hosts[programs[program]!.host]!.log?.lineTimes;
  return isPrinted && claims.pattern === undefined ? PATTERN_ADVICE : null;
}

/** Whether earlier checks have failed on the same missing words, or on a stalled log. */
function isKnown(
  mismatch: Mismatch,
  outcome: CheckOutcome,
  earlier: readonly CheckOutcome[],
): boolean {
  const { kind, words } = mismatch;
  if (kind === "stalled") return outcome.earlierStall !== undefined;
  const alike = earlier.flatMap(({ mismatches }) => mismatches)
    .filter((each) => each.kind === kind);
  return kind === "missing" && words.every((word) => alike.some((m) => m.words.includes(word)));
}

function nameSubject({ programs }: LoggedRun, step: CheckStep, program: number): string {
  if (step.stopsSending !== null) return programs[program]!.label;
  const port = step.closedPort ?? step.usedPort;
  const subject = port === null ? step.source : `port ${port}`;
  return `${programs[program]!.label}'s ${subject}`;
}

function listWords(words: readonly string[]): string {
  return words.map(quoteEntry).join(", ");
}

function describeExpectation(step: CheckStep): string {
  const { has, once, inOrder, sameOrder, lacks, grows, closedPort, stopsSending } = step;
  if (stopsSending !== null) return `no more packets with ${quoteEntry(stopsSending)}`;
  if (step.usedPort !== null) return `a socket on port ${step.usedPort}`;
  if (closedPort !== null) return `nothing listening on port ${closedPort}`;
  if (grows === "once") return "no more output, since another log has grown";
  if (grows === "alike") return "about as much output as the first time";
  if (grows !== null) return grows === true ? "more output" : "no more output";
  return [
    has.length > 0 && listWords(has),
    once.length > 0 && `${listWords(once)} exactly once`,
    inOrder.length > 0 && `${listWords(inOrder)} in this order`,
    sameOrder.length > 0 && `${listWords(sameOrder)} in the same order everywhere`,
    lacks.length > 0 && `not ${listWords(lacks)}`,
  ].filter(Boolean).join("; ");
}

function describeMismatch(run: LoggedRun, step: CheckStep, mismatch: Mismatch): string {
  const { kind, program, words, other: { program: other } = mismatch } = mismatch;
  const order = words.map(quoteEntry).join(" before ");
  const predicates: Readonly<Record<Mismatch["kind"], string>> = {
    missing: `lacks ${listWords(words)}`,
    repeated: `has ${listWords(words)} more than once`,
    forbidden: `has ${listWords(words)}`,
    order: `has ${order}`,
    sameOrder: `has ${order}, unlike ${nameSubject(run, step, other)}`,
    stalled: "didn't grow",
    growing: "kept growing",
    grewToo: `grew after ${nameSubject(run, step, other)} had, but only one of them may`,
    doubled: "gained each line at least twice as often as the first time",
    open: "stayed open",
    unused: "wasn't used",
    resent: `kept sending ${listWords(words)}`,
  };
  return `${nameSubject(run, step, program)} ${predicates[kind]}`;
}

/** Starts after the last check before a mismatched word was typed, or else before this check. */
function listSteps(run: LoggedRun, outcome: CheckOutcome, mismatch: Mismatch): string[] {
  const { programs, script: { outcomes, steps } } = run;
  const typed = run.script.typed.filter(({ step }) => step < outcome.step);
  const origin =
    typed.find(({ text }) => mismatch.kind === "grewToo" || mentions(text, mismatch)) ??
      typed.at(-1);
  const start = outcomes.findLast(({ step }) => step < (origin?.step ?? 0))?.step ?? -1;
  const typedByStep = Map.groupBy(typed, ({ step }) => step);
  return steps.flatMap((step, index) => {
    if (index <= start || index >= outcome.step) return [];
    if (step.kind === "wait") {
      return step.durationMs > 0 ? `(wait ${step.durationMs / 1000} s)` : [];
    }
    if (step.kind === "delay") {
      const [from, to] = [step.from, step.to].map((ids) => ids.map((id) => programs[id]!.label));
      return `(extra delay from ${from!.join(", ")} to ${to!.join(", ")}: ${
        step.delayMs / 1000
      } s)`;
    }
    if (step.kind === "stop") return step.programs.map((id) => `(stop ${programs[id]!.label})`);
    return (typedByStep.get(index) ?? []).map(({ program, text, wasRead }, i) =>
      `at ${programs[program]!.label}: ${text}${i === 0 ? "" : " (at the same moment)"}` +
      (wasRead ? "" : " (not read)")
    );
  });
}

/** Of a long log, keeps the lines with the mismatched words. */
function narrowDown(lines: readonly string[], mismatch: Mismatch): readonly string[] {
  const relevant = lines.filter((line) => mentions(line, mismatch));
  return lines.length > MAX_SHOWN_LINES && relevant.length > 0 ? ["...", ...relevant] : lines;
}

function mentions(text: string, { words }: Mismatch): boolean {
  return words.some((word) => text.includes(word));
}

function section(heading: string, lines: readonly string[], maxLines: number): string[] {
  if (lines.length === 0) return [`${heading}: nothing.`];
  const shown = lines.length > maxLines ? ["...", ...lines.slice(-maxLines)] : lines;
  return [`${heading}:`, ...shown.map((line) => `  ${displayEntry(line)}`)];
}
