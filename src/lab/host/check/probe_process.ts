/**
 * The network probe that runs on a host. It binds the ports of the host's processes, sends to the
 * other hosts' ports, and reports what arrives. It exits when its stdin is closed.
 */

import { loopbackIfWildcard } from "../../../base/address.ts";
import type { Millis } from "../../../base/process.ts";
import type { DatagramCipher } from "../../../codec/encryption/datagram_seal.ts";
import { SEALED_MARKER, SEALED_OVERHEAD_BYTES } from "../../../codec/encryption/envelope.ts";
import { SAFE_DATAGRAM_BYTES } from "../../../codec/tuples.ts";
import { decodeProbe, encodeProbe } from "../../../multicast/wire/probe_datagram.ts";
import { refuseOverlap } from "../../../net/overlapping_bind.ts";
import { isIPv6, resolveHost } from "../../../net/resolve.ts";
import { pause } from "../../../os/pause.ts";
import type { PathOutcome, PathUpdate } from "../../protocol/messages.ts";
import { readLines } from "../child_output.ts";
import type {
  ProbeCommand,
  ProbePlan,
  ProbePort,
  ProbeReady,
  ProbeStarted,
  ProbeTarget,
} from "./probe_messages.ts";

/** The interval for resending datagrams, since some may be lost. */
const ROUND_INTERVAL_MS: Millis = 500;
/** The timeout for a process on this host to reply to a probe, even if the host is busy. */
const REPLY_TIMEOUT_MS: Millis = 2000;
/**
 * A server that sends no greeting within this time is reported as an unrelated program. If the host
 * was merely busy and the greeting arrives later, the outcome is corrected.
 */
const GREETING_TIMEOUT_MS: Millis = 3000;
/** Results within this interval are reported in one batch. */
const REPORT_BATCH_MS: Millis = 5;
/** The path index of datagrams that the probe sends to its own host. */
const LOCAL_PATH_INDEX = 999_999_999;
/** The probe releases its ports after this time, in case the lab has been suspended. */
const MAX_LIFETIME_MS: Millis = 120_000;

/** Runs a probe until its input ends. */
export async function runProbe(
  input: ReadableStream<Uint8Array>,
  print: (line: string) => void,
): Promise<void> {
  const stopController = new AbortController();
  let probe: ProbeProcess | undefined;
  const inputEnded = readLines(input, (line) => {
    const message = JSON.parse(line);
    if (probe === undefined) {
      probe = new ProbeProcess(message, print, stopController.signal);
      void probe.open();
    } else {
      probe.start(message);
    }
  });
  await Promise.race([inputEnded, pause(MAX_LIFETIME_MS, stopController.signal)]);
  stopController.abort();
  probe?.close();
}

class ProbeProcess {
  readonly #plan: ProbePlan;
  readonly #print: (line: string) => void;
  readonly #stopSignal: AbortSignal;
  readonly #listeners: Deno.TcpListener[] = [];
  readonly #connections = new Set<Deno.TcpConn>();
  #socket!: Deno.DatagramConn;
  /**
   * Encrypts datagrams for deployed processes. Datagrams between probes aren't encrypted, because a
   * handshake needs both directions, and probes test each direction separately.
   */
  #cipher: DatagramCipher<Deno.NetAddr> | null = null;
  readonly #deployedPathsByAddress = new Map<string, number>();
  #pendingOutcomes: [path: number, outcome: PathOutcome][] = [];
  #pendingArrivals: [path: number, isLarge: boolean][] = [];
  #roundCount = 0;
  #isReportScheduled = false;
  /** Called when a process on this host replies. */
  #onLocalReply: () => void = () => {};

  constructor(plan: ProbePlan, print: (line: string) => void, stop: AbortSignal) {
    this.#plan = plan;
    this.#print = print;
    this.#stopSignal = stop;
  }

  /** Binds the ports, and reports those that are in use. */
  async open(): Promise<void> {
    const taken: ProbeReady["taken"][number][] = [];
    let sameAs: number | undefined;
    const udpPort = this.#plan.listen.find(({ transport }) => transport === "udp");
    const isFree = this.#openSocket(udpPort);
    await this.#initCipher();
    void this.#runReceiveLoop();
    if (udpPort !== undefined && !isFree) {
      const answers = this.#plan.sends && await this.#repliesToProbes(udpPort);
      taken.push({ ...udpPort, answers });
      if (!answers) sameAs = await this.#findLocalProbe(udpPort);
    }
    for (const port of this.#plan.listen) {
      if (port.transport === "udp") continue;
      try {
        await refuseOverlap(port.host, port.port);
        const listener = Deno.listen({ hostname: port.host, port: port.port });
        this.#listeners.push(listener);
        void this.#acceptAndGreet(listener);
      } catch {
        taken.push({ ...port, answers: false });
      }
    }
    this.#print(JSON.stringify({ taken, sameAs } satisfies ProbeReady));
  }

