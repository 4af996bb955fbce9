/** The history of a run of socket programs, and the queries that checkers and reports share. */

import type { Millis } from "../../../base/process.ts";
import type { RunRecord } from "../../protocol/run_record.ts";
import type {
  HostLog,
  HostRecord,
  ProgramRecord,
  SocketRunRecord,
} from "../../protocol/sockets/socket_record.ts";

export type { FailedDestination } from "../../protocol/sockets/network_record.ts";
export type * from "../../protocol/sockets/script.ts";
export type { HostRecord, ProgramRecord };

export interface SocketHistory extends SocketRunRecord {
  readonly record: RunRecord;
  readonly stderrExcerpt: { readonly node: number; readonly isException: boolean } | null;
}

export interface LoggingHost extends HostRecord {
  readonly log: HostLog;
}

/** Returns the hosts with logs. They come first, so they keep their numbers. */
export function loggingHosts({ hosts }: SocketHistory): LoggingHost[] {
  return hosts.filter((host): host is LoggingHost => host.log !== null);
}

/** Returns the numbers of the hosts that have logs, and that no fault has crashed. */
export function survivors(history: SocketHistory): number[] {
  return loggingHosts(history).flatMap(({ end }, host) => end === "crashed" ? [] : host);
}

/** Returns for how long, at the end, none of these logs had grown and no fault had been injected. */
export function idleMs(history: SocketHistory, hosts = loggingHosts(history)): Millis {
  const { endedAt, plan: { crashes, stops, cuts } } = history.record;
  const lastActivityAt = Math.max(
    0,
    ...hosts.map(({ log }) => log.grewAt ?? 0),
    ...crashes.map(({ atMs }) => atMs),
    ...[...stops, ...cuts].map(({ untilMs }) => untilMs),
  );
  return Math.max(0, endedAt - lastActivityAt);
}

/** Like `idleMs`, but no packet was exchanged and nothing was printed either. */
export function silentMs(history: SocketHistory): Millis {
  const { record: { endedAt }, lastPacketAt, lastOutputAt } = history;
  return Math.min(idleMs(history), endedAt - Math.max(lastPacketAt ?? 0, lastOutputAt ?? 0));
}

/**
 * Returns for how long after the cuts TCP may still wait to retransmit. It doubles its timeout with
 * each attempt (RFC 6298, section 5.5), so that is about as long as they lasted.
 */
export function tcpBackoffMs({ record: { traffic, plan: { cuts } } }: SocketHistory): Millis {
  if (traffic.cut === 0 || cuts.length === 0 || !traffic.types.has("tcp")) return 0;
  return Math.max(...cuts.map(({ untilMs }) => untilMs)) -
    Math.min(...cuts.map(({ fromMs }) => fromMs));
}
