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
  const [here, there] = isLocal ? ["as this user", "as its user"] : ["here", "there"];
  if (reason === "sealed") {
    return `${peer} has a secret, and this process has none. ${share(there, here)}, without ` +
      "--secret-file none or MPCOMM_SECRET_FILE=none";
  }
  if (reason === "open") {
    return `${peer} has no secret: it runs with --secret-file none, or is mpcomm 0.2.0 and needs ` +
      `an upgrade. ${share(here, there)}. To let anybody in instead, add --secret-file none here`;
  }
  const problem = `${peer} has another secret`;
  if (namedFile !== undefined) {
    return `${problem} than the one in ${quote(namedFile)}. Copy the group's secret to each ` +
      "--secret-file, and start mpcomm again. For a process without that option, run " +
      "'mpcomm secret set < FILE'; its own secret is in ~/.config/mpcomm/secret";
  }
  if (isLocal && sudoUser && sudoUser !== "root") {
    return `${problem}. Under sudo, mpcomm uses root's. To use yours, add --secret-file ` +
      `~${sudoUser}/.config/mpcomm/secret`;
  }
  // Between equals, either side may be the one that is wrong.
  const remedy = isServer
    ? share(there, here)
    : share(
      isLocal ? "as the user who has the group's secret" : "on the machine with the group's secret",
      isLocal ? "as the other" : "on the other",
    );
  return `${problem}. ${remedy}. If the group uses --secret-file, give that option here too`;
}

function share(source: string, target: string): string {
  return `Run 'mpcomm secret show' ${source}. Paste the line that it prints ${target}, and ` +
    `start mpcomm again`;
}
