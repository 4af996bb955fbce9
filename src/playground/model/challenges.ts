/** Challenges: a bug is planted, and the visitor has to cause the violation by hand. */

import type { Millis } from "../../base/process.ts";
import { type Exercise, exerciseScenario, type Guidance, type Tutor } from "./guidance.ts";
import type { Snapshot } from "./run_state.ts";
import { type Scenario, SCENES } from "./scenario.ts";

interface Challenge extends Exercise {
  readonly task: string;
  readonly hint: string;
  /** The property to violate. */
  readonly property: string;
  /** What the correct protocol does instead. */
  readonly fix: string;
}

export class ChallengeTutor implements Tutor {
  readonly #challenge: Challenge;
  /** The settings that the visitor must keep, so that the violation is the bug's and the visitor's. */
  readonly #rules: Pick<Scenario, "order" | "bug" | "hasWorkload" | "lossRate">;
  #stage: "open" | "solved" | "fixed" = "open";

  constructor(challenge: Challenge) {
    const { order, bug, hasWorkload, lossRate } = exerciseScenario(challenge);
    this.#challenge = challenge;
    this.#rules = { order, bug, hasWorkload, lossRate };
  }

  guide(scenario: Scenario, timeMs: Millis, { verdicts }: Snapshot): Guidance {
    const { task, hint, property, fix } = this.#challenge;
    const previousStage = this.#stage;
    if (previousStage !== "open" && scenario.bug === null) {
      this.#stage = "fixed";
      const guidance = { text: fix, prompt: "Press Play to see it.", isFinished: true };
      return previousStage === "fixed"
        ? guidance
        : { ...guidance, pauseAtMs: SCENES[scenario.scene].startMs };
    }
    if (
      Object.entries(this.#rules).some(([key, value]) => scenario[key as keyof Scenario] !== value)
    ) {
      return {
        text: "The challenge needs its planted bug, and no automatic workload or random loss.",
        button: { label: "Back to the challenge", change: this.#rules },
      };
    }
    const isSolved = verdicts.some((verdict) =>
      verdict.property === property && verdict.outcome === "violated"
    );
    this.#stage = isSolved ? "solved" : "open";
    if (!isSolved) return { text: task, hint };
    const guidance = {
      text:
        "Solved: the checker has caught the bug. Does the correct protocol survive the same actions?",
      button: { label: "Remove the bug", change: { bug: null } },
    };
    return previousStage === "solved" ? guidance : { ...guidance, pauseAtMs: timeMs };
  }
}

export const CHALLENGES: readonly Challenge[] = [
  {
    id: "break-total",
    title: "Break total order",
    setting: "order?order=lamport&bug=no-tie-break",
    task: "This version delivers messages with equal timestamps in the order of their arrival. " +
      "Make two logs differ.",
    hint: "Two processes with equal clocks must multicast before they hear from each other.",
    property: "total",
    fix: "The correct protocol breaks ties by process number, which is the same everywhere.",
  },
  {
    id: "break-causal",
    title: "Break causal order",
    setting: "order?order=causal&bug=dependencies-ignored",
    task: "This version ignores the vector clocks that it receives. Make a process deliver an " +
      "answer before its question.",
    hint: "Slow down the link between p0 and p2, and multicast at p0. Step forward until p1 has " +
      "delivered that, and answer there.",
    property: "causal",
    fix: "The correct protocol holds the answer back until it has delivered the question.",
  },
  {
    id: "deliver-twice",
    title: "Deliver a message twice",
    setting: "order?order=lamport&bug=no-duplicate-check",
    speed: 2,
    task: "This version doesn't check for duplicates. The network never duplicates anything, but " +
      "you can still make a process deliver a message twice.",
    hint:
      "A sender retransmits if an ack is lost or late. Multicast at p0, and drop the ack from " +
      "p2 to p0.",
    property: "integrity",
    fix: "The correct protocol recognizes the retransmission by its sequence number, and only " +
      "acknowledges it again.",
  },
  {
    id: "split-brain",
    title: "Split the group",
    setting: "order?order=lamport&bug=majority-of-answers",
    speed: 4,
    task: "In this version, any processes that reach each other may form a new view, however few " +
      "they are. Make two groups out of one.",
    hint: "Cut the links of one process, and wait for the failure timeout of one second.",
    property: "views",
    fix: "The correct protocol needs a majority of the old view, so at most one side continues.",
  },
  {
    id: "two-holders",
    title: "Hold the lock twice",
    setting: "tokenring?bug=no-lease&seed=15",
    speed: 2,
    task: "In this token ring, the holder of the lock isn't stopped when its lease expires. Make " +
      "two nodes hold the lock at once.",
    hint:
      "Request the lock, and wait until the node holds it. Then cut its links, and request the " +
      "lock at another node.",
    property: "exclusion",
    fix: "The correct holder stops when its lease expires, and the others wait that long before " +
      "they create a new token.",
  },
];
