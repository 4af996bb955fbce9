/**
 * Probes on several hosts, which try the paths between them. There is one `ssh` session for each
 * host, however many paths there are.
 *
 * @module
 */

import { behindMark } from "../../../core/host/relay_frames.ts";
import { pause } from "../../../core/host/pause.ts";
import type { Millis } from "../../../core/protocol/process.ts";
import type { Path, PathNews } from "../../protocol/messages.ts";
import { PathResults } from "../../protocol/path_results.ts";
import { collect, lastLine, readLines } from "../child_output.ts";
import { endsWithin, type LabChild, type LabPlace, signalChild, typeInto } from "../lab_place.ts";
import { PROBE_WORDS } from "./probe_channel.ts";
import {
  type ProbeOrder,
  type ProbePlan,
  type ProbePort,
  type ProbeReady,
  type ProbeStarted,
  type ProbeTarget,
} from "./probe_messages.ts";

/** If there is still no news after each probe has sent to everybody this many times, there won't
 * be any. That takes three and a half seconds, or as long as busy hosts need: TCP repeats its first
 * packet after one and after three seconds. */
const QUIET_ROUNDS = 7;
/** How long a probe may say nothing. */
const SILENCE_MS: Millis = 30_000;
/** How long it may take to end. */
const END_MS: Millis = 3000;

/** A host with mpcomm on it. */
export interface ProbedHost {
  readonly place: LabPlace;
  /** The ports of its processes. */
  readonly listen: readonly ProbePort[];
  /** The secret of the processes that may have such ports already; null if there is none. */
  readonly secret: string | null;
}

/** What the probe of a host has found there. */
export interface FoundThere {
  /** Why there is no probe; null if there is one. */
  readonly trouble: string | null;
  readonly taken: ProbeReady["taken"];
  /** The number of the host that is the same machine; undefined if there is none. */
  readonly sameAs: number | undefined;
  /** How far its clock is ahead of this machine's, and by how much that may be wrong. */
  readonly clockMs: Millis;
  readonly clockErrorMs: Millis;
}

/** What all probes have found. */
export interface Probed {
  /** In the order of the hosts. */
  readonly hosts: readonly FoundThere[];
  /** What is known about the paths. */
  readonly paths: PathResults["all"];
}

/**
 * Tries paths between hosts. In the end, all ports are free again.
 *
 * @param onProgress Called with the number of paths that are done.
 */
export async function probeNetwork(
  hosts: readonly ProbedHost[],
  paths: readonly Path[],
  signal: AbortSignal,
  onProgress: (done: number, all: number) => void = () => {},
): Promise<Probed> {
  const check = crypto.randomUUID().replaceAll("-", "");
  const sends = paths.some(({ transport }) => transport === "udp");
  const probes = hosts.map(({ place, listen, secret }, self) =>
    new HostProbe(place, { check, self, listen, secret, sends })
  );
  const stop = () => probes.forEach((probe) => probe.kill());
  signal.addEventListener("abort", stop);
  try {
    await Promise.all(probes.map((probe) => probe.ready));
    const tried = paths.filter(({ from, to, transport, address }) =>
      probes[from]!.isThere && probes[to]!.mayHave(transport, address.port)
    );
    const results = new PathResults(tried);
    const targets = targetsOf(tried, probes);
    let heard = Promise.withResolvers<boolean>();
    for (const [self, probe] of probes.entries()) {
      if (!probe.isThere) continue;
      probe.start({ targets: targets.get(self) ?? [] }, (news) => {
        if (results.take(self, news)) probes.forEach((each) => each.quietRounds = 0);
        heard.resolve(true);
      });
    }
    while (!results.isComplete && !probes.every((probe) => probe.isQuiet)) {
      onProgress(results.settled, tried.length);
      const waiting = new AbortController();
      const silence = pause(SILENCE_MS, waiting.signal).then(() => false);
      const hasHeard = await Promise.race([heard.promise, silence]);
      waiting.abort();
      if (!hasHeard || signal.aborted) break;
      heard = Promise.withResolvers();
    }
    await Promise.all(probes.map((probe) => probe.end()));
    const known = results.all.filter(([{ from, to }]) =>
      probes[from]!.isThere && probes[to]!.isThere
    );
    return { hosts: probes.map(({ found }) => found), paths: known };
  } finally {
    signal.removeEventListener("abort", stop);
  }
}

