import type { DatagramCounts } from "../../net/datagram_socket.ts";

/** Counts the traffic that a process has sent, and the datagrams that it couldn't decode. */
export interface GroupTraffic extends DatagramCounts {
  readonly malformed: number;
}
