/** The participant's output: messages, a response to each command, and other events. */

import { type Address, formatAddress } from "../../base/address.ts";
import { escapeControls } from "../../cli/quote.ts";
import { SessionOutput } from "../../cli/terminal/session_output.ts";
import { printableAscii } from "../../os/line_buffer.ts";
import { fileHolderHint } from "../../os/resource_holder.ts";
import { displayState, memberToJson } from "../../persistent/host/coordinator_client.ts";
import type { Gap, LossMarker } from "../../persistent/protocol/log_state.ts";
import { describeRange, type Message } from "../../persistent/protocol/messages.ts";
import { describeLoss } from "../host/log_markers.ts";
import { formatQueuedCount } from "../host/participant_events.ts";
import type {
  ParticipantEvent,
  ParticipantHost,
  ParticipantStatus,
} from "../host/participant_host.ts";
import { decodeUtf8 } from "../host/participant_log_line.ts";

/** The bytes that `escapeControls` leaves unchanged. */
const PRINTABLE_BYTES = printableAscii();

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Returns the JSON event for a message, with its exact bytes if they aren't valid UTF-8. */
export function toMessageEvent({ seq, sender, payload, at }: Message): Record<string, unknown> {
  const text = decoder.decode(payload);
  const event = { event: "message", seq, sender, text, at };
  const isValidUtf8 = !text.includes("\ufffd") || decodeUtf8(payload) !== null;
  return isValidUtf8 ? event : { ...event, base64: payload.toBase64() };
}

/** Returns the JSON event for messages that the store has lost. */
export function toLossEvent(loss: LossMarker): Record<string, unknown> {
  return loss.type === "restored"
    ? { event: "restored", after: loss.after, upTo: loss.upTo }
    : { event: "deleted", first: loss.first, last: loss.last };
}

export class ParticipantOutput extends SessionOutput {
  /** Whether a queued message, whose `msend` has succeeded, may not have been stored. */
  hasUnknownOutcome = false;
  /** Whether an outage has been reported, but not yet its end. */
  #isOutageReported = false;
  #logPath = "";
  /**
   * The sender whose label is cached in `#senderLabel`. Consecutive messages often have the same
   * sender.
   */
  #lastSender = "";
  #senderLabel = "";

  /** Prints the initial state and, with `showsHint`, what to type first. */
  async reportReady(
    { state, lastSeq, queued, logLockError: lockError }: Pick<
      ParticipantHost,
      "state" | "lastSeq" | "queued" | "logLockError"
    >,
    logPath: string,
    showsHint: boolean,
  ): Promise<void> {
    this.event({ event: "ready", id: this.self, state, logged: lastSeq, queued });
    this.#logPath = logPath;
    if (lockError !== null) {
      return this.terminal.error(`--log: ${lockError}${await fileHolderHint(logPath)}`);
    }
    if (state === "offline") {
      const summary = `${this.self} has ${describeLogged(lastSeq)} in ${logPath}`;
      const hint = showsHint ? "; type `reconnect PORT` or `join`" : "";
      this.terminal.notice(escapeControls(summary + hint));
    } else if (showsHint) this.terminal.notice("Not registered: type `register PORT` or `join`");
    this.printQueueReminder(queued);
  }

  /** Prints how many messages are queued until the member reconnects, if any. */
  printQueueReminder(queued: number): void {
    if (queued > 0) this.notice(`${formatQueuedCount(queued)} will be sent when you reconnect`);
  }

  askForMessage(): void {
    this.terminal.result("Type the message, or an empty line to send none:");
  }

  report(event: ParticipantEvent): void {
    switch (event.type) {
      case "message":
        if (this.interactive) this.#printChatMessage(event.message);
        else this.#bufferMessage(event.message);
        return;
      case "sent": {
        const { seq, payload, waiting } = event;
        this.event({ event: "sent", seq, text: decoder.decode(payload), waiting });
        this.terminal.print(`a queued message is stored as message ${seq}`);
        return;
      }
      case "outcome-unknown": {
        const text = decoder.decode(event.payload);
        this.hasUnknownOutcome = true;
        this.event({ event: "outcome-unknown", text });
        this.terminal.error(
          "outcome unknown: a queued message may or may not be stored, and isn't sent again: " +
            escapeControls(text),
        );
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
          escapeControls(`Connection lost (${event.reason}); waiting for a new one`),
        );
        return;
      case "unanswered":
        this.event({ event: "unanswered", reason: event.reason });
        this.#isOutageReported = true;
        this.terminal.notice(escapeControls(`${event.reason}; trying again`));
        return;
      case "changed":
        this.#reportStateChange(event);
        return;
      case "gap":
        return this.#reportGap(event.gap);
      case "warning":
        if (!event.isHarmless) return this.warn(event.reason);
        this.event({ event: "warning", reason: event.reason });
    }
  }

  /** Prints a warning as text and as a JSON event. */
  warn(reason: string): void {
    this.event({ event: "warning", reason });
    this.terminal.warn(reason);
  }

