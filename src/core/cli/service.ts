/**
 * What operators see of a command that runs until it is stopped.
 *
 * A command takes part with its options and one call, as soon as it does its work:
 *
 * ```ts ignore
 * const parser = merge(object("Options", { ... }), serviceOptions, outputOptions);
 *
 * serve(terminal, door, GOSSIP_METRICS, () => node.report);
 * ```
 *
 * A command whose readiness comes later, or changes, calls {@linkcode serveMetrics} and
 * {@linkcode reportReadiness} instead.
 *
 * @module
 */

import { object } from "@optique/core/constructs";
import type { Door } from "../host/door.ts";
import type { Metrics } from "../host/metrics.ts";
import type { MetricsServer, Readiness } from "../host/metrics_server.ts";
import { ServiceNotifier } from "../host/service_manager.ts";
import { type Address, formatAddress, isUnspecified } from "../protocol/address.ts";
import { DOOR_METRICS } from "./common_metrics.ts";
import { defaulted, maybe, type OutputOptions } from "./options.ts";
import { LOG_FORMATS, type Terminal } from "./terminal/terminal.ts";
import { listenAddress } from "./values/address.ts";
import { word } from "./values/words.ts";

/** The options, for the parser of a command. */
export const serviceOptions = object("Operation", serviceOption());

/** The same for commands that have them in only one of their forms. */
export function serviceOption() {
  return {
    metrics: maybe(
      "--metrics",
      listenAddress(),
      "Serve metrics for Prometheus at http://HOST:PORT/metrics, and a readiness probe at /ready; " +
        "port 0 means any free port, which is printed. Everybody who reaches that address can " +
        "read them, in a closed group too, so choose one inside your network (default: serve none)",
    ),
    logFormat: defaulted(
      "--log-format",
      word({ metavar: "FORMAT", noun: "log format", known: LOG_FORMATS }),
      "text",
      "How notices, warnings and errors on stderr are written: text, or json for log collectors, " +
        "with one object per line",
    ),
  };
}

/** The values of {@linkcode serviceOptions}; commands without them have none. */
export interface ServiceOptions {
  /** Where to serve metrics. */
  readonly metrics?: Address | undefined;
}

/** The servers of commands that have one, by their terminals. */
const servers = new WeakMap<Terminal, MetricsServer>();

/** The notifiers of commands that have reported their readiness, by their terminals. */
const notifiers = new WeakMap<Terminal, ServiceNotifier>();

/** Runs a command, and serves its metrics if its options say so. They are there before the command does
 * anything: a port that is taken costs its group nothing, and who waits can be seen waiting.
 *
 * @throws {Error} in one line that names the address, if they can't be served. */
export async function inService(
  { metrics: address }: OutputOptions & ServiceOptions,
  terminal: Terminal,
  run: () => Promise<number>,
): Promise<number> {
  using cleanup = new DisposableStack();
  cleanup.defer(() => notifiers.get(terminal)?.stop());
  if (address === undefined) return await run();
  const { MetricsServer } = await import("../host/metrics_server.ts");
  const { PROCESS_METRICS } = await import("./process_metrics.ts");
  await using server = await MetricsServer.open(address);
  server.add(PROCESS_METRICS, () => null);
  const { host, port } = server.address;
  const shown = isUnspecified(host) ? (host === "::" ? "::1" : "127.0.0.1") : host;
  const url = `http://${formatAddress({ host: shown, port })}/metrics`;
  terminal.event({ event: "metrics", url });
  terminal.notice(`Metrics at ${url}`);
  servers.set(terminal, server);
  return await run();
}

/** Says that the command does its work from now on, to systemd too, and which metrics it has. `look` is
 * called when somebody asks for them, and returns the state that they are read from. */
export function serve<State>(
  terminal: Terminal,
  door: Door,
  metrics: Metrics<State>,
  look: () => State,
): void {
  serveMetrics(terminal, DOOR_METRICS, () => door);
  serveMetrics(terminal, metrics, look);
  reportReadiness(terminal, { isReady: true, status: "" });
}

/** Adds metrics to those that the command serves, if it serves any. */
export function serveMetrics<State>(
  terminal: Terminal,
  metrics: Metrics<State>,
  look: () => State,
): void {
  servers.get(terminal)?.add(metrics, look);
}

/** Tells systemd and `/ready` whether the command does its work now. */
export function reportReadiness(terminal: Terminal, readiness: Readiness): void {
  const server = servers.get(terminal);
  if (server !== undefined) server.readiness = readiness;
  const notifier = notifiers.get(terminal) ?? new ServiceNotifier((error) => {
    terminal.warn(`systemd can't be told that this process is ready: ${error.message}`);
  });
  notifiers.set(terminal, notifier);
  notifier.report(readiness.isReady, readiness.status);
}
