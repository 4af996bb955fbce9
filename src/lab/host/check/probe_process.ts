/**
 * A probe of the network, on a host: takes the ports of its processes, tries those of other hosts,
 * and reports what arrives where. It ends with its input.
 *
 * @module
 */

import { PATH_DATAGRAM_BYTES } from "../../../core/host/datagram_sizes.ts";
import { pause } from "../../../core/host/pause.ts";
import { isIPv6, resolveHost } from "../../../core/host/resolve.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import { SEALED_BEGINS, SEALED_EXTRA_BYTES } from "../../../core/wire/sealing/envelope.ts";
import type { DatagramSeal } from "../../../core/wire/sealing/datagram_seal.ts";
import { decodeProbe, encodeProbe } from "../../../multicast/wire/probe_datagram.ts";
import type { Outcome } from "../../protocol/messages.ts";
import { readLines } from "../child_output.ts";
import type {
  ProbeNews,
  ProbeOrder,
  ProbePlan,
  ProbePort,
  ProbeReady,
  ProbeStarted,
  ProbeTarget,
} from "./probe_messages.ts";

/** Datagrams are sent again at this interval: some are always lost. */
const ROUND_MS: Millis = 500;
/** How long a process on this host has to answer a probe. */
const ANSWER_MS: Millis = 300;
/** What hasn't said who it is after being connected for this long counts as another program,
 * unless it still does so later: a busy host may be slow. */
const GREETING_MS: Millis = 3000;
/** What has happened within this time is reported together. */
const GATHER_MS: Millis = 5;
/** The path to this host itself. */
const HERE = 999_999_999;
/** After this time it gives up its ports, because others may want them: the lab may be
 * suspended. */
const LONGEST_MS: Millis = 120_000;

/** Runs a probe until its input ends. */
export async function runProbe(
  input: ReadableStream<Uint8Array>,
  print: (line: string) => void,
): Promise<void> {
  const stop = new AbortController();
  let probe: ProbeProcess | undefined;
  const work = readLines(input, (line) => {
    const message = JSON.parse(line);
    if (probe === undefined) {
      probe = new ProbeProcess(message, print, stop.signal);
      void probe.open();
    } else {
      probe.start(message);
    }
  });
  await Promise.race([work, pause(LONGEST_MS, stop.signal)]);
  stop.abort();
  probe?.close();
}

class ProbeProcess {
  readonly #plan: ProbePlan;
  readonly #print: (line: string) => void;
  readonly #stop: AbortSignal;
  readonly #listeners: Deno.TcpListener[] = [];
  readonly #connections = new Set<Deno.TcpConn>();
  #socket!: Deno.DatagramConn;
  /** For what goes to processes of a deployment. Probes understand each other without: a handshake would need
   * both directions, and they try each alone. */
  #seal: DatagramSeal<Deno.NetAddr> | null = null;
  readonly #served = new Map<string, number>();
  #ends: [path: number, outcome: Outcome][] = [];
  #arrived: [path: number, isLarge: boolean][] = [];
  #rounds = 0;
  #isGathering = false;
  /** Called when a process on this host answers. */
  #onAnswer: () => void = () => {};

  constructor(plan: ProbePlan, print: (line: string) => void, stop: AbortSignal) {
    this.#plan = plan;
    this.#print = print;
    this.#stop = stop;
  }

  /** Takes the ports, and says which it can't have. */
  async open(): Promise<void> {
    const taken: ProbeReady["taken"][number][] = [];
    let sameAs: number | undefined;
    const udp = this.#plan.listen.find(({ transport }) => transport === "udp");
    const isFree = this.#openSocket(udp);
    await this.#openSeal();
    void this.#receiveAll();
    if (udp !== undefined && !isFree) {
      const answers = this.#plan.sends && await this.#isAnswered(udp);
      taken.push({ ...udp, answers });
      if (!answers) sameAs = await this.#probeAt(udp);
    }
    for (const port of this.#plan.listen) {
      if (port.transport === "udp") continue;
      try {
        const listener = Deno.listen({ hostname: port.host, port: port.port });
        this.#listeners.push(listener);
        void this.#greetAll(listener);
      } catch {
        taken.push({ ...port, answers: false });
      }
    }
    this.#print(JSON.stringify({ taken, sameAs } satisfies ProbeReady));
  }

