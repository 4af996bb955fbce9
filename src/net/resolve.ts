/** Resolves host names to IP literals as the operating system does: `/etc/hosts` first. */

export interface ResolveOptions {
  /**
   * The address family: 4, 6, or 0 for either. A socket supports only one family, so a caller with
   * a bound socket passes that socket's family.
   *
   * @default {0}
   */
  readonly family?: 0 | 4 | 6;
  /**
   * How long to wait for the lookup. The operating system may take half a minute to notice that no
   * name server responds.
   *
   * @default {5000}
   */
  readonly timeoutMs?: number;
}

/** Each lookup blocks one of the runtime's threads, which file operations need too. */
export const MAX_CONCURRENT_LOOKUPS = 8;

/** How long to wait for a lookup if cached addresses are available as a fallback. */
const CACHED_NAME_TIMEOUT_MS = 1000;

const MAX_CACHED_NAMES = 2000;

interface Lookup {
  readonly done: PromiseWithResolvers<void>;
  /** The number of waiting callers. A queued lookup is dropped when the last one times out. */
  waiterCount: number;
}

/**
 * A resolver that bounds the cost of a failing name server. Concurrent callers share one lookup per
 * name, only a few lookups run at a time, and a lookup that fails or hangs yields the name's cached
 * addresses.
 */
export class Resolver {
  readonly #lookUp: (name: string) => Promise<readonly string[]>;
  readonly #runningLookups = new Map<string, Lookup>();
  readonly #queuedLookups = new Map<string, Lookup>();
  /** Each name's addresses, with the least recently resolved name first. */
  readonly #cache = new Map<string, readonly string[]>();

  constructor(lookUp: (name: string) => Promise<readonly string[]>) {
    this.#lookUp = lookUp;
  }

  /**
   * Returns all addresses of a host, which may already be an IP literal. IPv4 addresses come first,
   * so that all processes of a group choose the same address family.
   *
   * @throws {Error} naming the host, if no address of the requested family is known.
   */
  async resolve(host: string, options: ResolveOptions = {}): Promise<readonly string[]> {
    const { family = 0, timeoutMs = 5000 } = options;
    const literalFamily = isIP(host);
    if (literalFamily !== 0) {
      if (family === 0 || family === literalFamily) return [host];
      throw new Error(`${host} is not an IPv${family} address`);
    }

    const waitMs = this.#cache.has(host) ? Math.min(timeoutMs, CACHED_NAME_TIMEOUT_MS) : timeoutMs;
    const finishedInTime = await this.#refresh(host, waitMs);
    const addresses = this.#cache.get(host);
    if (addresses === undefined) {
      throw new Error(
        finishedInTime
          ? `Unknown host ${host}`
          : `No name server knows ${host} (${timeoutMs} ms passed)`,
      );
    }
    const matchingAddresses = addresses.filter((address) =>
      family === 0 || isIP(address) === family
    );
    if (matchingAddresses.length === 0) throw new Error(`Host ${host} has no IPv${family} address`);
    return matchingAddresses;
  }

  /** Returns the result of a name's last successful lookup, without starting another. */
  lastResolved(name: string): readonly string[] {
    return this.#cache.get(name) ?? [];
  }

  /** Looks up a name and updates the cache. Resolves to whether the lookup finished in time. */
  async #refresh(name: string, timeoutMs: number): Promise<boolean> {
    let lookup = this.#runningLookups.get(name) ?? this.#queuedLookups.get(name);
    if (lookup === undefined) {
      lookup = { done: Promise.withResolvers(), waiterCount: 0 };
      this.#queuedLookups.set(name, lookup);
      this.#startQueued();
    }
    const timeout = Promise.withResolvers<boolean>();
    const timer = setTimeout(() => timeout.resolve(false), timeoutMs);
    lookup.waiterCount++;
    const finishedInTime = await Promise.race([
      lookup.done.promise.then(() => true),
      timeout.promise,
    ]);
    clearTimeout(timer);
    if (--lookup.waiterCount === 0 && this.#queuedLookups.get(name) === lookup) {
      this.#queuedLookups.delete(name);
    }
    return finishedInTime;
  }

  #startQueued(): void {
    for (const [name, lookup] of this.#queuedLookups) {
      if (this.#runningLookups.size >= MAX_CONCURRENT_LOOKUPS) return;
      this.#queuedLookups.delete(name);
      this.#runningLookups.set(name, lookup);
      void this.#runLookup(name, lookup);
    }
  }

  async #runLookup(name: string, lookup: Lookup): Promise<void> {
    // An unknown name can't be distinguished reliably from an unreachable name server.
    const addresses = await this.#lookUp(name).catch(() => []);
    if (addresses.length > 0) {
      this.#cache.delete(name);
      this.#cache.set(name, [...new Set(addresses)].sort((a, b) => isIP(a) - isIP(b)));
      if (this.#cache.size > MAX_CACHED_NAMES) this.#cache.delete(this.#cache.keys().next().value!);
    }
    this.#runningLookups.delete(name);
    lookup.done.resolve();
    this.#startQueued();
  }
}

const SYSTEM_RESOLVER = new Resolver(async (name) => {
  // The operating system resolves "" to this machine.
  if (name === "") return [];
  const { lookup } = await import("node:dns/promises"); // Slow to load, rarely needed.
  return (await lookup(name, { all: true })).map(({ address }) => address);
});

/** {@linkcode Resolver.resolve} with the operating system's resolver. */
export function resolveAll(host: string, options: ResolveOptions = {}): Promise<readonly string[]> {
  return SYSTEM_RESOLVER.resolve(host, options);
}

/** {@linkcode Resolver.lastResolved} with the operating system's resolver. */
export function lastResolved(name: string): readonly string[] {
  return SYSTEM_RESOLVER.lastResolved(name);
}

/**
 * Returns the first address from {@linkcode resolveAll}. To connect to a host, use `resolveAll`
 * instead and try every address.
 */
export async function resolveHost(host: string, options: ResolveOptions = {}): Promise<string> {
  return (await resolveAll(host, options))[0]!;
}

const ZONE_SUFFIX = /%[\da-z.:-]+$/i;

/**
 * Returns the IP version of an address, or 0 for any other text. `node:net` has the same function,
 * but that module takes longer to load than everything else that most commands need.
 */
export function isIP(text: string): 0 | 4 | 6 {
  return isIPv4(text) ? 4 : isIPv6(text) ? 6 : 0;
}

/** Whether this is an IPv6 address, with or without a zone. */
export function isIPv6(text: string): boolean {
  const address = text.replace(ZONE_SUFFIX, "");
  return /^[\da-f:.]+$/i.test(address) && URL.canParse(`http://[${address}]`);
}

/**
 * Whether this is a dotted-quad IPv4 address. The URL parser also accepts other forms, such as
 * 127.1, but normalizes them, so they fail the comparison with the original text.
 */
function isIPv4(text: string): boolean {
  return /^\d[\d.]*\d$/.test(text) && URL.parse(`http://${text}`)?.hostname === text;
}
