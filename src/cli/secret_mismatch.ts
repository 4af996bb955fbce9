/** Explains that another process's secret differs, and what to type on each machine. */

import type { SecretMismatch } from "../net/authenticator.ts";
import { isOwnHost } from "../net/own_addresses.ts";
import { quote } from "./quote.ts";

/**
 * @param namedFile The file that this process was given instead of the user's own secret.
 * @param sudoUser Who has started this process with sudo.
 */
export function describeMismatch(
  { host, reason, isServer }: SecretMismatch,
  namedFile: string | undefined,
  sudoUser: string | undefined = Deno.uid() === 0 ? Deno.env.get("SUDO_USER") : undefined,
): string {
  const isLocal = isOwnHost(host);
  const peer = isLocal ? `a process on this machine (${host})` : host;
  const [here, there] = isLocal ? ["As this user", "As that process's user"] : ["Here", "There"];
  if (reason === "sealed") {
    return `${peer} has a secret, and this process has none. ${share(there, here)} without ` +
      "--secret-file none or MPCOMM_SECRET_FILE=none";
  }
  if (reason === "open") {
    return `${peer} has no secret, like mpcomm 0.2.0 or with --secret-file none. To admit it, ` +
      `upgrade it and drop that option. ${share(here, there)}. To admit anybody instead, add ` +
      "--secret-file none here";
  }
  const problem = `${peer} has another secret`;
  if (namedFile !== undefined) {
    return `${problem} than the one in ${quote(namedFile)}. Put the group's secret into each ` +
      "process's --secret-file, and start mpcomm again. Without that option, a process uses " +
      "~/.config/mpcomm/secret, which 'mpcomm secret set < FILE' replaces";
  }
  if (sudoUser && sudoUser !== "root") {
    return `${problem}. Under sudo, mpcomm uses root's secret. To use yours, add --secret-file ` +
      `~${sudoUser}/.config/mpcomm/secret`;
  }
  // Between equals, either side may be the one that is wrong.
  const [owner, other] = isLocal
    ? ["As the user who has the group's secret", "As the other user"]
    : ["On the machine that has the group's secret", "On the other machine"];
  return `${problem}. ${isServer ? share(there, here) : share(owner, other)}. If the group uses ` +
    "--secret-file, give that option here too";
}

function share(source: string, target: string): string {
  return `${source}, run 'mpcomm secret show'. ${target}, paste the line that it prints ` +
    "(echo … | mpcomm secret set), and start mpcomm again";
}
