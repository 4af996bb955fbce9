/** The history of a run of socket programs, and the queries that checkers and reports share. */

import type { Millis } from "../../../base/process.ts";
import { sumBy } from "../../../base/sum.ts";
import type { RunRecord } from "../../protocol/run_record.ts";
import type { HostLog, HostRecord, SocketRunRecord } from "../../protocol/sockets/socket_record.ts";

export type { FailedDestination } from "../../protocol/sockets/network_record.ts";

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

/** Whether the hosts without logs sent enough packets to account for all that the others received. */
export function mayLackDirectTraffic(history: SocketHistory): boolean {
  const { network, record } = history;
  const logCount = loggingHosts(history).length;
  const received = sumBy(network.hosts.slice(0, logCount), (host) => host.received);
  const sent = sumBy(network.hosts.slice(logCount), (host) => host.sent);
  return sent > 0 && received <= sent + record.traffic.duplicated;
}

/** Returns for how long, at the end, no log had grown and no fault had been injected. */
export function idleMs(history: SocketHistory): Millis {
  const { endedAt, plan: { crashes, stops, cuts } } = history.record;
  const lastActivityAt = Math.max(
    0,
    ...loggingHosts(history).map(({ log }) => log.grewAt ?? 0),
    ...crashes.map(({ atMs }) => atMs),
    ...[...stops, ...cuts].map(({ untilMs }) => untilMs),
  );
  return Math.max(0, endedAt - lastActivityAt);
}
