/**
 * Reports nodes that advertise an address at which they can't be reached. The failure detector
 * misses them: their own messages keep them up, although no rumor reaches them.
 */

import { type Address, formatAddress, readAddress, unmapHost } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import { checkPort } from "../../net/port_check.ts";
import { isIP } from "../../net/resolve.ts";
import { describeAddressFault } from "../../net/udp_monitor.ts";
import type { Contact } from "../protocol/contacts.ts";
import { MAX_MEMBERS } from "../protocol/messages.ts";

/** One timeout could come from a pause of this process. */
const CHECK_COUNT = 2;
const CHECK_TIMEOUT_MS: Millis = 2500;

export class AddressChecker {
  readonly #warn: (reason: string) => void;
  readonly #checkPort: typeof checkPort;
  readonly #checkedAddresses = new Set<string>();
  readonly #closeController = new AbortController();

  constructor(warn: (reason: string) => void, check = checkPort) {
    this.#warn = warn;
    this.#checkPort = check;
  }

  /** Checks the sender's IP address, once, if its datagram came from another one. */
  observe({ name, address }: Contact, source: Address): void {
    const checked = this.#checkedAddresses;
    if (address === formatAddress(source)) return;
    if (checked.has(address) || checked.size >= MAX_MEMBERS) return;
    checked.add(address);
    const advertised = readAddress(address);
    const sourceHost = unmapHost(source.host);
    if (advertised === null || isIP(advertised.host) === 0 || advertised.host === sourceHost) {
      return;
    }
    void this.#check(name, advertised, sourceHost);
  }

  close(): void {
    this.#closeController.abort();
  }

  async #check(name: string, advertised: Address, sourceHost: string): Promise<void> {
    const { signal } = this.#closeController;
    for (let i = 0; i < CHECK_COUNT; i++) {
      const state = await this.#checkPort(advertised, CHECK_TIMEOUT_MS, signal);
      if (state !== "unreachable" || signal.aborted) return;
    }
    this.#warn(
      `${name} sends from ${sourceHost}, but advertises ${
        formatAddress(advertised)
      }, which doesn't ` +
        `answer over TCP, so it may miss rumors. If that address is ${
          describeAddressFault(advertised)
        }, ` +
        `correct it in ${name}'s machines file or --advertise, and restart ${name}. Otherwise open ` +
        `TCP and UDP port ${advertised.port} there`,
    );
  }
}
