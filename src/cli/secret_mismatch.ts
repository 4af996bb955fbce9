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
  const [here, there] = isLocal ? ["as this user", "as that process's user"] : ["here", "there"];
  if (reason === "sealed") {
    return `${peer} has a secret, and this process has none. To join it, ${
      share(there, here)
    } without ` +
      "--secret-file none or MPCOMM_SECRET_FILE=none";
  }
  if (reason === "open") {
    return `${peer} has no secret, like mpcomm 0.2.0 or with --secret-file none. To close the ` +
      `group, ${share(here, there)}, upgraded and without that option. To admit anybody instead, ` +
      "add --secret-file none here";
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
    ? ["as the user who has the group's secret", "as the other user"]
    : ["on the machine that has the group's secret", "on the other machine"];
  return `${problem}. If the group runs with --secret-file, give that option here too. Otherwise, ` +
    (isServer ? share(there, here) : share(owner, other));
}

function share(source: string, target: string): string {
  return `run 'mpcomm secret show' ${source}. Then, ${target}, paste the line that it prints ` +
    "(echo … | mpcomm secret set), and start mpcomm again";
}