  /** Starts testing all targets. */
  start({ targets }: ProbeCommand): void {
    this.#print(JSON.stringify({ clock: Date.now() } satisfies ProbeStarted));
    const { self } = this.#plan;
    // Each host starts with a different target, to spread the load.
    const laterTargets = targets.filter(({ to }) => to > self);
    const rotatedTargets = [...laterTargets, ...targets.filter(({ to }) => to <= self)];
    for (const target of rotatedTargets) if (target.transport === "tcp") void this.#connect(target);
    void this.#runSendLoop(rotatedTargets.filter(({ transport }) => transport === "udp"));
  }

  close(): void {
    for (const resource of [...this.#connections, ...this.#listeners, this.#socket]) {
      resource?.close();
    }
  }

  /** Binds the UDP port and returns true, or falls back to any free port and returns false. */
  #openSocket(udpPort: ProbePort | undefined): boolean {
    const hostname = udpPort?.host ?? "0.0.0.0";
    try {
      this.#socket = Deno.listenDatagram({ transport: "udp", hostname, port: udpPort?.port ?? 0 });
      return true;
    } catch {
      this.#socket = Deno.listenDatagram({ transport: "udp", hostname, port: 0 });
      return false;
    }
  }

  async #initCipher(): Promise<void> {
    const { secret } = this.#plan;
    if (secret === null) return;
    const { cipherFromSecretLine } = await import("../../../net/secret_file.ts");
    this.#cipher = cipherFromSecretLine(secret).createDatagramCipher((datagram, to) => {
      this.#socket.send(datagram, to).catch((error) => {
        const path = this.#deployedPathsByAddress.get(addressKey(to));
        if (path !== undefined) this.#recordOutcome(path, classifyError(error));
      });
    });
  }

  /** Sends a probe datagram of the given size, in a form that a deployed process accepts. */
  async #sendToDeployedProcess(path: number, sizeBytes: number, to: Deno.NetAddr): Promise<void> {
    const { check } = this.#plan;
    const datagram = this.#cipher === null
      ? encodeProbe(check, path, sizeBytes)
      : this.#cipher.seal(
        encodeProbe(check, path, sizeBytes - SEALED_OVERHEAD_BYTES),
        to,
        performance.now(),
      );
    if (datagram !== null) await this.#socket.send(datagram, to);
  }

  /** Returns the index of the host whose probe holds this local port, if any. */
  async #findLocalProbe({ host, port }: ProbePort): Promise<number | undefined> {
    const signal = AbortSignal.any([this.#stopSignal, AbortSignal.timeout(REPLY_TIMEOUT_MS)]);
    try {
      using connection = await Deno.connect({ hostname: loopbackIfWildcard(host), port, signal });
      const timeout = pause(REPLY_TIMEOUT_MS, signal).then(() => "");
      const line = await Promise.race([readFirstLine(connection), timeout]);
      const greetingPrefix = this.#formatGreeting("");
      return line.startsWith(greetingPrefix)
        ? Number(line.slice(greetingPrefix.length))
        : undefined;
    } catch {
      return undefined;
    }
  }

  /** Returns whether a group process holds this local port and replies to probes. */
  async #repliesToProbes({ host, port }: ProbePort): Promise<boolean> {
    const hostname = loopbackIfWildcard(host);
    const replied = Promise.withResolvers<boolean>();
    this.#onLocalReply = () => replied.resolve(true);
    void pause(REPLY_TIMEOUT_MS, this.#stopSignal).then(() => replied.resolve(false));
    await this.#sendToDeployedProcess(LOCAL_PATH_INDEX, 0, { transport: "udp", hostname, port })
      .catch(() => {});
    const hasReplied = await replied.promise;
    this.#onLocalReply = () => {};
    return hasReplied;
  }

  async #acceptAndGreet(listener: Deno.TcpListener): Promise<void> {
    const greeting = new TextEncoder().encode(`${this.#formatGreeting(this.#plan.self)}\n`);
    for await (const connection of listener) {
      this.#connections.add(connection);
      void connection.write(greeting).catch(() => {}); // The client has already disconnected.
    }
  }

  #formatGreeting(hostIndex: number | ""): string {
    return `mpcomm probe ${this.#plan.check} ${hostIndex}`;
  }

  async #connect({ path, host, port, to, isServed }: ProbeTarget): Promise<void> {
    let connection: Deno.TcpConn;
    try {
      const hostname = await resolveHost(host);
      this.#reportResolved(path, host, hostname);
      connection = await Deno.connect({ hostname, port, signal: this.#stopSignal });
    } catch (error) {
      return this.#recordOutcome(path, classifyError(error));
    }
    this.#connections.add(connection);
    if (isServed) return this.#recordOutcome(path, "reached");
    const timer = setTimeout(() => this.#recordOutcome(path, "elsewhere"), GREETING_TIMEOUT_MS);
    const line = await readFirstLine(connection).catch(() => "");
    clearTimeout(timer);
    this.#recordOutcome(path, line === this.#formatGreeting(to) ? "reached" : "elsewhere");
  }

  /**
   * Sends to all targets in rounds. The first round sends only large datagrams; later rounds send
   * small ones too.
   */
  async #runSendLoop(targets: readonly ProbeTarget[]): Promise<void> {
    const family = isIPv6((this.#socket.addr as Deno.NetAddr).hostname) ? 6 : 4;
    const addresses = new Map<ProbeTarget, Deno.NetAddr>();
    await Promise.all(targets.map(async (target) => {
      try {
        const hostname = await resolveHost(target.host, { family });
        this.#reportResolved(target.path, target.host, hostname);
        const address = { transport: "udp", hostname, port: target.port } as const;
        addresses.set(target, address);
        if (target.isServed) this.#deployedPathsByAddress.set(addressKey(address), target.path);
      } catch {
        this.#recordOutcome(target.path, "unknown");
      }
    }));
    for (let i = 0; !this.#stopSignal.aborted; i++) {
      for (const [{ path, isServed }, address] of addresses) {
        for (const sizeBytes of i === 0 ? [SAFE_DATAGRAM_BYTES] : [SAFE_DATAGRAM_BYTES, 0]) {
          try {
            if (isServed) await this.#sendToDeployedProcess(path, sizeBytes, address);
            else await this.#socket.send(encodeProbe(this.#plan.check, path, sizeBytes), address);
          } catch (error) {
            if (this.#stopSignal.aborted) return;
            this.#recordOutcome(path, classifyError(error));
          }
        }
      }
      await pause(ROUND_INTERVAL_MS, this.#stopSignal);
      this.#roundCount = i + 1;
      this.#scheduleReport();
    }
  }

  async #runReceiveLoop(): Promise<void> {
    while (!this.#stopSignal.aborted) {
      let received: [Uint8Array, Deno.Addr];
      try {
        received = await this.#socket.receive();
      } catch {
        continue; // The socket is closed, or one of our earlier datagrams was refused.
      }
      const [datagram, from] = received;
      const bytes = datagram[0] === SEALED_MARKER
        ? this.#cipher?.receive(datagram, from as Deno.NetAddr, performance.now())
        : datagram;
      if (!(bytes instanceof Uint8Array)) continue;
      const probe = decodeProbe(bytes);
      if (probe?.checkId !== this.#plan.check) continue;
      const isLarge = datagram.length === SAFE_DATAGRAM_BYTES;
      if (probe.probeNumber === LOCAL_PATH_INDEX) this.#onLocalReply();
      else if (probe.isReply) {
        this.#recordOutcome(probe.probeNumber, isLarge ? "reached" : "small");
      } else {
        this.#pendingArrivals.push([probe.probeNumber, isLarge]);
        this.#scheduleReport();
      }
    }
  }

  #reportResolved(path: number, host: string, ip: string): void {
    if (ip === host || this.#stopSignal.aborted) return;
    const update: PathUpdate = { resolved: [[path, ip]], rounds: this.#roundCount };
    this.#print(JSON.stringify(update));
  }

  #recordOutcome(path: number, outcome: PathOutcome): void {
    if (this.#stopSignal.aborted) return;
    this.#pendingOutcomes.push([path, outcome]);
    this.#scheduleReport();
  }

  #scheduleReport(): void {
    if (this.#isReportScheduled) return;
    this.#isReportScheduled = true;
    setTimeout(() => {
      this.#isReportScheduled = false;
      const update: PathUpdate = {
        ends: this.#pendingOutcomes,
        arrived: this.#pendingArrivals,
        rounds: this.#roundCount,
      };
      this.#pendingOutcomes = [];
      this.#pendingArrivals = [];
      if (!this.#stopSignal.aborted) this.#print(JSON.stringify(update));
    }, REPORT_BATCH_MS);
  }
}

function addressKey({ hostname, port }: Deno.NetAddr): string {
  return `${hostname} ${port}`;
}

/**
 * Reads the first line from a connection. Stops reading once the text is longer than any greeting,
 * because an unrelated program may send data indefinitely.
 */
async function readFirstLine(connection: Deno.TcpConn): Promise<string> {
  const buffer = new Uint8Array(256);
  let text = "";
  while (!text.includes("\n") && text.length < buffer.length) {
    const bytesRead = await connection.read(buffer);
    if (bytesRead === null) return text;
    text += new TextDecoder().decode(buffer.subarray(0, bytesRead));
  }
  return text.split("\n", 1)[0]!;
}

/** Maps a send or connect error to an outcome. */
function classifyError(error: unknown): PathOutcome {
  if (error instanceof Deno.errors.ConnectionRefused) return "refused";
  if (error instanceof Deno.errors.PermissionDenied) return "unsent";
  if (error instanceof Deno.errors.TimedOut) return "closed";
  const { code } = error as NodeJS.ErrnoException;
  if (code === "EPERM" || code === "EACCES") return "unsent";
  // resolveHost's errors have no code.
  if (code === undefined && !/os error/.test(String(error))) return "unknown";
  return "unreachable";
}
