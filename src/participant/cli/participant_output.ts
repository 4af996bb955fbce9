/** The participant's output: messages, a response to each command, and other events. */

import { type Address, formatAddress } from "../../base/address.ts";
import { printable } from "../../cli/quote.ts";
import { SessionOutput } from "../../cli/terminal/session_output.ts";
import { printableAscii } from "../../os/line_buffer.ts";
import { displayState, memberToJson } from "../../persistent/host/coordinator_client.ts";
import { describeRange } from "../../persistent/protocol/messages.ts";
import { describeLoss, type LossMarker } from "../host/log_markers.ts";
import { describeQueued } from "../host/participant_events.ts";
import type {
  Gap,
  Message,
  ParticipantEvent,
  ParticipantHost,
  ParticipantStatus,
} from "../host/participant_host.ts";
import { decodeUtf8 } from "../host/participant_log_line.ts";

/** The bytes that `printable` leaves unchanged. */
const PLAIN = printableAscii();

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Returns the JSON event for a message, with its exact bytes if they aren't valid UTF-8. */
export function messageEvent({ seq, sender, payload, at }: Message): Record<string, unknown> {
  const text = decoder.decode(payload);
  const event = { event: "message", seq, sender, text, at };
  const isExact = !text.includes("\ufffd") || decodeUtf8(payload) !== null;
  return isExact ? event : { ...event, base64: payload.toBase64() };
}

/** Returns the JSON event for messages that the store has lost. */
export function lossEvent(loss: LossMarker): Record<string, unknown> {
  return loss.type === "restored"
    ? { event: "restored", after: loss.after, upTo: loss.upTo }
    : { event: "deleted", first: loss.first, last: loss.last };
}

export class ParticipantOutput extends SessionOutput {
  /** Whether an outage has been reported, but not yet its end. */
  #isOutageReported = false;
  #log = "";
  /** The latest sender, and its cached label. */
  #sender = "";
  #label = "";

  /** Prints the initial state. */
  ready(
    { state, lastSeq: logged, queued, logLockError: lockError }: Pick<
      ParticipantHost,
      "state" | "lastSeq" | "queued" | "logLockError"
    >,
    log: string,
  ): void {
    this.event({ event: "ready", id: this.self, state, logged, queued });
    this.#log = log;
    if (lockError !== null) return this.terminal.error(`--log: ${lockError}`);
    const summary = state === "offline"
      ? `${this.self} has ${describeLogged(logged)} in ${log}; join continues there`
      : "this log belongs to no member; type join to begin";
    this.terminal.notice(printable(summary));
    this.remindOfQueue(queued);
  }

  /** Prints how many messages are queued until the next `join`, if any. */
  remindOfQueue(queued: number): void {
    if (queued > 0) this.notice(`${describeQueued(queued)} will go out after join`);
  }

