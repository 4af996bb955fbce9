/** Explains that another process's secret differs, and what to type on each machine. */

import type { Millis } from "../base/process.ts";
import type { ReportedRefusal, SecretMismatch } from "../net/authenticator.ts";
import { isOwnHost } from "../net/own_addresses.ts";
import { quote } from "./quote.ts";

const PROBLEMS: Readonly<Record<ReportedRefusal, string>> = {
  foreign: "has another secret",
  open: "has no secret, like mpcomm 0.2.0 or with --secret-file none",
  sealed: "has a secret, and this process has none",
};

/** A newcomer is refused by all members at once, and needs to read the remedy only once. */
const REPEAT_REMEDY_AFTER_MS: Millis = 10_000;

/**
 * Returns a function that describes each mismatch that it is given.
 *
 * @param namedFile The file that this process was given instead of the user's own secret.
 * @param sudoUser Who has started this process with sudo.
 */
export function mismatchDescriber(
  namedFile: string | undefined,
  sudoUser: string | undefined = Deno.uid() === 0 ? Deno.env.get("SUDO_USER") : undefined,
): (mismatch: SecretMismatch) => string {
  let last = { remedy: "", at: 0 };
  return (mismatch) => {
    const { host, reason } = mismatch;
    const peer = isOwnHost(host) ? `a process on this machine (${host})` : host;
    const problem = `${peer} ${PROBLEMS[reason]}`;
    const remedy = describeRemedy(mismatch, namedFile, sudoUser);
    const now = performance.now();
    if (remedy === last.remedy && now < last.at + REPEAT_REMEDY_AFTER_MS) return problem;
    last = { remedy, at: now };
    return `${problem}. ${remedy}`;
  };
}

function describeRemedy(
  { host, reason, isServer }: SecretMismatch,
  namedFile: string | undefined,
  sudoUser: string | undefined,
): string {
  const isLocal = isOwnHost(host);
  const [here, there] = isLocal ? ["as this user", "as that process's user"] : ["here", "there"];
  const isSudo = sudoUser && sudoUser !== "root" && namedFile === undefined;
  const sudoNote = isSudo
    ? "Under sudo, mpcomm uses root's secret; for yours, add --secret-file " +
      `~${sudoUser}/.config/mpcomm/secret. `
    : "";
  if (reason === "open") {
    const step = namedFile === undefined
      ? share(here, there)
      : `give it a copy of ${quote(namedFile)} as --secret-file`;
    return `To close the group, first upgrade that process or drop its option, and ${step}. To ` +
      "admit anybody instead, use --secret-file none here";
  }
  if (reason === "foreign" && namedFile !== undefined) {
    return `This process has the one in ${quote(namedFile)}. Put the group's secret into each ` +
      "process's --secret-file, and start mpcomm again. Without that option, a process uses " +
      "~/.config/mpcomm/secret, which 'mpcomm secret set < FILE' replaces";
  }
  // Between equals, either side may be the one that is wrong.
  const [owner, other] = isLocal
    ? ["as the user who has the group's secret", "as the other user"]
    : ["on the machine that has the group's secret", "on the other machine"];
  return `${sudoNote}If the group runs with --secret-file, give that option here too. Otherwise, ` +
    (isServer || reason === "sealed" ? share(there, here) : share(owner, other)) +
    (reason === "sealed" ? " without --secret-file none or MPCOMM_SECRET_FILE=none" : "");
}

function share(source: string, target: string): string {
  return `run 'mpcomm secret show' ${source}. Then, ${target}, paste the line that it prints ` +
    "(echo … | mpcomm secret set) into a shell, and start mpcomm again";
}
