/**
 * Hints for words that aren't commands: typos, and the names that courses give to the assignments
 * and their concepts. Each hint is a suffix for an error message.
 */

import { findSimilar } from "@optique/core/suggestion";
import { ORDERS } from "../../base/process.ts";
import type { CommandTable } from "../../cli/command.ts";
import { TOPICS } from "./topics.ts";

/** Other names of commands and help topics, in the form that `normalize` returns. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  manager: ["groupmanager", "groupmngr", "registry"],
  peer: ["peercommunicator", "process"],
  compare: ["comparison", "comparisonserver"],
  participant: ["subscriber", "publisher"],
  tokenring: ["ring", "token", "mutex", "mutual", "exclusion", "lease", "election"],
  gossip: ["rumor", "rumour", "epidemic", "antientropy", "swim"],
  lab: ["experiment"],
  test: ["grade", "grading", "maelstrom"],
  judge: ["linearizability"],
  simulate: ["simulation", "simulator"],
  playground: ["gui", "web", "visualize", "tutorial", "lesson", "learn"],
  td: ["threshold"],
  faults: ["delay", "loss", "crash", "partition"],
};

/** Something that isn't a single command. */
interface Concept {
  readonly names: readonly string[];
  readonly advice: string;
  /** The arguments of `mpcomm simulate` for it, if there is a simulation. */
  readonly simulation?: string;
}

const CONCEPTS: readonly Concept[] = [
  {
    names: ["multicast", "broadcast", "mcast"],
    advice: "for ordered multicast, run 'mpcomm lab', or its parts 'mpcomm manager', 'mpcomm " +
      "peer' and 'mpcomm compare'; for persistent multicast, 'mpcomm coordinator' and 'mpcomm " +
      "participant'",
    simulation: "order",
  },
  ...ORDERS.map((order) => ({
    names: [order],
    advice: `${order} is an order: run 'mpcomm lab --order ${order}', or see 'mpcomm help order'`,
    simulation: `order --order ${order}`,
  })),
  {
    names: ["ordered", "ordering", "total", "atomic", "reliable", "clock", "logical", "vector"],
    advice: "'mpcomm lab' compares the orders, and 'mpcomm help order' explains them",
    simulation: "order",
  },
  {
    names: ["persistent", "persistence", "pubsub"],
    advice: "for persistent multicast, run 'mpcomm coordinator' and 'mpcomm participant'",
    simulation: "persistent",
  },
  {
    names: ["server"],
    advice: "the servers are 'mpcomm manager' and 'mpcomm compare' for ordered multicast, and " +
      "'mpcomm coordinator' for persistent multicast",
  },
  {
    names: ["client"],
    advice: "the clients are 'mpcomm peer' for ordered multicast, and 'mpcomm participant' for " +
      "persistent multicast",
  },
  {
    names: ["node"],
    advice: "start a node with 'mpcomm peer', 'mpcomm chat', 'mpcomm tokenring' or 'mpcomm gossip'",
  },
  {
    names: ["register", "deregister", "disconnect", "reconnect", "msend"],
    advice: "run 'mpcomm participant CONFIG', and type the command there",
    simulation: "persistent",
  },
  {
    names: ["lock", "unlock"],
    advice: "run 'mpcomm tokenring NAME', and type the command there",
    simulation: "tokenring",
  },
  { names: ["say"], advice: "run 'mpcomm gossip NAME', and type the command there" },
  { names: ["trace"], advice: "use 'mpcomm peer --trace' or 'mpcomm chat NAME --trace'" },
  { names: ["version"], advice: "use 'mpcomm --version'" },
];

/** For each simulation, the commands and topics that it covers. */
const SIMULATIONS: Readonly<Record<string, readonly string[]>> = {
  order: ["lab", "manager", "peer", "compare", "chat"],
  path: [],
  member: [],
  persistent: ["coordinator", "participant", "td"],
  tokenring: [],
  gossip: [],
};

/** Shorter names, such as `log` and `man`, begin too many unrelated words. */
const MIN_STEM_LENGTH = 4;
const MIN_ABBREVIATION_LENGTH = 3;

/** Returns the hint for `mpcomm TEXT` or `mpcomm help TEXT`, if there is one. */
export function commandHint(
  text: string,
  table: CommandTable,
  typedAfter: "mpcomm" | "help",
): string | undefined {
  const meaning = findMeaning(text, [...Object.keys(table), ...Object.keys(TOPICS)]);
  if (meaning === undefined) return undefined;
  if (typeof meaning !== "string") return `: ${meaning.advice}`;
  const needsHelp = typedAfter === "mpcomm" && Object.hasOwn(TOPICS, meaning);
  return suggest(needsHelp ? `help ${meaning}` : meaning);
}

/** Returns the hint for `mpcomm simulate TEXT`. */
export function simulationHint(text: string): string {
  const protocols = Object.keys(SIMULATIONS);
  const meaning = findMeaning(text, [...protocols, ...Object.values(SIMULATIONS).flat()]);
  const simulation = typeof meaning === "string"
    ? protocols.find((name) => name === meaning || SIMULATIONS[name]!.includes(meaning))
    : meaning?.simulation;
  return simulation === undefined ? `: use ${protocols.join(", ")}` : suggest(simulation);
}

function suggest(words: string): string {
  return ` (did you mean "${words}"?)`;
}

/** Returns the name or the concept that the text, or else one of its words, most likely means. */
function findMeaning(text: string, names: readonly string[]): string | Concept | undefined {
  const meanings = new Map<string, string | Concept>();
  for (const name of names) meanings.set(normalize(name), name);
  for (const name of names) for (const synonym of SYNONYMS[name] ?? []) meanings.set(synonym, name);
  for (const concept of CONCEPTS) for (const name of concept.names) meanings.set(name, concept);
  const known = [...meanings.keys()];
  const words = [text, ...text.split(/[\s._-]+/)].map(normalize).filter((word) => word !== "");
  const [match] = [
    ...words.filter((word) => meanings.has(word)),
    ...words.flatMap((word) => known.filter((name) => sharesStem(word, name))),
    ...words.flatMap((word) => findSimilar(word, names.map(normalize), { maxDistance: 2 })),
    // There are so many other names that most short words are two edits away from one.
    ...words.flatMap((word) => findSimilar(word, known, { maxDistance: 2, maxDistanceRatio: 0.3 })),
  ];
  return match === undefined ? undefined : meanings.get(match);
}

/** Whether the word extends the name, like `gossiping`, or abbreviates it, like `coord`. */
function sharesStem(word: string, name: string): boolean {
  return (name.length >= MIN_STEM_LENGTH && word.startsWith(name)) ||
    (word.length >= MIN_ABBREVIATION_LENGTH && name.startsWith(word));
}

function normalize(text: string): string {
  return text.toLowerCase().replace(/[\s._-]/g, "");
}
