/** Labels the messages of a token ring. Until the first fault, only the token is shown. */

import type { Millis } from "../../base/process.ts";
import type { RingMessage, Token } from "../../token_ring/protocol/messages.ts";
import type { SentRingMessage } from "../../token_ring/simulator/ring_simulation.ts";
import { hasHadFault } from "../model/faults.ts";
import type { Transmission } from "../model/run_state.ts";
import type { Scenario } from "../model/scenario.ts";
import type { RuleTransmission } from "./control_steps.ts";

type Label = Pick<RuleTransmission, "description" | "chip" | "arrowLabel" | "sendRule">;

/** A lease is renewed so often that labelling every renewal would hide everything else. */
const LEASE_LABEL_INTERVAL_MS: Millis = 500;

const MESSAGE_DESCRIPTIONS: Readonly<Record<RingMessage["type"], string>> = {
  token: "retransmitted token",
  ack: "acknowledgement of the token",
  hello: "join request",
  want: "token request",
  leave: "leave message",
  renew: "heartbeat",
  support: "reply to a heartbeat",
  prevote: "probe or pre-vote request",
  prevoteReply: "reply to a probe or pre-vote request",
  propose: "vote request",
  promise: "vote",
  refuse: "refusal",
  query: "machine list query",
  report: "machine list report",
  started: "announcement of the ring's start",
};

export class RingTransmissions {
  readonly shown: RuleTransmission[] = [];
  /** The lease messages before the first fault. They explain the promises that follow it. */
  readonly earlyLeaseMessages: Transmission[] = [];
  readonly #scenario: Scenario;
  /** The tokens of which one copy arrives. Further copies would look like further tokens. */
  readonly #arrivingTokens = new Set<Token>();
  /** When a lease message was last labelled, by link. */
  readonly #leaseLabelTimes = new Map<string, Millis>();
  /** The promises so far, by their link and the time of their request. */
  readonly #promises = new Set<string>();

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  countHops(nowMs: Millis): number {
    const tokens = this.shown.filter(({ sendRule }) => sendRule === "pass-token");
    return tokens.filter(({ arrivesAtMs }) => arrivesAtMs !== null && arrivesAtMs <= nowMs).length;
  }

  record(sent: SentRingMessage): void {
    const { from, to, message, sentAtMs, arrivesAtMs } = sent;
    const transmission = { from, to, sentAtMs, arrivesAtMs, ...this.#label(sent) };
    if (transmission.sendRule === "pass-token" || hasHadFault(this.#scenario, sentAtMs)) {
      this.shown.push(transmission);
    } else if ("isLease" in message && message.isLease) {
      this.earlyLeaseMessages.push({ ...transmission, isHiddenUntilFault: true });
    }
    if (message.type === "token" && arrivesAtMs !== null) this.#arrivingTokens.add(message.token);
  }

  /** Only the token has a colour, so that it stands out. */
  #label(sent: SentRingMessage): Label {
    const { from, to, message, sentAtMs } = sent;
    if (message.type === "token" && !this.#arrivingTokens.has(message.token)) {
      const showsFaultHandling = hasHadFault(this.#scenario, sentAtMs);
      const text = showsFaultHandling ? `token, epoch ${message.token.epoch}` : "token";
      return { description: "token", chip: { text, process: from }, sendRule: "pass-token" };
    }
    if (message.type === "renew" && message.isLease) {
      return this.#labelLease(sent, "lease request", "lease?");
    }
    if (message.type === "support" && message.isLease) {
      // A node repeats its last promise when the holder falls silent. That isn't a new promise.
      const promise = `${from} ${to} ${message.sentAt}`;
      if (this.#promises.has(promise)) return { description: "retransmitted promise", chip: null };
      this.#promises.add(promise);
      return this.#labelLease(sent, "promise", "promise");
    }
    if (message.type === "propose") {
      return { ...neutralLabel("vote request", "vote?"), arrowLabel: "vote?", sendRule: "propose" };
    }
    if (message.type === "promise") {
      return { ...neutralLabel("vote", "vote"), arrowLabel: "vote", sendRule: "vote" };
    }
    return { description: MESSAGE_DESCRIPTIONS[message.type], chip: null };
  }

  #labelLease({ from, to, sentAtMs }: SentRingMessage, description: string, text: string): Label {
    const link = `${from} ${to}`;
    const labelledAtMs = this.#leaseLabelTimes.get(link) ?? -Infinity;
    if (sentAtMs - labelledAtMs < LEASE_LABEL_INTERVAL_MS) return { description, chip: null };
    this.#leaseLabelTimes.set(link, sentAtMs);
    return neutralLabel(description, text);
  }
}

function neutralLabel(description: string, text: string): Label {
  return { description, chip: { text, process: null } };
}
