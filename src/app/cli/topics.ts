/**
 * The topics of the help: what each is about, and which commands it concerns.
 *
 * @module
 */

import type { Topic } from "../../core/cli/topics/topic.ts";

/** A topic's place in the program. */
export interface TopicEntry {
  /** One line for the list of all topics. */
  readonly brief: string;
  /** The commands whose help refers to the topic. */
  readonly commands: readonly string[];
  /** Loads the topic, so that starting doesn't wait for topics that nobody reads. */
  readonly load: () => Promise<Topic>;
}

/** All topics by their names. No command has one of these names. */
export const TOPICS: Readonly<Record<string, TopicEntry>> = {
  "order": {
    brief: "What each order promises and costs, and what it doesn't promise",
    commands: ["lab", "compare", "chat", "simulate order", "report"],
    load: () => import("./topics/order.ts"),
  },
  "td": {
    brief: "The persistence threshold: what members get after being offline",
    commands: [
      "coordinator",
      "coordinator status",
      "coordinator remove",
      "coordinator backup",
      "coordinator restore",
      "coordinator check",
      "coordinator migrate",
      "participant",
      "log",
      "simulate persistent",
    ],
    load: () => import("./topics/td.ts"),
  },
  "faults": {
    brief: "How to make things go wrong, on real sockets and in simulations",
    commands: [
      "lab",
        "peer",
        "test",
        "chat",
        "gossip",
        "simulate",
        "simulate order",
        "simulate persistent",
      "simulate tokenring", "simulate gossip", "simulate path",
      "simulate member",
    ],
    load: () => import("./topics/faults.ts"),
  },
  "topology": {
    brief: "Regions and the links between them: aws-2020, lan, files",
    commands: ["lab", "peer", "test", "simulate order"],
    load: () => import("./topics/topology.ts"),
  },
  "security": {
    brief: "How to close a group, which ports are open, and what isn't protected",
    commands: [
      "lab", "manager", "peer", "compare", "chat", "coordinator", "participant", "tokenring",
      "gossip", "secret",
    ],
    load: () => import("./topics/security.ts"),
  },
};

/** The names of the topics that the help of a command refers to. */
export function topicsOf(command: string): readonly string[] {
  return Object.keys(TOPICS).filter((name) => TOPICS[name]!.commands.includes(command));
}

/** The topic of that name, if there is one. */
export function findTopic(name: string): TopicEntry | undefined {
  return Object.hasOwn(TOPICS, name) ? TOPICS[name] : undefined;
}
