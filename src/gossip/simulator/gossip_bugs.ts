/**
 * Bugs to watch in a gossip network: variations of the real protocol, each wrong in one point.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import type { Contact } from "../protocol/contacts.ts";
import { GossipNode } from "../protocol/gossip_node.ts";
import { type GossipMessage, MAX_MEMBERS, type MemberRecord } from "../protocol/messages.ts";
import { GOSSIP_RULES, type GossipOutbox, type GossipRules } from "../protocol/gossip_options.ts";
import type { GossipMaker } from "./gossip_simulation_options.ts";

/** A small, wrong variation of the real protocol. */
export interface GossipBug {
  /** Its name on the command line. */
  readonly name: string;
  /** One sentence without a full stop: what the bug is, and what goes wrong. */
  readonly explanation: string;
  /** The property that it violates. */
  readonly caughtBy: string;
  /** Makes nodes that have the bug. */
  readonly makeNode: GossipMaker;
}

/** The bugs, each with what the real protocol does at that point and what happens here instead. */
const BUGS: readonly GossipBug[] = [
  {
    // right:  a node that has told a rumor often enough in vain stops telling it
    // here:   a node that has a rumor tells it forever
    name: "never-stops",
    explanation:
      "nodes never lose interest in a rumor, so they keep telling it when everybody knows it",
    caughtBy: "silent",
    makeNode: withRules({ losesInterest: false }),
  },
  {
    // right:  a rumor heard before is ignored
    // here:   every incoming rumor is told to the user
    name: "forgets-seen",
    explanation:
      "nodes don't remember what they have heard, so the user sees a rumor again each time that " +
      "it arrives",
    caughtBy: "once",
    makeNode: withRules({ remembersSeen: false }),
  },
  {
    // right:  now and then two nodes compare all they have
    // here:   rumors are told, and that is all
    name: "no-anti-entropy",
    explanation:
      "nodes never compare what they have heard, so nodes that a rumor missed, or that were cut " +
      "off or late, never get it",
    caughtBy: "everywhere",
    makeNode: withRules({ hasAntiEntropy: false }),
  },
  {
    // right:  a digest says which rumors of each process were heard, with the gaps
    // here:   a digest says the highest number, as if rumors came in order
    name: "highest-only",
    explanation:
      "a node says only the highest number that it has heard from another node, so it never gets " +
      "a rumor that it missed before that one",
    caughtBy: "everywhere",
    makeNode: sending(withoutGaps),
  },
  {
    // right:  text too long for a datagram goes over a connection
    // here:   text too long for a datagram is cut
    name: "cuts-long-rumors",
    explanation:
      "a rumor that is too long for a datagram is truncated, so other nodes hear only the " +
      "beginning of it",
    caughtBy: "intact",
    makeNode: sending(withShortRumors),
  },
  {
    // right:  a full list drops the oldest rumor
    // here:   a list is never full
    name: "keeps-everything",
    explanation:
      "the list of rumors has no limit, so a node that runs for long enough fills its memory",
    caughtBy: "kept",
    makeNode: (options, ...world) =>
      new GossipNode({ ...options, keepRumors: Infinity, keepBytes: Infinity }, ...world),
  },
  {
    // right:  a rumor is told to a few partners per round
    // here:   it is told to everybody
    name: "tells-everybody",
    explanation:
      "a node that hears a rumor tells it to all others, so the cost of a rumor grows with the " +
      "square of the number of nodes",
    caughtBy: "bounded",
    makeNode: (options, ...world) => new GossipNode({ ...options, fanout: MAX_MEMBERS }, ...world),
  },
  {
    // right:  a node is reported when it comes up or goes down
    // here:   a node is reported whenever it sends a welcome
    name: "greets-again",
    explanation:
      "a node that answers a newcomer is reported as up, even if that was already known, so a " +
      "program that counts who comes and goes gets it wrong",
    caughtBy: "peers",
    makeNode: (...node) => new Greeter(...node),
  },
  {
    // right:  a node reported as suspect or dead says that it is alive, with a higher incarnation
    // here:   it ignores what is said about it
    name: "no-refutation",
    explanation:
      "a node doesn't object when others report it as dead, so a node that was slow or cut off " +
      "for a while stays dead for them",
    caughtBy: "members",
    makeNode: (...node) => new SelflessNode(...node),
  },
  {
    // right:  dead nodes are retried now and then: the network may have healed
    // here:   the dead are dead
    name: "no-rejoin",
    explanation:
      "nodes never try to reach dead nodes again, so the two sides of a partition stay apart " +
      "after it has healed",
    caughtBy: "members",
    makeNode: (...node) => seeking(({ state }) => state !== "dead", ...node),
  },
  {
    // right:  dead nodes are retried for ever
    // here:   each is retried once
    name: "gives-up-soon",
    explanation:
      "nodes try to reach a dead node only once, so the two sides of a partition stay apart if it " +
      "lasts for longer",
    caughtBy: "members",
    makeNode: (...node) => {
      const tried = new Set<string>();
      const isNew = ({ state, name, incarnation }: MemberRecord) => {
        const key = `${name}\n${incarnation}`;
        return state !== "dead" || (!tried.has(key) && tried.add(key) !== undefined);
      };
      return seeking(isNew, ...node);
    },
  },
  {
    // right:  a node named by the user is asked again when it has gone, even if it said goodbye
    // here:   a goodbye is for ever
    name: "goodbye-for-ever",
    explanation:
      "nodes never ask for one that said goodbye, so the node through which all others joined " +
      "stays alone when it is started again",
    caughtBy: "members",
    makeNode: (...node) => seeking(({ state }) => state !== "left", ...node),
  },
  {
    // right:  a node that doesn't answer a probe is suspected, and may object
    // here:   a node that doesn't answer a probe is dead
    name: "dead-at-once",
    explanation:
      "a node that doesn't answer a probe is dead at once, without other nodes trying to reach " +
      "it, so on a network with occasional loss, nodes come and go forever",
    caughtBy: "members",
    makeNode: (options, ...world) => {
      const probeTimeoutMs = options.probeIntervalMs; // Until the next one is probed.
      const atOnce = { ...options, probeTimeoutMs, indirectProbes: 0, suspicionMs: 0 };
      return new GossipNode(atOnce, ...world);
    },
  },
  {
    // right:  a suspect that doesn't object in time is dead
    // here:   a suspect stays a suspect
    name: "waits-for-ever",
    explanation:
      "a silent node is suspected forever, but never dead, so nodes that crashed for good are " +
      "still counted and sent rumors",
    caughtBy: "members",
    makeNode: (options, ...world) => new Waiter({ ...options, suspicionMs: Infinity }, ...world),
  },
  {
    // right:  a refused node asks all others whether they get through
    // here:   it believes the refusal
    name: "refusal-is-proof",
    explanation:
      "a silent node whose port refuses a connection is dead at once, so a firewall between two " +
      "nodes gets one reported down that all others reach",
    caughtBy: "reachable",
    makeNode: (...node) => new TrustsRefusals(...node),
  },
  {
    // right:  another node's report of a death is only a suspicion
    // here:   it is accepted
    name: "believes-reports",
    explanation:
      "a node accepts another's report of a death without trying itself, so a node that was cut " +
      "off gets healthy ones reported down",
    caughtBy: "reachable",
    makeNode: (...node) => new TrustsReports(...node),
  },
  {
    // right:  after a refusal that proved wrong, a port must accept before its refusals count again
    // here:   any message from the node is enough
    name: "forgets-firewall",
    explanation:
      "nodes forget that a live node's port refuses connections, so a slow node behind a firewall " +
      "is reported down again and again",
    caughtBy: "reachable",
    makeNode: (...node) => new ForgetsFirewall(...node),
  },
  {
    // right:  halfway through a suspicion, a node asks the others to fetch the suspect's answer
    // here:   it waits for the news
    name: "suspects-alone",
    explanation:
      "a node doesn't ask others about its suspect, so where only one node reaches both, the " +
      "suspect's objection may come too late",
    caughtBy: "reachable",
    makeNode: neverSending((message) => message.type === "ping-request" && message.probe === 0),
  },
  {
    // right:  a contact is sought at the address that the machines file has now
    // here:   the file is read once
    name: "keeps-seed-address",
    explanation:
      "nodes ignore a new address of the node that they joined through, so it stays alone after " +
      "it has moved",
    caughtBy: "members",
    makeNode: (...node) => new KeepsSeedAddress(...node),
  },
  {
    // right:  a contact that has gone is also sought where it was last seen
    // here:   only at the address in the machines file
    name: "forgets-seed-move",
    explanation:
      "nodes seek the node that they joined through only at the address in their file, so if it " +
      "has moved, it stays alone after a goodbye and a restart",
    caughtBy: "members",
    makeNode: (...node) => new ForgetsSeedMove(...node),
  },
  {
    // right:  a node that lacks something sends a digest back
    // here:   it waits for an exchange of its own
    name: "never-asks-back",
    explanation:
      "a node never replies with its own digest, so an exchange repairs only one side, and only " +
      "as much as fits into one message",
    caughtBy: "exchanges",
    makeNode: neverSending((message) => message.type === "digest" && !message.isQuestion),
  },
  {
    // right:  exchanges come at the interval that was set
    // here:   three times as rarely
    name: "rare-exchanges",
    explanation:
      "nodes compare what they have heard three times as rarely as they should, so a missed rumor " +
      "arrives late",
    caughtBy: "schedule",
    makeNode: (options, ...world) => {
      const antiEntropyMs = options.antiEntropyMs === null ? null : 3 * options.antiEntropyMs;
      return new GossipNode({ ...options, antiEntropyMs }, ...world);
    },
  },
];