  /** Tries all targets. */
  start({ targets }: ProbeOrder): void {
    this.#print(JSON.stringify({ clock: Date.now() } satisfies ProbeStarted));
    const { self } = this.#plan;
    // Each host begins with a different one, so that none gets everything at once.
    const later = targets.filter(({ to }) => to > self);
    const turned = [...later, ...targets.filter(({ to }) => to <= self)];
    for (const target of turned) if (target.transport === "tcp") void this.#connect(target);
    void this.#sendAll(turned.filter(({ transport }) => transport === "udp"));
  }

  close(): void {
    for (const each of [...this.#connections, ...this.#listeners, this.#socket]) each?.close();
  }

  /** Whether it has the port; otherwise it has another one. */
  #openSocket(udp: ProbePort | undefined): boolean {
    const hostname = udp?.host ?? "0.0.0.0";
    try {
      this.#socket = Deno.listenDatagram({ transport: "udp", hostname, port: udp?.port ?? 0 });
      return true;
    } catch {
      this.#socket = Deno.listenDatagram({ transport: "udp", hostname, port: 0 });
      return false;
    }
  }

  async #openSeal(): Promise<void> {
    const { secret } = this.#plan;
    if (secret === null) return;
    const { sealOf } = await import("../../../core/host/secret_file.ts");
    this.#seal = sealOf(secret).datagrams((datagram, to) => {
      this.#socket.send(datagram, to).catch((error) => {
        const path = this.#served.get(nameOf(to));
        if (path !== undefined) this.#end(path, outcomeOf(error));
      });
    });
  }

  /** Sends a probe of this many bytes, which a process of a deployment lets in. */
  async #sendToProcess(path: number, bytes: number, to: Deno.NetAddr): Promise<void> {
    const { check } = this.#plan;
    const datagram = this.#seal === null ? encodeProbe(check, path, bytes) : this.#seal.seal(
      encodeProbe(check, path, bytes - SEALED_EXTRA_BYTES),
      to,
      performance.now(),
    );
    if (datagram !== null) await this.#socket.send(datagram, to);
  }

  /** The host whose probe has this port of this machine; undefined if none has. */
  async #probeAt({ host, port }: ProbePort): Promise<number | undefined> {
    const signal = AbortSignal.any([this.#stop, AbortSignal.timeout(ANSWER_MS)]);
    try {
      using connection = await Deno.connect({ hostname: loopbackOf(host), port, signal });
      const late = pause(ANSWER_MS, signal).then(() => "");
      const said = await Promise.race([firstLine(connection), late]);
      const greeting = this.#greetingOf("");
      return said.startsWith(greeting) ? Number(said.slice(greeting.length)) : undefined;
    } catch {
      return undefined;
    }
  }

  /** Whether a process of a group has this port, one that answers probes. */
  async #isAnswered({ host, port }: ProbePort): Promise<boolean> {
    const hostname = loopbackOf(host);
    const answered = Promise.withResolvers<boolean>();
    this.#onAnswer = () => answered.resolve(true);
    void pause(ANSWER_MS, this.#stop).then(() => answered.resolve(false));
    await this.#sendToProcess(HERE, 0, { transport: "udp", hostname, port }).catch(() => {});
    const answers = await answered.promise;
    this.#onAnswer = () => {};
    return answers;
  }

  async #greetAll(listener: Deno.TcpListener): Promise<void> {
    const greeting = new TextEncoder().encode(`${this.#greetingOf(this.#plan.self)}\n`);
    for await (const connection of listener) {
      this.#connections.add(connection);
      void connection.write(greeting).catch(() => {}); // It has gone again.
    }
  }

  #greetingOf(host: number | ""): string {
    return `mpcomm probe ${this.#plan.check} ${host}`;
  }

  async #connect({ path, host, port, to, isServed }: ProbeTarget): Promise<void> {
    let connection: Deno.TcpConn;
    try {
      const hostname = await resolveHost(host);
      connection = await Deno.connect({ hostname, port, signal: this.#stop });
    } catch (error) {
      return this.#end(path, outcomeOf(error));
    }
    this.#connections.add(connection);
    if (isServed) return this.#end(path, "reached");
    const timer = setTimeout(() => this.#end(path, "elsewhere"), GREETING_MS);
    const said = await firstLine(connection).catch(() => "");
    clearTimeout(timer);
    this.#end(path, said === this.#greetingOf(to) ? "reached" : "elsewhere");
  }

  /** Sends to all, again and again: first large datagrams, then small ones too. */
  async #sendAll(targets: readonly ProbeTarget[]): Promise<void> {
    const family = isIPv6((this.#socket.addr as Deno.NetAddr).hostname) ? 6 : 4;
    const known = new Map<ProbeTarget, Deno.NetAddr>();
    await Promise.all(targets.map(async (target) => {
      try {
        const hostname = await resolveHost(target.host, { family });
        const address = { transport: "udp", hostname, port: target.port } as const;
        known.set(target, address);
        if (target.isServed) this.#served.set(nameOf(address), target.path);
      } catch {
        this.#end(target.path, "unknown");
      }
    }));
    for (let i = 0; !this.#stop.aborted; i++) {
      for (const [{ path, isServed }, address] of known) {
        for (const bytes of i === 0 ? [PATH_DATAGRAM_BYTES] : [PATH_DATAGRAM_BYTES, 0]) {
          try {
            if (isServed) await this.#sendToProcess(path, bytes, address);
            else await this.#socket.send(encodeProbe(this.#plan.check, path, bytes), address);
          } catch (error) {
            if (this.#stop.aborted) return;
            this.#end(path, outcomeOf(error));
          }
        }
      }
      await pause(ROUND_MS, this.#stop);
      this.#rounds = i + 1;
      this.#gather();
    }
  }

  async #receiveAll(): Promise<void> {
    while (!this.#stop.aborted) {
      let received: [Uint8Array, Deno.Addr];
      try {
        received = await this.#socket.receive();
      } catch {
        continue; // It is closed, or an earlier datagram of ours was refused.
      }
      const [datagram, from] = received;
      const bytes = datagram[0] === SEALED_BEGINS
        ? this.#seal?.receive(datagram, from as Deno.NetAddr, performance.now())
        : datagram;
      if (!(bytes instanceof Uint8Array)) continue;
      const probe = decodeProbe(bytes);
      if (probe?.check !== this.#plan.check) continue;
      const isLarge = datagram.length === PATH_DATAGRAM_BYTES;
      if (probe.path === HERE) this.#onAnswer();
      else if (probe.isAnswer) this.#end(probe.path, isLarge ? "reached" : "small");
      else {
        this.#arrived.push([probe.path, isLarge]);
        this.#gather();
      }
    }
  }

  #end(path: number, outcome: Outcome): void {
    if (this.#stop.aborted) return;
    this.#ends.push([path, outcome]);
    this.#gather();
  }

  #gather(): void {
    if (this.#isGathering) return;
    this.#isGathering = true;
    setTimeout(() => {
      this.#isGathering = false;
      const news: ProbeNews = { ends: this.#ends, arrived: this.#arrived, rounds: this.#rounds };
      this.#ends = [];
      this.#arrived = [];
      if (!this.#stop.aborted) this.#print(JSON.stringify(news));
    }, GATHER_MS);
  }
}

function nameOf({ hostname, port }: Deno.NetAddr): string {
  return `${hostname} ${port}`;
}

/** The address at which a machine reaches itself, of the same IP version. */
function loopbackOf(host: string): string {
  return isIPv6(host) ? "::1" : "127.0.0.1";
}

/** The first line that the other side sends, or its beginning if it is longer than any of a probe:
 * another program may send without end. */
async function firstLine(connection: Deno.TcpConn): Promise<string> {
  const buffer = new Uint8Array(256);
  let text = "";
  while (!text.includes("\n") && text.length < buffer.length) {
    const count = await connection.read(buffer);
    if (count === null) return text;
    text += new TextDecoder().decode(buffer.subarray(0, count));
  }
  return text.split("\n", 1)[0]!;
}

/** Why something could not be sent. */
function outcomeOf(error: unknown): Outcome {
  if (error instanceof Deno.errors.ConnectionRefused) return "refused";
  if (error instanceof Deno.errors.PermissionDenied) return "unsent";
  if (error instanceof Deno.errors.TimedOut) return "closed";
  const { code } = error as NodeJS.ErrnoException;
  if (code === "EPERM" || code === "EACCES") return "unsent";
  // resolveHost's errors have no code.
  if (code === undefined && !/os error/.test(String(error))) return "unknown";
  return "unreachable";
}
