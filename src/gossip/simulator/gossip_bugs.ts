/** Planted bugs for gossip: small variants of the real protocol, each wrong in one way. */

import type { Millis } from "../../base/process.ts";
import type { Contact } from "../protocol/contacts.ts";
import { GossipNode } from "../protocol/gossip_node.ts";
import type { GossipOptions, GossipOutbox } from "../protocol/gossip_options.ts";
import { type GossipMessage, MAX_MEMBERS, type MemberRecord } from "../protocol/messages.ts";
import { toRumorKey } from "../protocol/rumor_store.ts";
import type { GossipFactory } from "./gossip_simulation_options.ts";

export interface GossipBug {
  /** The value of `--bug`. The names are part of the command line and can't change. */
  readonly name: string;
  /** One sentence without a full stop that describes the bug and its effect. */
  readonly explanation: string;
  readonly caughtBy: string;
  /** Creates a node with the bug. */
  readonly makeNode: GossipFactory;
}

/** The comment on each bug states what the real protocol does instead. */
const BUGS: readonly GossipBug[] = [
  {
    // correct: a node stops spreading a rumor after enough unnecessary contacts.
    name: "never-stops",
    explanation:
      "nodes never lose interest in a rumor, so they keep sending it when all nodes know it",
    caughtBy: "silent",
    makeNode: withOptions({ stop: "counter", k: Number.MAX_SAFE_INTEGER, maxHotMs: Infinity }),
  },
  {
    // correct: a rumor that was received before is ignored.
    name: "forgets-seen",
    explanation:
      "nodes don't remember which rumors they have received, so the user sees a rumor again each " +
      "time that it arrives",
    caughtBy: "once",
    makeNode: (...args) => new DeliversDuplicates(...args),
  },
  {
    // correct: pairs of nodes periodically compare all their rumors.
    name: "no-anti-entropy",
    explanation:
      "nodes never compare their rumors, so nodes that a rumor missed, or that were cut off or " +
      "late, never get it",
    caughtBy: "everywhere",
    makeNode: withOptions({ antiEntropyMs: null }),
  },
  {
    // correct: a digest lists the received rumors of each origin, with the gaps.
    name: "highest-only",
    explanation:
      "a node reports only the highest number that it has received from another node, so it " +
      "never gets an earlier rumor that it missed",
    caughtBy: "everywhere",
    makeNode: withModifiedSends(withoutGaps),
  },
  {
    // correct: a text that is too long for a datagram is sent over a connection.
    name: "cuts-long-rumors",
    explanation:
      "a rumor that is too long for a datagram is truncated, so other nodes receive only its " +
      "beginning",
    caughtBy: "intact",
    makeNode: withModifiedSends(withTruncatedRumors),
  },
  {
    // correct: a full store evicts its oldest rumor.
    name: "keeps-everything",
    explanation:
      "the list of rumors has no limit, so a node that runs for long enough fills its memory",
    caughtBy: "kept",
    makeNode: withOptions({ keepRumors: Infinity, keepBytes: Infinity }),
  },
  {
    // correct: a rumor is sent to a few partners per round.
    name: "tells-everybody",
    explanation:
      "a node that receives a rumor sends it to all others, so the cost of a rumor grows with " +
      "the square of the number of nodes",
    caughtBy: "bounded",
    makeNode: withOptions({ fanout: MAX_MEMBERS }),
  },
  {
    // correct: a node is reported only when it changes between up and down.
    name: "greets-again",
    explanation:
      "a node that answers a join request is reported as up, even if that was already known, so " +
      "a program that counts joins and departures gets wrong numbers",
    caughtBy: "peers",
    makeNode: (...args) => new ReportsEveryWelcome(...args),
  },
  {
    // correct: a node that is reported as suspect or dead refutes the report with a higher
    // incarnation.
    name: "no-refutation",
    explanation:
      "a node doesn't refute reports of its death, so a node that was slow or cut off for a " +
      "while stays dead for the others",
    caughtBy: "members",
    makeNode: (...args) => new NeverRefutes(...args),
  },
  {
    // correct: dead nodes are retried periodically, because the network may have healed.
    name: "no-rejoin",
    explanation:
      "nodes never try to reach dead nodes again, so the two sides of a partition stay apart " +
      "after it has healed",
    caughtBy: "members",
    makeNode: (...args) => withFilteredJoins(({ state }) => state !== "dead", ...args),
  },
  {
    // correct: dead nodes are retried for a day.
    name: "gives-up-soon",
    explanation:
      "nodes try to reach a dead node only once, so the two sides of a partition stay apart if it " +
      "lasts for longer",
    caughtBy: "members",
    makeNode: (...args) => {
      const triedMembers = new Set<string>();
      const shouldRetry = ({ state, name, incarnation }: MemberRecord) => {
        const key = `${name}\n${incarnation}`;
        return state !== "dead" || (!triedMembers.has(key) && triedMembers.add(key) !== undefined);
      };
      return withFilteredJoins(shouldRetry, ...args);
    },
  },
  {
    // correct: a contact that the user named is retried even after it has left gracefully.
    name: "goodbye-for-ever",
    explanation:
      "nodes never retry a node that left gracefully, so the node through which all others " +
      "joined stays alone after a restart",
    caughtBy: "members",
    makeNode: (...args) => withFilteredJoins(({ state }) => state !== "left", ...args),
  },
  {
    // correct: a node that doesn't reply to a probe is suspected, and may refute the suspicion.
    name: "dead-at-once",
    explanation:
      "a node that doesn't answer a probe is declared dead immediately, without indirect probes, " +
      "so on a network with occasional loss, nodes flap between up and down forever",
    caughtBy: "members",
    makeNode: (options, ...rest) => {
      const probeTimeoutMs = options.probeIntervalMs; // Wait until the next probe is due.
      const withoutSuspicion = { ...options, probeTimeoutMs, indirectProbes: 0, suspicionMs: 0 };
      return new GossipNode(withoutSuspicion, ...rest);
    },
  },
  {
    // correct: a suspect that doesn't refute the suspicion in time is declared dead.
    name: "waits-for-ever",
    explanation:
      "a silent node is suspected forever, but never declared dead, so nodes that crashed " +
      "permanently are still counted and sent rumors",
    caughtBy: "members",
    makeNode: (options, ...rest) =>
      new IgnoresRefusals({ ...options, suspicionMs: Infinity }, ...rest),
  },
  {
    // correct: a node whose connection is refused asks all others whether they can connect.
    name: "refusal-is-proof",
    explanation:
      "a silent node whose port refuses a connection is declared dead immediately, so a firewall " +
      "between two nodes gets one reported down although all others can reach it",
    caughtBy: "reachable",
    makeNode: (...args) => new TrustsRefusals(...args),
  },
  {
    // correct: another node's report of a death counts only as a suspicion.
    name: "believes-reports",
    explanation:
      "a node accepts another's report of a death without probing, so a node that was cut off " +
      "gets healthy nodes reported down",
    caughtBy: "reachable",
    makeNode: (...args) => new TrustsReports(...args),
  },
  {
    // correct: after a misleading refusal, a port must accept a connection before its refusals
    // count again. With the bug, any message from the node makes them count again.
    name: "forgets-firewall",
    explanation:
      "nodes forget that a live node's port refuses connections, so a slow node behind a " +
      "firewall is reported down repeatedly",
    caughtBy: "reachable",
    makeNode: (...args) => new ForgetsFirewall(...args),
  },
  {
    // correct: halfway through a suspicion, a node asks other nodes to relay the suspect's reply.
    name: "suspects-alone",
    explanation:
      "a node doesn't ask others about a node that it suspects, so if only one node reaches " +
      "both, the suspect's refutation may arrive too late",
    caughtBy: "reachable",
    makeNode: withDroppedSends((message) => message.type === "ping-request" && message.probe === 0),
  },
  {
    // correct: a contact is retried at its current address in the machines file.
    name: "keeps-seed-address",
    explanation:
      "nodes ignore a new address of the node that they joined through, so it stays alone after " +
      "it has moved",
    caughtBy: "members",
    makeNode: (...args) => new KeepsSeedAddress(...args),
  },
  {
    // correct: a departed contact is also retried at the address where it was last seen.
    name: "forgets-seed-move",
    explanation:
      "nodes retry the node that they joined through only at the address in their file, so if it " +
      "has moved, it stays alone after a graceful leave and a restart",
    caughtBy: "members",
    makeNode: (...args) => new ForgetsSeedMove(...args),
  },
  {
    // correct: a node that is missing rumors replies with its own digest.
    name: "never-asks-back",
    explanation:
      "a node never replies with its own digest, so an exchange repairs only one side, and only " +
      "as much as fits into one message",
    caughtBy: "exchanges",
    makeNode: withDroppedSends((message) => message.type === "digest" && !message.isOpening),
  },
  {
    // correct: exchanges happen at the configured interval.
    name: "rare-exchanges",
    explanation:
      "nodes compare their rumors at three times the configured interval, so a missed rumor " +
      "arrives late",
    caughtBy: "schedule",
    makeNode: (options, ...rest) => {
      const antiEntropyMs = options.antiEntropyMs === null ? null : 3 * options.antiEntropyMs;
      return new GossipNode({ ...options, antiEntropyMs }, ...rest);
    },
  },
  {
    // correct: with `--neighbors`, a node chooses its partners among its neighbors.
    name: "takes-shortcuts",
    explanation:
      "with --neighbors, nodes still choose their partners among all members, so a rumor skips " +
      "the nodes in between",
    caughtBy: "neighbors",
    makeNode: (options, outbox, ...rest) => {
      const peerChanged: GossipOutbox["peerChanged"] = (...change) => {
        outbox.peerChanged(...change);
        if (options.usesNeighbors) outbox.neighborChanged(...change);
      };
      return new GossipNode(
        { ...options, usesNeighbors: false },
        { ...outbox, peerChanged },
        ...rest,
      );
    },
  },
  {
    // correct: a rumor carries its age from node to node.
    name: "resets-ages",
    explanation:
      "nodes pass on every rumor as if it had just been created, so a restarted node shows old " +
      "rumors as new",
    caughtBy: "earlier",
    makeNode: withModifiedSends((message) =>
      "agesMs" in message ? { ...message, agesMs: message.rumors.map(() => 0) } : message
    ),
  },
  {
    // correct: a message names its receiver, and any other node ignores it.
    name: "names-no-receiver",
    explanation:
      "messages don't name their receiver, so an unrelated network that gets a dead node's " +
      "address merges with this one",
    caughtBy: "apart",
    makeNode: withModifiedSends(({ to: _to, isLink: _isLink, ...message }) => message),
  },
  {
    // correct: a message names the receiver's process, and an outsider's other messages are ignored.
    name: "trusts-names",
    explanation:
      "messages name their receiver but not its process, so an unrelated network that gets a dead " +
      "node's address and name merges with this one",
    caughtBy: "apart",
    makeNode: withModifiedSends(({ toIncarnation: _toIncarnation, ...message }) => message),
  },
  {
    // correct: a node is ready when it has fetched the rumors of a node that is ready.
    name: "ready-at-once",
    explanation:
      "a node reports that it is ready as soon as it has started, before it has the earlier rumors",
    caughtBy: "restarts",
    makeNode: (options, outbox, ...rest) => {
      outbox.ready();
      return new GossipNode(options, { ...outbox, ready() {} }, ...rest);
    },
  },
  {
    // correct: a leaving node waits until a node that stays has all its rumors.
    name: "no-handover",
    explanation:
      "a node exits without handing its rumors over, so a quick rolling restart loses them",
    caughtBy: "restarts",
    makeNode: (...args) => new ExitsAtOnce(...args),
  },
];