  #reportGap(gap: Gap): void {
    if (gap.type === "restored" || gap.type === "deleted") this.event(toLossEvent(gap));
    // A person who has typed `reconnect` expects an expiry, but a service's operator must notice it.
    if (gap.type === "missed" && !gap.isNewMember && this.interactive) {
      const messages = describeRange(gap.first, gap.last);
      this.terminal.result(`Not delivered: ${messages} expired while you were offline`);
    } else this.warn(escapeControls(this.#describeGap(gap)));
  }

  #describeGap(gap: Gap): string {
    switch (gap.type) {
      case "missed": {
        const { first, last, isNewMember } = gap;
        const reason = isNewMember
          ? `${this.self} is a new member, and receives only later messages`
          : `${first === last ? "it has" : "they have"} expired at the coordinator`;
        return `${this.#logPath} is missing ${describeRange(first, last)}: ${reason}`;
      }
      case "new log":
        return `${this.#logPath} is new: the messages that ${this.self} received up to number ` +
          `${gap.last} are in its earlier log`;
      case "other store":
        return `the coordinator has a different store, as after --fresh: messages that ${this.self} missed in the ` +
          "earlier one won't arrive";
      case "restored":
      case "deleted":
        return describeLoss(gap);
    }
  }

  /** Prints the response to `status`. */
  reportStatus(status: ParticipantStatus): void {
    const { state, address, outbound, connected, logged, queued, coordinator } = status;
    const addressText = address === null ? null : formatAddress(address);
    this.ok("status", describeStatus(this.self, status), {
      id: this.self,
      state,
      address: addressText,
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

  /** Buffers a message's line. The buffer is flushed in a microtask. */
  #bufferMessage(message: Message): void {
    const { seq, sender, payload } = message;
    const lines = this.lines;
    if (lines.isEmpty) queueMicrotask(() => this.flush());
    if (this.terminal.json) {
      lines.text(JSON.stringify(toMessageEvent(message)));
    } else {
      lines.number(seq);
      if (sender !== this.#lastSender) {
        this.#senderLabel = ` ${escapeControls(this.#lastSender = sender)}: `;
      }
      lines.text(this.#senderLabel);
      if (!lines.appendIfUnescaped(payload, PRINTABLE_BYTES)) {
        lines.text(escapeControls(decoder.decode(payload)));
      }
    }
    lines.text("\n");
  }

  #printChatMessage({ seq, sender, payload }: Message): void {
    const prefix = `${seq} `;
    const text = decoder.decode(payload);
    this.terminal.result(prefix + this.formatChatLine(sender, text, prefix.length));
  }

  #reportStateChange({ state, why }: ParticipantEvent & { readonly type: "changed" }): void {
    this.#isOutageReported = false;
    this.event({ event: "changed", state, why });
    if (state === "online") {
      this.terminal.notice(escapeControls(`${this.self} is online again`));
    } else if (why === "replaced") {
      this.terminal.warn(`another process has taken over ${this.self}, which is ${state} here now`);
    } else if (why === "left") {
      this.terminal.warn(`the coordinator now considers ${this.self} ${state}`);
    } else {
      this.terminal.warn(`the coordinator reports that ${this.self} is ${state}`);
    }
  }
}

/**
 * Describes how messages arrive: at the listening address, or over an outbound connection if
 * `address` is null.
 */
export function describeRoute(address: Address | null): string {
  return address === null
    ? "receiving over an outbound connection"
    : `listening at ${formatAddress(address)}`;
}

function describeLogged(lastLoggedSeq: number): string {
  return lastLoggedSeq === 0 ? "no messages yet" : `messages up to ${lastLoggedSeq}`;
}

function describeStatus(id: string, status: ParticipantStatus): string {
  const { state, address, outbound, connected, logged, queued, coordinator } = status;
  const addressText = address === null && !outbound ? "" : `, ${describeRoute(address)}`;
  const connectionNote = state !== "online" || connected
    ? ""
    : ", not connected to the coordinator";
  const logNote = logged === 0 ? "no messages logged" : `logged up to message ${logged}`;
  const queueNote = queued === 0 ? "" : `; ${formatQueuedCount(queued)} to send`;
  const localStatus = `${id} is ${state}${addressText}${connectionNote}; ${logNote}${queueNote}`;
  if (status.cause !== undefined) return `${localStatus}. ${escapeControls(status.cause)}`;
  if (coordinator === null) return `${localStatus}; the coordinator doesn't answer`;
  const { lastSeq, tdMs, members } = coordinator;
  const onlineCount = members.filter((member) => displayState(member) === "online").length;
  const backlog = members.find((member) => member.id === id)?.backlog ?? 0;
  return `${localStatus}; the coordinator has ${describeLogged(lastSeq)}, backlog ${backlog}, ` +
    `td ${tdMs / 1000} s, ${onlineCount} of ${members.length} members online`;
}
