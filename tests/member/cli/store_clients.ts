/**
 * Clients of the store in `examples/14_store`, who write down what they asked and were answered.
 */

import type { Random } from "../../../src/base/random.ts";
import type { Operation } from "../../../src/judge/history/operation.ts";

/** An operation that may not be answered yet. */
type Asked = { -readonly [Field in keyof Operation]: Operation[Field] };

/** What was answered. */
interface Answer {
  readonly status: number;
  readonly etag: string;
  readonly body: string;
}

/** Nobody waits longer for an answer, in milliseconds. */
const REQUEST_TIMEOUT_MS = 300;

/** A connection with one request at a time. */
class Connection {
  readonly #connection: Deno.TcpConn;
  readonly #buffer = new Uint8Array(4096);
  readonly #timeoutMs: number;

  constructor(connection: Deno.TcpConn, timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
    connection.setNoDelay(true);
    this.#connection = connection;
  }

  /** The answer; null if the connection has ended without one. */
  async ask(method: string, key: string, headers: string, body: string): Promise<Answer | null> {
    const request =
      `${method} /${key} HTTP/1.1\r\nHost: store\r\nContent-Length: ${body.length}\r\n${headers}\r\n`;
    const timer = setTimeout(() => this.close(), this.#timeoutMs);
    try {
      await this.#connection.write(new TextEncoder().encode(request + body));
      let text = "";
      for (;;) {
        const length = await this.#connection.read(this.#buffer);
        if (length === null) return null;
        text += new TextDecoder().decode(this.#buffer.subarray(0, length));
        const end = text.indexOf("\r\n\r\n") + 4;
        const missing = Number(/content-length: (\d+)/i.exec(text)?.[1] ?? 0) - (text.length - end);
        if (end < 4 || missing > 0) continue;
        const etag = /etag: (\S+)/i.exec(text)?.[1] ?? "";
        return { status: Number(text.slice(9, 12)), etag, body: text.slice(end) };
      }
    } catch {
      return null; // It was closed, by either side.
    } finally {
      clearTimeout(timer);
    }
  }

  close(): void {
    try {
      this.#connection.close();
    } catch {
      // It is closed.
    }
  }
}

/** A client with one request at a time, who goes to another replica when one doesn't answer. */
export class StoreClient {
  readonly #name: string;
  readonly #ports: readonly number[];
  readonly #history: Operation[];
  #place: number;
  #connection: Connection | null = null;
  #count = 0;
  /** What it has read last of each key. */
  readonly #known = new Map<string, Pick<Answer, "etag" | "body">>();
  timeoutMs = REQUEST_TIMEOUT_MS;

  /** `place`: the first replica that it asks. `history`: where it writes everything down. */
  constructor(name: string, ports: readonly number[], place: number, history: Operation[]) {
    this.#name = name;
    this.#ports = ports;
    this.#place = place;
    this.#history = history;
  }

  /** Asks for something at random. */
  async ask(key: string, random: Random): Promise<void> {
    const draw = random.below(10);
    const known = this.#known.get(key);
    if (draw < 4) await this.get(key);
    else if (draw < 7) await this.put(key);
    else if (draw < 9 || known === undefined) await this.replace(key, known);
    else await this.delete(key);
  }

  async get(key: string): Promise<void> {
    const asked: Asked = this.#note({ op: "get", key });
    const answer = await this.#request(asked, "GET", "", "");
    if (answer === null) return;
    asked.value = answer.status === 200 ? answer.body : null;
    this.#known.set(key, answer.status === 200 ? answer : { etag: "", body: "" });
  }

  async put(key: string): Promise<void> {
    const value = this.#newValue();
    const answer = await this.#request(this.#note({ op: "put", key, value }), "PUT", "", value);
    if (answer !== null) this.#known.set(key, { etag: answer.etag, body: value });
  }

  async delete(key: string): Promise<void> {
    await this.#request(this.#note({ op: "delete", key }), "DELETE", "", "");
    this.#known.delete(key);
  }

  /** Writes if the value is still the one that it has seen; or if there is none, if it has seen none. */
  async replace(key: string, known: Pick<Answer, "etag" | "body"> | undefined): Promise<void> {
    const value = this.#newValue();
    const isThere = known !== undefined && known.etag !== "";
    const asked = this.#note({ op: "cas", key, old: isThere ? known.body : null, value });
    const headers = isThere ? `If-Match: ${known.etag}\r\n` : "If-None-Match: *\r\n";
    const answer = await this.#request(asked, "PUT", headers, value);
    if (answer === null) return;
    asked.result = answer.status === 204;
    if (asked.result) this.#known.set(key, { etag: answer.etag, body: value });
    else this.#known.delete(key);
  }

  close(): void {
    this.#connection?.close();
    this.#connection = null;
  }

  /** Nobody else ever writes the same. */
  #newValue(): string {
    return `${this.#name}.${++this.#count}`;
  }

  #note(asked: Pick<Asked, "op" | "key" | "old" | "value">): Asked {
    const noted = { client: this.#name, ...asked, start: performance.now(), end: Infinity };
    this.#history.push(noted);
    return noted;
  }

  /** The answer; null if it isn't known what has happened, or nothing has. */
  async #request(
    asked: Asked,
    method: string,
    headers: string,
    body: string,
  ): Promise<Answer | null> {
    const connection = this.#connection ?? await this.#connect();
    const answer = await connection?.ask(method, asked.key, headers, body) ?? null;
    if (connection === null || answer?.status === 503) asked.failed = true;
    if (answer === null || answer.status > 500) {
      this.close();
      this.#place++;
      return null;
    }
    asked.end = performance.now();
    return answer;
  }

  async #connect(): Promise<Connection | null> {
    const port = this.#ports[this.#place % this.#ports.length]!;
    try {
      this.#connection = new Connection(
        await Deno.connect({ hostname: "127.0.0.1", port }),
        this.timeoutMs,
      );
    } catch {
      this.#connection = null; // Nobody is there.
    }
    return this.#connection;
  }
}