export const GOSSIP_BUGS: ReadonlyMap<string, GossipBug> = new Map(
  BUGS.map((bug) => [bug.name, bug]),
);

/** Returns a factory for the real protocol with some options replaced. */
function withOptions(replaced: Partial<GossipOptions>): GossipFactory {
  return (options, ...rest) => new GossipNode({ ...options, ...replaced }, ...rest);
}

/** Returns a factory for the real protocol with modified outgoing messages. */
function withModifiedSends(transform: (message: GossipMessage) => GossipMessage): GossipFactory {
  return (options, outbox, ...rest) => {
    const send: GossipOutbox["send"] = (address, message) =>
      outbox.send(address, transform(message));
    return new GossipNode(options, { ...outbox, send }, ...rest);
  };
}

/** Returns a factory for the real protocol that drops some outgoing messages. */
function withDroppedSends(isDropped: IsDropped): GossipFactory {
  return (options, outbox, ...rest) =>
    new GossipNode(options, dropSends(outbox, isDropped), ...rest);
}

type IsDropped = (message: GossipMessage, address: string) => boolean;

function dropSends(outbox: GossipOutbox, isDropped: IsDropped): GossipOutbox {
  const send: GossipOutbox["send"] = (address, message) => {
    if (!isDropped(message, address)) outbox.send(address, message);
  };
  return { ...outbox, send };
}

