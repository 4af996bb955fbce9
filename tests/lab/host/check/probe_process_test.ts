import assert from "node:assert/strict";
import { type ProbePlan, type ProbeTarget } from "../../../../src/lab/host/check/probe_messages.ts";
import { runProbe } from "../../../../src/lab/host/check/probe_process.ts";
import type { PathUpdate } from "../../../../src/lab/protocol/messages.ts";
import { Authenticator } from "../../../../src/net/authenticator.ts";
import { cipherFromSecretLine, newSecret } from "../../../../src/net/secret_file.ts";
import { PeerHost } from "../../../../src/peer/host/peer_host.ts";
import { freePort } from "../../../free_ports.ts";
import { ioTest } from "../../../permissions.ts";
import { inTime } from "../../../waiter.ts";

const LOCAL = "127.0.0.1";

/** A probe in this process. */
class Probe implements AsyncDisposable {
  readonly #input = new TransformStream<Uint8Array, Uint8Array>();
  readonly #writer = this.#input.writable.getWriter();
  readonly #end: Promise<void>;
  readonly #lines: ReadableStreamDefaultReader<string>;

  constructor(plan: Pick<ProbePlan, "self" | "listen">, secret: string | null) {
    const lines = new TransformStream<string, string>({}, {}, { highWaterMark: Infinity });
    const print = lines.writable.getWriter();
    this.#lines = lines.readable.getReader();
    this.#end = runProbe(this.#input.readable, (line) => void print.write(line));
    void this.#send({ check: "c0ffee", sends: true, secret, ...plan });
  }

  start(...targets: readonly Omit<ProbeTarget, "host">[]): void {
    void this.#send({ targets: targets.map((target) => ({ host: LOCAL, ...target })) });
  }

  /** The next line. */
  async next<T>(): Promise<T> {
    return JSON.parse((await inTime(this.#lines.read(), "line from the probe")).value!);
  }

  /** Resolves when there are so many ends and arrivals. */
  async update(count: number): Promise<string[]> {
    const found = new Set<string>();
    while (found.size < count) {
      const { ends = [], arrived = [] } = await this.next<PathUpdate>();
      for (const [path, outcome] of ends) found.add(`${path} ${outcome}`);
      for (const [path, isLarge] of arrived) if (isLarge) found.add(`${path} arrived`);
    }
    return [...found].toSorted();
  }

  async #send(message: unknown): Promise<void> {
    await this.#writer.write(new TextEncoder().encode(`${JSON.stringify(message)}\n`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#writer.close();
    await this.#end;
  }
}

ioTest("probes find each other, and a peer that has a port already", () => findAll(null));
ioTest("they find one of a closed group too, by its secret", () => findAll(newSecret(null)));

async function findAll(secret: string | null): Promise<void> {
  const ports = [freePort(), freePort()];
  const listenAt = (port: number) =>
    (["udp", "tcp"] as const).map((transport) => ({ transport, host: "0.0.0.0", port }));
  const complaints: string[] = [];
  const peer = await PeerHost.open({
    authenticator: new Authenticator(
      secret === null ? null : cipherFromSecretLine(secret),
      ({ reason }) => complaints.push(reason),
    ),
    listen: { host: "0.0.0.0", port: 0 },
    controlPort: 0,
    topology: null,
    region: null,
    link: null,
  });
  const { port } = peer.udp;
  {
    await using first = new Probe({ self: 0, listen: listenAt(ports[0]!) }, secret);
    await using second = new Probe({ self: 1, listen: listenAt(ports[1]!) }, secret);
    await using third = new Probe({ self: 2, listen: listenAt(port).slice(0, 1) }, secret);
    assert.deepEqual(await first.next(), { taken: [] });
    assert.deepEqual(await second.next(), { taken: [] });
    const [taken] = listenAt(port);
    assert.deepEqual(await third.next(), { taken: [{ ...taken, answers: true }] });
    await using twin = new Probe({ self: 3, listen: listenAt(ports[1]!) }, secret);
    const all = listenAt(ports[1]!).map((each) => ({ ...each, answers: false }));
    assert.deepEqual(await twin.next(), { taken: all, sameAs: 1 });
    const isServed = false;
    const to = 1;
    first.start(
      { path: 0, transport: "udp", port: ports[1]!, to, isServed },
      { path: 1, transport: "tcp", port: ports[1]!, to, isServed },
      { path: 2, transport: "tcp", port: ports[1]!, to: 2, isServed },
      { path: 3, transport: "tcp", port: freePort(), to, isServed },
      { path: 4, transport: "udp", port, to: 2, isServed: true },
      { path: 5, transport: "tcp", port: peer.control.port, to: 2, isServed: true },
    );
    const ends = ["1 reached", "2 elsewhere", "3 refused", "4 reached", "5 reached"];
    await first.next();
    assert.deepEqual(await first.update(ends.length), ends);
    assert.deepEqual(await second.update(1), ["0 arrived"]);
  }
  assert.deepEqual([peer.strayDatagrams, complaints], [0, []]);
  await peer.close();
  // They are free again at once.
  for (const port of ports) Deno.listen({ hostname: LOCAL, port }).close();
}
