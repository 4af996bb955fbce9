/** The index of help topics. */

import type { Topic } from "../../cli/topics/topic.ts";

export interface TopicEntry {
  /** One line for the list of all topics. */
  readonly brief: string;
  /** The commands whose help refers to the topic. */
  readonly commands: readonly string[];
  /** Loads the topic. Topics are loaded lazily to keep startup fast. */
  readonly load: () => Promise<Topic>;
}

/** All topics by name. A topic must not have the same name as a command. */
export const TOPICS: Readonly<Record<string, TopicEntry>> = {
  "order": {
    brief: "What each order guarantees and costs, and what it doesn't guarantee",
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
    brief: "How to inject faults, on real sockets and in simulations",
    commands: [
      "lab",
      "peer",
      "test",
      "test sockets",
      "chat",
      "gossip",
      "simulate",
      "simulate order",
      "simulate persistent",
      "simulate tokenring",
      "simulate gossip",
      "simulate path",
      "simulate member",
    ],
    load: () => import("./topics/faults.ts"),
  },
  "topology": {
    brief: "Regions and the links between them: aws-2020, lan, files",
    commands: ["lab", "peer", "test", "test sockets", "simulate order"],
    load: () => import("./topics/topology.ts"),
  },
  "security": {
    brief: "How to secure a group, which ports are open, and what isn't protected",
    commands: [
      "lab",
      "manager",
      "peer",
      "compare",
      "chat",
      "coordinator",
      "participant",
      "tokenring",
      "gossip",
      "secret",
      "secret show",
      "secret set",
    ],
    load: () => import("./topics/security.ts"),
  },
};

/** Returns the names of the topics that a command's help refers to. */
export function relatedTopics(command: string): readonly string[] {
  return Object.keys(TOPICS).filter((name) => TOPICS[name]!.commands.includes(command));
}

export function findTopic(name: string): TopicEntry | undefined {
  return Object.hasOwn(TOPICS, name) ? TOPICS[name] : undefined;
}