/**
 * Creates a real node that sends a join request to a known member only if `shouldRetry` allows it.
 */
function withFilteredJoins(
  shouldRetry: (member: MemberRecord) => boolean,
  ...args: Parameters<GossipFactory>
): GossipNode {
  const isDropped: IsDropped = ({ type }, address) => {
    const member = node.members.find((member) => member.address === address);
    return type === "join" && member !== undefined && !shouldRetry(member);
  };
  const node = withDroppedSends(isDropped)(...args);
  return node;
}

function withoutGaps(message: GossipMessage): GossipMessage {
  if (message.type !== "digest") return message;
  const entries = message.entries.map((entry) => ({
    ...entry,
    ranges: [[1, entry.ranges.at(-1)?.[1] ?? 1] as const],
  }));
  return { ...message, entries };
}

function withTruncatedRumors(message: GossipMessage): GossipMessage {
  if (message.type !== "push" && message.type !== "supply") return message;
  const rumors = message.rumors.map((rumor) => ({
    ...rumor,
    text: [...rumor.text].slice(0, 1000).join(""),
  }));
  return { ...message, rumors };
}

/** A node that can produce outputs besides the real ones. */
class NodeWithOutbox extends GossipNode {
  protected readonly outbox: GossipOutbox;

  constructor(...args: Parameters<GossipFactory>) {
    super(...args);
    this.outbox = args[1];
  }
}

