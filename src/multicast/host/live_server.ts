/**
 * A small web server for watching something as it runs: one page, and what happens as server-sent
 * events.
 *
 * It answers nothing else, and only requests that name it by address: a page from elsewhere can
 * make a browser use a name of its own that leads here (DNS rebinding), and could then read the
 * answers. Such a page can link to the page here, but neither embed it nor read the events itself:
 * the first viewer may start something, and each takes a place.
 *
 * @module
 */

import type { Millis } from "../../core/protocol/process.ts";
import { type Address, formatAddress, isUnspecified } from "../../core/protocol/address.ts";
import { waitAtMost } from "../../core/host/pause.ts";
import { LiveFeed, type LiveFeedOptions } from "./live_feed.ts";
import { bind } from "../../core/host/bind.ts";
import { isIP } from "../../core/host/resolve.ts";

/** How a page is served. */
export interface LiveServerOptions extends LiveFeedOptions {
  /** Whether only those who have the link may see it, which then holds a secret of its own.
   *
   * @default {false} */
  readonly isClosed?: boolean;
}

/** The bytes of the secret in a link. */
const TOKEN_BYTES = 16;

/** The most viewers at a time; others are told to come later. */
const MAX_VIEWERS = 16;

const HEADERS = {
  "cache-control": "no-store",
  "x-content-type-options": "nosniff",
  "x-frame-options": "DENY",
  "content-security-policy": "frame-ancestors 'none'",
  "referrer-policy": "no-referrer",
};

/** Shows viewers what happens. */
export class LiveServer {
  /** What is shown. */
  readonly feed: LiveFeed;
  /** The page's URL, for browsers on this machine. */
  readonly url: string;
  /** Where it listens, with the actual port. */
  readonly address: Address;
  /** Where the page is; its events are below. */
  readonly #path: string;
  readonly #host: string;
  readonly #server: Deno.HttpServer<Deno.NetAddr>;
  #page: string;

  /**
   * Listens on `address`, port 0 for any, and serves the page.
   *
   * @throws {Error} in one line that names the address, if that fails.
   */
  static async open(
    address: Address,
    page: string,
    options: LiveServerOptions = {},
  ): Promise<LiveServer> {
    return await bind(
      address,
      (hostname) => new LiveServer({ ...address, hostname }, page, options),
    );
  }

  private constructor(
    { host, port, hostname }: Address & { readonly hostname: string },
    page: string,
    options: LiveServerOptions,
  ) {
    const token = crypto.getRandomValues(new Uint8Array(TOKEN_BYTES));
    this.#path = options.isClosed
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
      (request) => this.#answer(request),
    );
    this.address = { host, port: this.#server.addr.port };
    const shown = isUnspecified(host) ? (host === "::" ? "::1" : "127.0.0.1") : host;
    this.url = `http://${
      formatAddress({ host: shown, port: this.#server.addr.port })
    }${this.#path}`;
  }

  /** Serves this page from now on. */
  setPage(page: string): void {
    this.#page = page;
  }

  /** Closes as soon as all viewers have everything, but waits no longer than `withinMs`: a
   * connection whose other end has stopped ends with this process. */
  async close(withinMs: Millis): Promise<void> {
    this.feed.end();
    await waitAtMost(withinMs, this.#server.shutdown());
  }

  #answer(request: Request): Response {
    if (!this.#isByAddress(request)) {
      return refuse(403, "Open this page by its address, not by another name");
    }
    if (request.method !== "GET") return refuse(405, "This page is read-only");
    switch (new URL(request.url).pathname) {
      case this.#path:
        if (isForeign(request) && !isLink(request)) {
          return refuse(403, "This page can't be embedded in another one");
        }
        return new Response(this.#page, {
          headers: { ...HEADERS, "content-type": "text/html; charset=utf-8" },
        });
      case `${this.#path}events`:
        if (isForeign(request) || isNavigation(request)) {
          return refuse(403, "Only the page at this address can use this");
        }
        return this.#stream(request);
      case this.#path.slice(0, -1):
        return new Response(null, { status: 308, headers: { location: this.#path } });
      default:
        return refuse(404, "There is nothing here: open the whole link that mpcomm printed");
    }
  }

  #stream(request: Request): Response {
    if (this.feed.readers >= MAX_VIEWERS) {
      return refuse(503, "Too many people are watching already");
    }
    const body = this.feed.read(request.headers.get("last-event-id"));
    return new Response(body, { headers: { ...HEADERS, "content-type": "text/event-stream" } });
  }

  /** Whether the request names us by address, as `localhost`, or by our configured name. The port
   * may differ, as through a tunnel. */
  #isByAddress({ headers }: Request): boolean {
    const host = (headers.get("host") ?? "").replace(/:\d*$/, "").toLowerCase();
    const literal = host.replace(/^\[(.*)\]$/, "$1");
    return isIP(literal) !== 0 || host === "localhost" || host === this.#host.toLowerCase();
  }
}

/** Whether the browser asks on behalf of another site's page, or one at another port. To another
 * machine's address a browser sends not its site but, for an event stream, its origin. */
function isForeign({ headers }: Request): boolean {
  const site = headers.get("sec-fetch-site");
  if (site === "cross-site" || site === "same-site") return true;
  const origin = headers.get("origin");
  return origin !== null && origin !== `http://${headers.get("host")}`;
}

/** Whether the browser will show the answer as a page or within one; it then accepts documents. */
function isNavigation({ headers }: Request): boolean {
  return headers.get("sec-fetch-mode") === "navigate" ||
    (headers.get("accept") ?? "").includes("text/html");
}

/** Whether someone followed a link, so that the answer is a page of its own. */
function isLink(request: Request): boolean {
  return isNavigation(request) && request.headers.get("sec-fetch-dest") === "document";
}

function refuse(status: number, text: string): Response {
  return new Response(`${text}\n`, {
    status,
    headers: { ...HEADERS, "content-type": "text/plain; charset=utf-8" },
  });
}
