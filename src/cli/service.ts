/**
 * Operational support for long-running commands: metrics, readiness and the log format.
 *
 * A command opts in with these options, and with one call once it is ready:
 *
 * ```ts ignore
 * const parser = merge(object("Options", { ... }), serviceOptions, outputOptions);
 *
 * serve(terminal, authenticator, RING_METRICS, () => node.stats);
 * ```
 *
 * A command that becomes ready later, or whose readiness changes, calls {@linkcode serveMetrics}
 * and {@linkcode reportReadiness} instead.
 */

import { object } from "@optique/core/constructs";
import { type Address, formatAddress, loopbackIfWildcard } from "../base/address.ts";
import type { Authenticator } from "../net/authenticator.ts";
import type { MetricsServer, Readiness } from "../net/metrics_server.ts";
import type { Metrics } from "../os/metrics.ts";
import { ServiceNotifier } from "../os/systemd_notify.ts";
import { AUTHENTICATOR_METRICS } from "./common_metrics.ts";
import { defaulted, maybe, type OutputOptions } from "./options.ts";
import { LOG_FORMATS, type Terminal } from "./terminal/terminal.ts";
import { listenAddress } from "./values/address.ts";
import { word } from "./values/keywords.ts";

export const serviceOptions = object("Operation", serviceOptionFields());

/**
 * Declares the options without their help section, for commands that accept them in only one of
 * their forms.
 */
export function serviceOptionFields() {
  return {
    metrics: maybe(
      "--metrics",
      listenAddress(),
      "Serve metrics for Prometheus at http://HOST:PORT/metrics, and a readiness probe at " +
        "/ready; port 0 means any free port, which is printed. Anyone who can reach that address " +
        "can read them, in a closed group too, so choose one inside your network (default: serve " +
        "none)",
    ),
    logFormat: defaulted(
      "--log-format",
      word({ metavar: "FORMAT", noun: "log format", keywords: LOG_FORMATS }),
      "text",
      "How notices, warnings and errors on stderr are written: text, or json for log collectors, " +
        "with one object per line",
    ),
  };
}

/** The values of {@linkcode serviceOptions}. */
export interface ServiceOptions {
  /** Where to serve metrics. */
  readonly metrics?: Address | undefined;
}

/** The metrics server of each command, keyed by its terminal. */
const metricsServers = new WeakMap<Terminal, MetricsServer>();

/** The systemd notifier of each command that has reported readiness, keyed by its terminal. */
const notifiers = new WeakMap<Terminal, ServiceNotifier>();

/**
 * Runs a command, and serves its metrics if `--metrics` is given. The server starts first, so that
 * a port conflict is found before the process joins a group, and a slow startup can be monitored.
 *
 * @throws {Error} naming the address, if the server can't listen.
 */
export async function runAsService(
  { metrics: address }: OutputOptions & ServiceOptions,
  terminal: Terminal,
  run: () => Promise<number>,
): Promise<number> {
  using cleanup = new DisposableStack();
  cleanup.defer(() => notifiers.get(terminal)?.stop());
  if (address === undefined) return await run();
  const { MetricsServer } = await import("../net/metrics_server.ts");
  const { PROCESS_METRICS } = await import("./process_metrics.ts");
  await using server = await MetricsServer.open(address);
  server.add(PROCESS_METRICS, () => null);
  const { explainBinding } = await import("./warnings.ts");
  explainBinding({ listen: address }, server.address, terminal);
  const { port } = server.address;
  const url = `http://${formatAddress({ host: loopbackIfWildcard(address.host), port })}/metrics`;
  terminal.event({ event: "metrics", url });
  terminal.notice(`Metrics at ${url}`);
  metricsServers.set(terminal, server);
  return await run();
}

/**
 * Registers a command's metrics, and reports readiness to systemd and at `/ready`. `getState` is
 * called on each scrape.
 */
export function serve<State>(
  terminal: Terminal,
  authenticator: Authenticator,
  metrics: Metrics<State>,
  getState: () => State,
): void {
  serveMetrics(terminal, AUTHENTICATOR_METRICS, () => authenticator);
  serveMetrics(terminal, metrics, getState);
  reportReadiness(terminal, { isReady: true, status: "" });
}

/** Adds metrics to the command's metrics server. Does nothing without `--metrics`. */
export function serveMetrics<State>(
  terminal: Terminal,
  metrics: Metrics<State>,
  getState: () => State,
): void {
  metricsServers.get(terminal)?.add(metrics, getState);
}

/** Reports readiness to systemd and at `/ready`. */
export function reportReadiness(terminal: Terminal, readiness: Readiness): void {
  const server = metricsServers.get(terminal);
  if (server !== undefined) server.readiness = readiness;
  const notifier = notifiers.get(terminal) ?? new ServiceNotifier((error) => {
    terminal.warn(`can't notify systemd that this process is ready: ${error.message}`);
  });
  notifiers.set(terminal, notifier);
  notifier.report(readiness.isReady, readiness.status);
}