class DeliversDuplicates extends NodeWithOutbox {
  override receive(message: GossipMessage, now: Millis): void {
    if (message.type !== "push" && message.type !== "supply") return super.receive(message, now);
    const stored = new Map(this.rumors.map((rumor) => [toRumorKey(rumor), rumor]));
    super.receive(message, now);
    for (const rumor of message.rumors) {
      const original = stored.get(toRumorKey(rumor));
      if (original !== undefined) this.outbox.deliver({ ...original, hops: rumor.hops });
    }
  }
}

class ReportsEveryWelcome extends NodeWithOutbox {
  override receive(message: GossipMessage, now: Millis): void {
    super.receive(message, now);
    const { name, address } = message.from;
    if (message.type === "welcome") this.outbox.peerChanged(name, true, address);
  }
}

class ExitsAtOnce extends NodeWithOutbox {
  override leave(): void {
    this.outbox.left();
  }
}

class NeverRefutes extends GossipNode {
  override receive(message: GossipMessage, now: Millis): void {
    const self = this.members[0]!;
    const withoutSelf = (records: readonly MemberRecord[]) =>
      records.filter(({ name }) => name !== self.name);
    const updates = withoutSelf(message.updates);
    const filteredMessage = message.type === "welcome"
      ? { ...message, updates, members: withoutSelf(message.members) }
      : { ...message, updates };
    super.receive(filteredMessage, now);
  }
}

class IgnoresRefusals extends GossipNode {
  override refused(): void {
    // Deliberately ignored.
  }
}

/**
 * Returns a message in which a member declares itself dead. A node accepts such a message without
 * verification.
 */
function createDeathNotice(member: MemberRecord): GossipMessage {
  const from = { ...member, state: "dead" } as const;
  return { type: "ack", target: member.name, probe: 0, from, updates: [] };
}

class TrustsRefusals extends GossipNode {
  override refused(address: string, now: Millis): void {
    const member = this.members.slice(1).find((member) => member.address === address);
    if (member !== undefined) super.receive(createDeathNotice(member), now);
  }
}

class TrustsReports extends GossipNode {
  override receive(message: GossipMessage, now: Millis): void {
    for (const record of message.updates) {
      const isSelf = record.name === this.members[0]!.name;
      if (record.state === "dead" && !isSelf) super.receive(createDeathNotice(record), now);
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
  readonly #configuredAddresses = new Set<string>();

  constructor(...[options, outbox, ...rest]: Parameters<GossipFactory>) {
    const isDropped: IsDropped = ({ type }, address) =>
      type === "join" && !this.#configuredAddresses.has(address) &&
      this.members.some((member) => member.address === address && member.state === "left");
    super(options, dropSends(outbox, isDropped), ...rest);
  }

  override join(contact: Contact, now: Millis): void {
    this.#configuredAddresses.add(contact.address);
    super.join(contact, now);
  }
}
