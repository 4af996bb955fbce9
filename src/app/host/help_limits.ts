/**
 * Re-exports the limits and timeouts that the help mentions, because the cli layer may not import
 * the wire and protocol layers.
 */

export { MAX_DATAGRAM_BYTES } from "../../codec/tuples.ts";
export { MAX_FRAME_BYTES } from "../../codec/framing.ts";
export { MAX_MEMBERS as MAX_MANAGED } from "../../manager/wire/manager_messages.ts";
export { MAX_GOSSIP_BYTES } from "../../gossip/wire/gossip_messages.ts";
export { MAX_LINE_BYTES as MAX_CHAT_LINE_BYTES } from "../../chat/wire/chat_messages.ts";
export { MAX_GROUP_SIZE } from "../../base/process.ts";
export { MAX_MESSAGE_BYTES } from "../../multicast/protocol/frame.ts";
export {
  MAX_MEMBERS as MAX_GOSSIP_NODES,
  MAX_RUMOR_BYTES,
} from "../../gossip/protocol/messages.ts";
export { COORDINATOR_LIMITS, HEARTBEAT_TIMEOUT_MS } from "../../persistent/protocol/limits.ts";
export {
  MAX_MEMBERS as MAX_PARTICIPANTS,
  MAX_PAYLOAD_BYTES,
} from "../../persistent/protocol/messages.ts";
export { MAX_NODES as MAX_RING_NODES } from "../../token_ring/protocol/messages.ts";
