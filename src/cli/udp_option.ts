/** The `--udp` option, which chooses the system calls for datagrams, and the text of its status. */

import { object } from "@optique/core/constructs";
import type { UdpPreference, UdpStatus } from "../net/udp/udp_driver.ts";
import { inputError } from "./exit_codes.ts";
import { maybe } from "./options.ts";
import { escapeControls } from "./quote.ts";
import { type KeywordSet, parseKeyword, word } from "./values/keywords.ts";

/** The environment variable equivalent to `--udp`. */
export const UDP_VARIABLE = "MPCOMM_UDP";

const PREFERENCES: KeywordSet<UdpPreference> = {
  metavar: "MODE",
  noun: "UDP mode",
  keywords: ["auto", "portable"],
};

export const udpOptions = object("Datagrams", {
  udp: maybe(
    "--udp",
    word(PREFERENCES),
    "How to send and receive datagrams: 'auto' uses Linux's batching and offloads where they " +
      `work, and 'portable' never does (default: ${UDP_VARIABLE}, if it is set; otherwise auto)`,
  ),
});

/** The values of {@linkcode udpOptions}. */
export interface UdpOptions {
  readonly udp?: UdpPreference | undefined;
}

/**
 * Returns the value of the option, or else that of the variable.
 *
 * @throws {UsageError} if the variable is needed and invalid.
 */
export function resolveUdpPreference({ udp }: UdpOptions): UdpPreference {
  if (udp !== undefined) return udp;
  const text = Deno.env.get(UDP_VARIABLE) || "auto";
  try {
    return parseKeyword(text, PREFERENCES);
  } catch (error) {
    throw inputError(error, UDP_VARIABLE);
  }
}

/** Describes a status, such as `batched, receive buffer 8192 KiB`. */
export function describeUdp({ mode, fallbackReason, receiveBufferBytes }: UdpStatus): string {
  const reason = fallbackReason === null ? "" : ` (${fallbackReason})`;
  const buffer = receiveBufferBytes === null
    ? ""
    : `, receive buffer ${Math.round(receiveBufferBytes / 1024)} KiB`;
  return escapeControls(mode + reason + buffer);
}
