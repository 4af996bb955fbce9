/** A chat member on a real socket and a real clock. */

import type { Address } from "../../base/address.ts";
import type { UdpStatus } from "../../codec/udp_status.ts";
import {
  NamedGroupHost,
  type NamedGroupHostOptions,
} from "../../multicast/host/named_group_host.ts";
import type { TraceListener } from "../../multicast/protocol/trace/trace_event.ts";
import { ChatGroup } from "../protocol/chat_group.ts";
import type { ChatGroupEvent } from "../protocol/chat_messages.ts";
import { chatCodec } from "../wire/chat_messages.ts";

export type ChatEvent = {
  readonly type: "listening";
  readonly address: Address;
  readonly udp: UdpStatus;
} | ChatGroupEvent;

export interface ChatHostOptions extends
  Pick<
    NamedGroupHostOptions<ChatGroup>,
    "name" | "group" | "listen" | "link" | "authenticator" | "socketOptions" | "signal"
  > {
  /** Called with each event, `listening` first. */
  readonly onEvent: (event: ChatEvent) => void;
  /** Called with each step of the multicast protocol. */
  readonly onTrace?: TraceListener | undefined;
}

export type ChatHost = NamedGroupHost<ChatGroup>;

/**
 * Opens the socket, registers with the manager if there is one, and starts the member.
 *
 * @throws {Error} with a one-line message that names the address, if that fails; or the
 * signal's reason.
 * @throws {RangeError} if the name isn't in the static group.
 */
export function openChat(options: ChatHostOptions): Promise<ChatHost> {
  const { onEvent, onTrace, ...hostOptions } = options;
  return NamedGroupHost.open({
    ...hostOptions,
    noun: "chat",
    order: "lamport",
    // 0.2.0 lacks this setting, so its members, which a manager doesn't list, can't join.
    sharedSettings: options.group.kind === "manager" ? ["chat"] : [],
    makeGroup: (context, network, now) =>
      new ChatGroup({ ...context, codec: chatCodec, onTrace }, { ...network, onEvent }, now),
    onListening: (address, udp) => onEvent({ type: "listening", address, udp }),
    onWarning: (reason) => onEvent({ type: "warning", reason }),
  });
}