  report(event: ParticipantEvent): void {
    switch (event.type) {
      case "message":
        if (this.interactive) this.#message(event.message);
        else this.#print(event.message);
        return;
      case "sent": {
        const { seq, payload, waiting } = event;
        this.event({ event: "sent", seq, text: decoder.decode(payload), waiting });
        this.terminal.print(`message ${seq} is stored, from the queue`);
        return;
      }
      case "listening":
        this.event({ event: "listening", address: formatAddress(event.address) });
        return;
      case "outbound":
        this.event({ event: "outbound" });
        return;
      case "connected":
        this.event({ event: "connected" });
        if (this.#isOutageReported) this.terminal.notice("Connected to the coordinator again");
        this.#isOutageReported = false;
        return;
      case "unconnected":
        this.event({ event: "unconnected", reason: event.reason });
        this.#isOutageReported = true;
        this.terminal.notice(
          printable(`Connection lost (${event.reason}); waiting for a new one`),
        );
        return;
      case "unanswered":
        this.event({ event: "unanswered", reason: event.reason });
        this.#isOutageReported = true;
        this.terminal.notice(printable(`${event.reason}; trying again`));
        return;
      case "changed":
        this.#changed(event);
        return;
      case "gap":
        if (event.gap.type === "restored" || event.gap.type === "deleted") {
          this.event(lossEvent(event.gap));
        }
        return this.warn(printable(this.#describe(event.gap)));
      case "warning":
        this.warn(event.reason);
    }
  }

  /** Prints a warning as text and as a JSON event. */
  warn(reason: string): void {
    this.event({ event: "warning", reason });
    this.terminal.warn(reason);
  }

  #describe(gap: Gap): string {
    switch (gap.type) {
      case "missed": {
        const { first, last, isNewMember } = gap;
        const why = isNewMember
          ? `${this.self} is a new member, and gets only what comes after them`
          : "older than td, or removed from the log";
        return `${this.#log} lacks ${describeRange(first, last)}: ${why}`;
      }
      case "new log":
        return `${this.#log} is new: what ${this.self} got before, up to message ${gap.last}, is in ` +
          "its earlier log";
      case "other store":
        return `the coordinator has a different store: messages that ${this.self} missed in the ` +
          "earlier one won't come";
      case "restored":
      case "deleted":
        return describeLoss(gap);
    }
  }

  /** Prints the response to `status`. */
  status(status: ParticipantStatus): void {
    const { state, address, outbound, connected, logged, queued, coordinator } = status;
    const where = address === null ? null : formatAddress(address);
    this.ok("status", describeStatus(this.self, status), {
      id: this.self,
      state,
      address: where,
      outbound,
      connected,
      logged,
      queued,
      coordinator: coordinator === null ? null : {
        ...coordinator,
        members: coordinator.members.map(memberToJson),
      },
      ...(status.cause === undefined ? {} : { cause: status.cause }),
    });
  }

  /** Buffers a message's line, to be written with the others at the end of this turn. */
  #print(message: Message): void {
    const { seq, sender, payload } = message;
    const lines = this.lines;
    if (lines.isEmpty) queueMicrotask(() => this.flush());
    if (this.terminal.json) {
      lines.text(JSON.stringify(messageEvent(message)));
    } else {
      lines.number(seq);
      if (sender !== this.#sender) this.#label = ` ${printable(this.#sender = sender)}: `;
      lines.text(this.#label);
      if (!lines.plain(payload, PLAIN)) lines.text(printable(decoder.decode(payload)));
    }
    lines.text("\n");
  }

  #message({ seq, sender, payload }: Message): void {
    const prefix = `${seq} `;
    const text = decoder.decode(payload);
    this.terminal.result(prefix + this.formatChatLine(sender, text, prefix.length));
  }

  #changed({ state, why }: ParticipantEvent & { readonly type: "changed" }): void {
    this.#isOutageReported = false;
    this.event({ event: "changed", state, why });
    if (state === "online") {
      this.terminal.notice(printable(`${this.self} is online again`));
    } else if (why === "replaced") {
      this.terminal.warn(`another process has taken over ${this.self}, which is ${state} here now`);
    } else if (why === "left") {
      this.terminal.warn(`the coordinator now considers ${this.self} ${state}`);
    } else {
      this.terminal.warn(`the coordinator says that ${this.self} is ${state}`);
    }
  }
}

/**
 * Describes how messages arrive: at the listening address, or over an outbound connection if it is
 * null.
 */
export function describeRoute(address: Address | null): string {
  return address === null
    ? "receiving over an outbound connection"
    : `listening at ${formatAddress(address)}`;
}

function describeLogged(logged: number): string {
  return logged === 0 ? "no messages yet" : `messages up to ${logged}`;
}

function describeStatus(id: string, status: ParticipantStatus): string {
  const { state, address, outbound, connected, logged, queued, coordinator } = status;
  const where = address === null && !outbound ? "" : `, ${describeRoute(address)}`;
  const link = state !== "online" || connected ? "" : ", not connected to the coordinator";
  const log = logged === 0 ? "no messages logged" : `logged up to message ${logged}`;
  const queue = queued === 0 ? "" : `; ${describeQueued(queued)} to send`;
  const own = `${id} is ${state}${where}${link}; ${log}${queue}`;
  if (status.cause !== undefined) return `${own}. ${printable(status.cause)}`;
  if (coordinator === null) return `${own}; the coordinator doesn't answer`;
  const { lastSeq, tdMs, members } = coordinator;
  const online = members.filter((member) => displayState(member) === "online").length;
  const backlog = members.find((member) => member.id === id)?.backlog ?? 0;
  return `${own}; the coordinator has messages up to ${lastSeq}, of which ${backlog} are still to ` +
    `come, td ${tdMs / 1000} s, ${online} of ${members.length} members online`;
}
