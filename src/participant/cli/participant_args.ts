/** The options of `mpcomm participant`, shared by the command and its lazily loaded runner. */

import type { Address } from "../../base/address.ts";
import type { Millis } from "../../base/process.ts";
import type { OutputOptions } from "../../cli/options.ts";
import type { SecretOptions } from "../../cli/secret_option.ts";
import type { ServiceOptions } from "../../cli/service.ts";

export interface ParticipantOptions extends SecretOptions, ServiceOptions, OutputOptions {
  readonly config?: string | undefined;
  readonly action?: string | undefined;
  readonly id?: string | undefined;
  readonly log?: string | undefined;
  readonly rotate?: number | "daily" | undefined;
  readonly coordinator?: readonly Address[] | undefined;
  readonly listen?: Address | undefined;
  readonly advertise?: Address | undefined;
  readonly noListen: boolean;
  readonly exec?: string | undefined;
  readonly takeOver: boolean;
  readonly timeout?: Millis | undefined;
  readonly stdin: boolean;
}

/** The hint for users who type commands after the options. */
export const EXEC_HINT = "pass commands with --exec, as in --exec 'join; msend hello'";

/**
 * Whether the command multicasts the lines of stdin. If no config file is given, the parser takes
 * the word `msend` for the config argument.
 */
export function isStdinSendMode({ config, action, stdin }: ParticipantOptions): boolean {
  return action !== undefined || stdin && config === "msend";
}