/** What each host has to try, by its number. */
function targetsOf(
  paths: readonly Path[],
  probes: readonly HostProbe[],
): ReadonlyMap<number, readonly ProbeTarget[]> {
  const targets = new Map<number, ProbeTarget[]>();
  for (const [path, { from, to, transport, address }] of paths.entries()) {
    const isServed = probes[to]!.hasTaken(transport, address.port);
    const all = targets.getOrInsertComputed(from, () => []);
    all.push({ path, transport, ...address, to, isServed });
  }
  return targets;
}

/** The probe of a host, as seen from here. */
class HostProbe {
  readonly #child: LabChild;
  readonly #place: LabPlace;
  #ready: ProbeReady = { taken: [] };
  #trouble: string | null = null;
  #startedAt = 0;
  #clockMs: Millis = 0;
  #clockErrorMs: Millis = Infinity;
  #onNews: (news: PathNews) => void = () => {};
  #rounds = 0;
  #isEnding = false;
  /** How often it has sent to everybody since there was news. */
  quietRounds = 0;
  /** Resolves when it listens, or has failed. */
  readonly ready: Promise<void>;

  constructor(place: LabPlace, plan: ProbePlan) {
    this.#place = place;
    this.#child = place.spawn(PROBE_WORDS, {}, "piped");
    this.ready = this.#open(plan);
  }

  get isThere(): boolean {
    return this.#trouble === null;
  }

  get found(): FoundThere {
    const { taken, sameAs } = this.#ready;
    return {
      taken,
      sameAs,
      trouble: this.#trouble,
      clockMs: this.#clockMs,
      clockErrorMs: this.#clockErrorMs,
    };
  }

  /** Whether no more news is to be expected from it. */
  get isQuiet(): boolean {
    return !this.isThere || this.quietRounds >= QUIET_ROUNDS;
  }

  /** Whether another program has this port. */
  hasTaken(transport: string, port: number): boolean {
    return this.#ready.taken.some((each) => each.transport === transport && each.port === port);
  }

  /** Whether anything there would answer a probe at this port. */
  mayHave(transport: string, port: number): boolean {
    if (!this.isThere) return false;
    return !this.#ready.taken.some((each) =>
      each.transport === transport && each.port === port && transport === "udp" && !each.answers
    );
  }

  start(order: ProbeOrder, onNews: (news: PathNews) => void): void {
    this.#onNews = onNews;
    this.#startedAt = Date.now();
    void this.#tell(order);
  }

  /** Resolves when it has given its ports back. */
  async end(): Promise<void> {
    this.#isEnding = true;
    this.#place.askToEnd(this.#child);
    await endsWithin(this.#child, END_MS);
  }

  kill(): void {
    signalChild(this.#child, "SIGKILL");
  }

  async #open(plan: ProbePlan): Promise<void> {
    const ready = Promise.withResolvers<boolean>();
    const complaints = collect(this.#child.stderr);
    void readLines(ReadableStream.from(behindMark(this.#child.stdout)), (line) => {
      const message = JSON.parse(line);
      if ("taken" in message) {
        this.#ready = message as ProbeReady;
        ready.resolve(true);
      } else if ("clock" in message) this.#compare(message as ProbeStarted);
      else this.#hear(message);
    }).catch(() => {}).then(() => {
      ready.resolve(false);
      if (!this.#isEnding) this.#trouble = "it has ended";
      this.#onNews({});
    });
    let end = "it ended at once";
    const timer = setTimeout(() => {
      end = `it hasn't answered for ${SILENCE_MS / 1000} s`;
      ready.resolve(false);
    }, SILENCE_MS);
    await this.#tell(plan);
    const isReady = await ready.promise;
    clearTimeout(timer);
    if (isReady) return;
    this.kill();
    const { code } = await this.#child.status;
    const said = await complaints;
    const complaint = /unknown option/.test(said)
      ? "it is too old"
      : code === 0
      ? null
      : lastLine(said);
    this.#trouble = await this.#place.failure(code, said) ?? complaint ?? end;
  }

  #hear(news: PathNews): void {
    const { rounds = 0 } = news;
    this.quietRounds += rounds - this.#rounds;
    this.#rounds = rounds;
    this.#onNews(news);
  }

  #compare({ clock }: ProbeStarted): void {
    const now = Date.now();
    this.#clockErrorMs = (now - this.#startedAt) / 2;
    this.#clockMs = clock - (now + this.#startedAt) / 2;
  }

  async #tell(message: ProbePlan | ProbeOrder): Promise<void> {
    await typeInto(this.#child, `${JSON.stringify(message)}\n`);
  }
}