/** The bugs in a gossip network, by name. */
export const GOSSIP_BUGS: ReadonlyMap<string, GossipBug> = new Map(
  BUGS.map((bug) => [bug.name, bug]),
);

/** The real protocol, other rules. */
function withRules(rules: Partial<GossipRules>): GossipMaker {
  return (...node) => new GossipNode(...node, { ...GOSSIP_RULES, ...rules });
}

/** The real protocol, with changed outgoing messages. */
function sending(change: (message: GossipMessage) => GossipMessage): GossipMaker {
  return (options, outbox, ...world) => {
    const send: GossipOutbox["send"] = (address, message) => outbox.send(address, change(message));
    return new GossipNode(options, { ...outbox, send }, ...world);
  };
}

/** The real protocol, without some of its outgoing messages. */
function neverSending(isDropped: (message: GossipMessage) => boolean): GossipMaker {
  return (options, outbox, ...world) => {
    const send: GossipOutbox["send"] = (address, message) => {
      if (!isDropped(message)) outbox.send(address, message);
    };
    return new GossipNode(options, { ...outbox, send }, ...world);
  };
}

/** The real protocol, but only some of the known nodes are asked for the others. */
function seeking(
  isSought: (member: MemberRecord) => boolean,
  ...[options, outbox, ...world]: Parameters<GossipMaker>
): GossipNode {
  const send: GossipOutbox["send"] = (address, message) => {
    const member = node.members.find((member) => member.address === address);
    const isAsking = message.type === "join" && member !== undefined;
    if (!isAsking || isSought(member)) outbox.send(address, message);
  };
  const node = new GossipNode(options, { ...outbox, send }, ...world);
  return node;
}

