/** A live page that tests feed directly, without a run. */

import { LiveServer } from "../../../src/compare/host/live_server.ts";
import { loadReportAssets } from "../../../src/report/cli/report_assets.ts";
import { renderLiveHtml } from "../../../src/report/html_report.ts";
import type { LiveMessage } from "../../../src/report/live_message.ts";
import { REPORTED_PROPERTIES, type RunSummary } from "../../../src/report/run_event.ts";

/** The page's server, until it is disposed of. */
export class LivePage implements AsyncDisposable {
  readonly #server: LiveServer;

  private constructor(server: LiveServer) {
    this.#server = server;
  }

  static async open(): Promise<LivePage> {
    const html = renderLiveHtml(await loadReportAssets());
    return new LivePage(await LiveServer.open({ host: "127.0.0.1", port: 0 }, html));
  }

  get url(): string {
    return this.#server.url;
  }

  /** Sends messages to the page. */
  publish(...messages: readonly LiveMessage[]): void {
    for (const message of messages) this.#server.feed.publish(message);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.close(100);
  }
}

/** A finished run that violates every property that isn't promised. */
export function finishedRun(order: string, peers: number, rounds: number): RunSummary {
  const promised = REPORTED_PROPERTIES.slice(0, 3);
  const outcomeOf = (property: (typeof REPORTED_PROPERTIES)[number]) =>
    promised.includes(property) ? "holds" : "violated";
  const properties = Object.fromEntries(
    REPORTED_PROPERTIES.map((property) => [property, outcomeOf(property)]),
  ) as RunSummary["properties"];
  return {
    event: "run",
    order,
    peers,
    messagesPerPeer: rounds / peers,
    messages: rounds,
    rounds,
    roundsOutOfOrder: rounds - 1,
    lost: 0,
    duplicated: 0,
    properties,
    promised,
    witness: null,
    latencyMs: null,
    latencyOf: "last-delivery",
    ownLatencyMs: null,
    datagrams: null,
    bytes: null,
  };
}
