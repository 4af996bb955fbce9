/**
 * The output of a gossip node: rumors as they arrive, membership changes, a response to each
 * command, and a final summary.
 */

import { type Address, formatAddress, readAddress } from "../../base/address.ts";
import { plural } from "../../base/plural.ts";
import { escapeControls, nameList } from "../../cli/quote.ts";
import { SessionOutput } from "../../cli/terminal/session_output.ts";
import type { Terminal } from "../../cli/terminal/terminal.ts";
import { describeUdp } from "../../cli/udp_option.ts";
import { describeRefusals } from "../../cli/warnings.ts";
import { ipNote } from "../../net/named_hosts.ts";
import { formatRumorId, type GossipEvent, type GossipNodeReport } from "../host/gossip_host.ts";
import type { DeliveredRumor, MemberRecord } from "../protocol/messages.ts";
import { describeSummary, summarize } from "./gossip_summary.ts";

/** On a terminal, a rumor's text is truncated to this number of UTF-16 units. */
const MAX_DISPLAY_LENGTH = 4000;

export class GossipOutput extends SessionOutput {
  constructor(terminal: Terminal, self: string) {
    super(terminal, self);
    this.colors.assign([self]);
  }

  /** Prints the node's address, and what to do next. */
  printListening(address: Address, initialPeers: readonly string[]): void {
    const formattedAddress = formatAddress(address);
    this.event({ event: "listening", address: formattedAddress, name: this.self });
    const hint = initialPeers.length === 0
      ? "type 'add NAME' to connect to another node, then 'say TEXT'"
      : `looking for ${nameList(initialPeers)}; type 'say TEXT' to spread a rumor`;
    this.notice(`${this.self} at ${formattedAddress}: ${hint}`);
  }

  printEvent(event: GossipEvent): void {
    if (event.type === "rumor") {
      this.event({ event: "rumor", ...rumorToJson(event.rumor) });
      return this.#printRumor(event.rumor);
    }
    const { type, name, isUp } = event;
    const state = isUp ? "up" : "down";
    this.event({ event: type, name, state });
    this.colors.assign([name]);
    const change = type === "peer" ? state : isUp ? "a neighbor" : "no longer a neighbor";
    this.notice(`${this.paint(escapeControls(name), name)} is ${change}`);
  }

  /** Prints the response to the `list` command. */
  printList(rumors: readonly DeliveredRumor[]): void {
    this.ok("list", rumors.length === 0 ? "there are no rumors" : "", {
      rumors: rumors.map(rumorToJson),
    });
    for (const rumor of rumors) this.#printRumor(rumor);
  }

  /** Prints the response to the `status` command. */
  printStatus(report: GossipNodeReport): void {
    const { peers, up, down, storedCount, hot, messagesSent, datagrams, frames, bytes } = report;
    const { unsent, malformed, unansweredContacts, neighbors, refused, udp } = report;
    this.ok("status", "", {
      name: this.self,
      up,
      down,
      peers: peers.map(({ name, address, state }) => ({ name, address, state })),
      ...(neighbors === null ? {} : { neighbors }),
      sought: unansweredContacts,
      kept: storedCount,
      hot,
      ...summarize(report),
      messages: messagesSent,
      datagrams,
      frames,
      bytes,
      unsent,
      malformed,
      refused,
      udp,
    });
    const upNames = peers.filter(isUp).map(({ name }) => name);
    const downNames = peers.filter((peer) => !isUp(peer)).map(({ name }) => name);
    this.terminal.result(`Up: ${nameList([this.self, ...upNames])}`);
    if (downNames.length > 0) this.terminal.result(`Down: ${nameList(downNames)}`);
    if (neighbors !== null) {
      this.terminal.result(`Neighbors: ${neighbors.length === 0 ? "none" : nameList(neighbors)}`);
    }
    if (unansweredContacts.length > 0) {
      this.terminal.result(`No answer: ${formatContacts(unansweredContacts)}`);
    }
    const refusalsText = describeRefusals(refused);
    if (refusalsText !== null) this.terminal.result(`Messages ${refusalsText}`);
    this.terminal.result(`Rumors stored: ${storedCount} (${hot} still spreading)`);
    for (const line of describeSummary(summarize(report))) this.terminal.result(line);
    const unsentNote = unsent === 0 ? "" : `, ${unsent} couldn't be sent`;
    const malformedNote = malformed === 0 ? "" : `; malformed messages received: ${malformed}`;
    this.terminal.result(
      `Messages sent: ${messagesSent} (${bytes} bytes)${unsentNote}${malformedNote}`,
    );
    this.terminal.result(`UDP: ${describeUdp(udp)}`);
  }

  /** Prints the final summary. People get the measures from `status`. */
  printSummary(report: GossipNodeReport): void {
    const summary = summarize(report);
    this.event({ event: "summary", ...summary, unheard: report.unconfirmedCount });
    this.notice(`${this.self} has left, and knew ${plural(summary.rumors, "rumor")}`);
  }

  #printRumor(rumor: DeliveredRumor): void {
    const { origin, hops, isEarlier } = rumor;
    this.colors.assign([origin]);
    const line = this.formatChatLine(origin, this.#truncate(rumor.text));
    const mark = isEarlier ? this.terminal.dim("Earlier, ") : "";
    this.terminal.result(`${mark}${line} ${this.terminal.dim(`(hops ${hops})`)}`, {
      isVerbatim: true,
    });
  }

  #truncate(text: string): string {
    if (!this.interactive || text.length <= MAX_DISPLAY_LENGTH) return text;
    return `${text.slice(0, MAX_DISPLAY_LENGTH).toWellFormed()}… (${text.length} characters)`;
  }
}

export function isUp({ state }: MemberRecord): boolean {
  return state === "alive" || state === "suspect";
}

/** Formats names with their addresses. */
function formatContacts(contacts: GossipNodeReport["unansweredContacts"]): string {
  const note = (address: string) => ipNote(readAddress(address)?.host ?? "");
  return nameList(contacts.map(({ name, address }) => `${name} (${address}${note(address)})`));
}

function rumorToJson(rumor: DeliveredRumor): Readonly<Record<string, unknown>> {
  const { text, origin, hops, isEarlier } = rumor;
  return {
    id: formatRumorId(rumor),
    text,
    from: origin,
    hops,
    ...(isEarlier ? { earlier: true } : {}),
  };
}
