/** Serves Prometheus metrics and a readiness probe over HTTP. */

import type * as Client from "prom-client";
// Avoid the package's main module, which also loads HTTP clients, clusters and quantiles.
import Counter from "prom-client/lib/counter.js";
import Gauge from "prom-client/lib/gauge.js";
import Registry from "prom-client/lib/registry.js";
import type { Address } from "../base/address.ts";
import type { Metric, Metrics } from "../os/metrics.ts";
import { bindTcp } from "./bind.ts";

const METRICS_PATH = "/metrics";
const READY_PATH = "/ready";

export interface Readiness {
  readonly isReady: boolean;
  /** One line for operators: what the process is doing or waiting for. May be empty. */
  readonly status: string;
}

export class MetricsServer implements AsyncDisposable {
  readonly #registry: Client.Registry = new Registry();
  /** Callbacks that refresh the metrics before a scrape. */
  readonly #refreshers: (() => void)[] = [];
  readonly #server: Deno.HttpServer<Deno.NetAddr>;
  readonly #closeController = new AbortController();
  /** The bound address, with the actual port. */
  readonly address: Address;
  /** The state that `/ready` reports. */
  readiness: Readiness = { isReady: false, status: "Starting" };

  /**
   * Listens on `address`; port 0 means any free port.
   *
   * @throws {Error} naming the address, if binding fails.
   */
  static async open(address: Address): Promise<MetricsServer> {
    return await bindTcp(
      { ...address, option: "--metrics" },
      (hostname) => new MetricsServer(hostname, address.port),
    );
  }

  private constructor(hostname: string, port: number) {
    this.#server = Deno.serve({
      hostname,
      port,
      signal: this.#closeController.signal,
      onListen() {
        // The caller prints the address.
      },
      onError: (error) => textResponse(500, (error as Error).message),
    }, (request) => this.#handle(request));
    this.address = { host: hostname, port: this.#server.addr.port };
  }

  /** Registers metrics. `getState` is called on each scrape. */
  add<State>(metrics: Metrics<State>, getState: () => State): void {
    const setters = Object.entries(metrics).map(([name, metric]) =>
      this.#createSetter(name, metric)
    );
    this.#refreshers.push(() => {
      const state = getState();
      for (const set of setters) set(state);
    });
  }

  /** Stops the server without waiting for requests in progress. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#closeController.abort();
    await this.#server.finished;
  }

  #createSetter<State>(
    name: string,
    { type, help, label, read }: Metric<State>,
  ): (state: State) => void {
    const MetricClass: typeof Client.Counter | typeof Client.Gauge = type === "counter"
      ? Counter
      : Gauge;
    const labelNames = label === null ? [] : [label];
    const metric = new MetricClass({ name, help, labelNames, registers: [this.#registry] });
    return (state) => {
      const values = read(state);
      metric.reset();
      if (values === null) metric.remove();
      else if (typeof values === "number") metric.inc(values);
      else for (const [key, value] of values) metric.inc({ [label!]: key }, value);
    };
  }

  async #handle({ method, url }: Request): Promise<Response> {
    if (method !== "GET" && method !== "HEAD") {
      return textResponse(405, "This page is read-only", { allow: "GET, HEAD" });
    }
    const { pathname } = new URL(url);
    if (pathname === "/") {
      return textResponse(302, `See ${METRICS_PATH}`, { location: METRICS_PATH });
    }
    if (pathname === READY_PATH) {
      const { isReady, status } = this.readiness;
      return textResponse(isReady ? 200 : 503, status || (isReady ? "Ready" : "Not ready"));
    }
    if (pathname !== METRICS_PATH) {
      return textResponse(404, `There are only ${METRICS_PATH} and ${READY_PATH}`);
    }
    for (const refresh of this.#refreshers) refresh();
    const text = await this.#registry.metrics();
    return new Response(text, { headers: { "content-type": this.#registry.contentType } });
  }
}

function textResponse(
  status: number,
  text: string,
  headers: Record<string, string> = {},
): Response {
  const contentType = { "content-type": "text/plain; charset=utf-8" };
  return new Response(`${text}\n`, { status, headers: { ...contentType, ...headers } });
}
