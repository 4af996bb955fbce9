/** The options of UDP sockets: how they are given and passed to child processes, and their status. */

import { object } from "@optique/core/constructs";
import type { UdpStatus } from "../codec/udp_status.ts";
import type { SocketOptions, UdpPreference } from "../net/udp/udp_driver.ts";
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
    "How to send and receive datagrams: 'auto' uses Linux's batching system calls where they " +
      `work, and 'portable' never does (default: ${UDP_VARIABLE}, if it is set; otherwise auto)`,
  ),
});

/** The values of {@linkcode udpOptions}. */
export type UdpOptions = SocketOptions;

/**
 * Returns the socket options of a command line, completed from the environment.
 *
 * @throws {UsageError} if a variable is needed and invalid.
 */
export function resolveSocketOptions({ udp }: UdpOptions): Required<SocketOptions> {
  return { udp: udp ?? readPreferenceVariable() };
}

/** Returns the variables that pass the options to a child process. */
export function socketEnvironment({ udp = "auto" }: SocketOptions): Record<string, string> {
  return { [UDP_VARIABLE]: udp };
}

/** Returns the arguments that pass the options to a process on another host, without defaults. */
export function socketArguments({ udp = "auto" }: SocketOptions): string[] {
  return udp === "auto" ? [] : ["--udp", udp];
}

function readPreferenceVariable(): UdpPreference {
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