function withoutGaps(message: GossipMessage): GossipMessage {
  if (message.type !== "digest") return message;
  const entries = message.entries.map((entry) => ({
    ...entry,
    pieces: [[1, entry.pieces.at(-1)?.[1] ?? 1] as const],
  }));
  return { ...message, entries };
}

function withShortRumors(message: GossipMessage): GossipMessage {
  if (message.type !== "push" && message.type !== "supply") return message;
  const rumors = message.rumors.map((rumor) => ({
    ...rumor,
    text: [...rumor.text].slice(0, 1000).join(""),
  }));
  return { ...message, rumors };
}

class Greeter extends GossipNode {
  readonly #outbox: GossipOutbox;

  constructor(...node: Parameters<GossipMaker>) {
    super(...node);
    this.#outbox = node[1];
  }

  override receive(message: GossipMessage, now: Millis): void {
    super.receive(message, now);
    const { name, address } = message.from;
    if (message.type === "welcome") this.#outbox.peer(name, true, address);
  }
}

class SelflessNode extends GossipNode {
  readonly #name: string;

  constructor(...node: Parameters<GossipMaker>) {
    super(...node);
    this.#name = node[0].name;
  }

  override receive(message: GossipMessage, now: Millis): void {
    const others = (records: readonly MemberRecord[]) =>
      records.filter(({ name }) => name !== this.#name);
    const news = others(message.news);
    const heard = message.type === "welcome"
      ? { ...message, news, members: others(message.members) }
      : { ...message, news };
    super.receive(heard, now);
  }
}

/** Expects every node back, whatever its machine says. */
class Waiter extends GossipNode {
  override refused(): void {
    // It may soon be back.
  }
}

/** A message in which a member itself says that it is dead, which a node accepts without a check. */
function deathOf(member: MemberRecord): GossipMessage {
  const from = { ...member, state: "dead" } as const;
  return { type: "ack", target: member.name, probe: 0, from, news: [] };
}

class TrustsRefusals extends GossipNode {
  override refused(address: string, now: Millis): void {
    const member = this.members.slice(1).find((member) => member.address === address);
    if (member !== undefined) super.receive(deathOf(member), now);
  }
}

class TrustsReports extends GossipNode {
  override receive(message: GossipMessage, now: Millis): void {
    for (const record of message.news) {
      const isOwn = record.name === this.members[0]!.name;
      if (record.state === "dead" && !isOwn) super.receive(deathOf(record), now);
    }
    super.receive(message, now);
  }
}

class ForgetsFirewall extends GossipNode {
  override receive(message: GossipMessage, now: Millis): void {
    super.receive(message, now);
    this.accepted(message.from.address, now);
  }
}

class KeepsSeedAddress extends GossipNode {
  #hasJoined = false;

  override join(contact: Contact, now: Millis): void {
    if (!this.#hasJoined) super.join(contact, now);
    this.#hasJoined = true;
  }
}

class ForgetsSeedMove extends GossipNode {
  readonly #given: Set<string>;

  constructor(...[options, outbox, ...world]: Parameters<GossipMaker>) {
    const given = new Set<string>();
    const send: GossipOutbox["send"] = (address, message) => {
      const isSought = message.type === "join" &&
        this.members.some((member) => member.address === address && member.state === "left");
      if (!isSought || given.has(address)) outbox.send(address, message);
    };
    super(options, { ...outbox, send }, ...world);
    this.#given = given;
  }

  override join(contact: Contact, now: Millis): void {
    this.#given.add(contact.address);
    super.join(contact, now);
  }
}
