/**
 * A small web server for the live page: one HTML page, and its updates as server-sent events.
 *
 * It serves only requests whose Host header is an address, to prevent DNS rebinding. Other sites
 * may link to the page, but may neither embed it nor read its events: the first viewer can start a
 * run, and each viewer uses one of a limited number of slots.
 */

import { type Address, formatAddress, loopbackIfWildcard } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { bindTcp } from "../../net/bind.ts";
import { isIP } from "../../net/resolve.ts";
import { waitAtMost } from "../../os/pause.ts";
import { LiveFeed, type LiveFeedOptions } from "./live_feed.ts";

export interface LiveServerOptions extends LiveFeedOptions {
  /**
   * Whether to put a secret token in the URL, so that only holders of the link can see the page.
   *
   * @default {false}
   */
  readonly requiresToken?: boolean;
}

const TOKEN_BYTES = 16;

/** The maximum number of concurrent viewers; further ones get a 503. */
const MAX_VIEWERS = 16;

const HEADERS = {
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  "content-security-policy": "frame-ancestors 'none'",
  "referrer-policy": "no-referrer",
};

export class LiveServer {
  readonly feed: LiveFeed;
  /** The page's URL, for browsers on this machine. */
  readonly url: string;
  /** The listen address, with the actual port. */
  readonly address: Address;
  /** The path of the page; the event stream is below it. */
  readonly #path: string;
  readonly #host: string;
  readonly #server: Deno.HttpServer<Deno.NetAddr>;
  #page: string;

  /**
   * Serves the page at `address`; port 0 means any port.
   *
   * @throws {Error} with a one-line message that names the address, if the server can't listen
   * there.
   */
  static async open(
    address: Address,
    page: string,
    options: LiveServerOptions = {},
  ): Promise<LiveServer> {
    return await bindTcp(
      { ...address, option: "--live-listen" },
      (hostname) => new LiveServer({ ...address, hostname }, page, options),
    );
  }

  private constructor(
    { host, port, hostname }: Address & { readonly hostname: string },
    page: string,
    options: LiveServerOptions,
  ) {
    const token = crypto.getRandomValues(new Uint8Array(TOKEN_BYTES));
    this.#path = options.requiresToken
      ? `/${token.toBase64({ alphabet: "base64url", omitPadding: true })}/`
      : "/";
    this.#host = host;
    this.#page = page;
    this.feed = new LiveFeed(options);
    this.#server = Deno.serve(
      {
        hostname,
        port,
        onListen() {
          // The caller announces the address.
        },
        onError: () => new Response("Failed\n", { status: 500, headers: HEADERS }),
      },
      (request) => this.#handleRequest(request),
    );
    this.address = { host: hostname, port: this.#server.addr.port };
    const urlHost = loopbackIfWildcard(host);
    this.url = `http://${
      formatAddress({ host: urlHost, port: this.#server.addr.port })
    }${this.#path}`;
  }

  setPage(page: string): void {
    this.#page = page;
  }

  /**
   * Closes once all viewers have received everything, or after `timeoutMs`. Stalled connections end
   * when this process exits.
   */
  async close(timeoutMs: Millis): Promise<void> {
    this.feed.end();
    await waitAtMost(timeoutMs, this.#server.shutdown());
  }

  #handleRequest(request: Request): Response {
    if (!this.#hasAllowedHost(request)) {
      return errorResponse(403, "Open this page by its address, not by another name");
    }
    if (request.method !== "GET") return errorResponse(405, "This page is read-only");
    switch (new URL(request.url).pathname) {
      case this.#path:
        if (isCrossOrigin(request) && !isTopLevelNavigation(request)) {
          return errorResponse(403, "This page can't be embedded in another one");
        }
        return new Response(this.#page, {
          headers: { ...HEADERS, "content-type": "text/html; charset=utf-8" },
        });
      case `${this.#path}events`:
        if (isCrossOrigin(request) || isNavigation(request)) {
          return errorResponse(403, "Only the live page itself can make this request");
        }
        return this.#openEventStream(request);
      case this.#path.slice(0, -1):
        return new Response(null, { status: 308, headers: { location: this.#path } });
      default:
        return errorResponse(404, "Not found: open the full link that mpcomm printed");
    }
  }

  #openEventStream(request: Request): Response {
    if (this.feed.readerCount >= MAX_VIEWERS) {
      return errorResponse(503, "This page has too many viewers");
    }
    const body = this.feed.read(request.headers.get("last-event-id"));
    return new Response(body, { headers: { ...HEADERS, "content-type": "text/event-stream" } });
  }

  /**
   * Returns whether the Host header is an IP address, `localhost`, or the configured name. The port
   * isn't checked, because it may differ when the page is reached through a tunnel.
   */
  #hasAllowedHost({ headers }: Request): boolean {
    const host = (headers.get("host") ?? "").replace(/:\d*$/, "").toLowerCase();
    const literal = host.replace(/^\[(.*)\]$/, "$1");
    return isIP(literal) !== 0 || host === "localhost" || host === this.#host.toLowerCase();
  }
}

/**
 * Returns whether the request comes from a page of another site or port. For a remote address,
 * browsers omit Sec-Fetch-Site, but they do send Origin for an event stream.
 */
function isCrossOrigin({ headers }: Request): boolean {
  const site = headers.get("sec-fetch-site");
  if (site === "cross-site" || site === "same-site") return true;
  const origin = headers.get("origin");
  return origin !== null && origin !== `http://${headers.get("host")}`;
}

/** Returns whether the browser will show the response as a page or in a frame. */
function isNavigation({ headers }: Request): boolean {
  return headers.get("sec-fetch-mode") === "navigate" ||
    (headers.get("accept") ?? "").includes("text/html");
}

function isTopLevelNavigation(request: Request): boolean {
  return isNavigation(request) && request.headers.get("sec-fetch-dest") === "document";
}

function errorResponse(status: number, text: string): Response {
  return new Response(`${text}\n`, {
    status,
    headers: { ...HEADERS, "content-type": "text/plain; charset=utf-8" },
  });
}
