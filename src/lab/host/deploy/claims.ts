/**
 * Tracks which inventories use the processes that `mpcomm deploy` has started on a host.
 *
 * Inventories may share a host, and even a process. Each inventory that starts or reuses a process
 * claims the process with a line in `run/ROLE.claims`. The process keeps running until the last
 * claim is withdrawn.
 *
 * An inventory is recognised by its contents or its path, so an edited file and a colleague's copy
 * both match.
 */

import { shellQuote } from "../../../os/shell_quote.ts";

/** The identity of an inventory, as stored on the hosts. */
export interface Claim {
  /**
   * Hashes of the inventory file's contents and of its location. Either hash identifies the
   * inventory, so an edited file and a copy both count as the same inventory.
   */
  readonly keys: readonly [contents: string, place: string];
  readonly owner: string;
}

const KEY_HEX_DIGITS = 16;

/**
 * Creates the claim of an inventory.
 *
 * @param contents The inventory's hosts, as text.
 */
export async function createClaim(file: string, contents: string, manager: string): Promise<Claim> {
  const path = await Deno.realPath(file).catch(() => file); // The file may be a pipe.
  const user = Deno.env.get("USER") ?? Deno.env.get("LOGNAME");
  const origin = [...(user ? [user] : []), Deno.hostname()].join("@");
  const keys = await Promise.all([hashKey(contents), hashKey(origin, path)]);
  return {
    keys,
    owner: `${origin} with ${path} (manager ${manager})`.replaceAll(/\s/g, " "),
  };
}

async function hashKey(...parts: readonly string[]): Promise<string> {
  const bytes = new TextEncoder().encode(parts.join("\n"));
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
  return digest.toHex().slice(0, KEY_HEX_DIGITS);
}

/**
 * Returns the shell functions that manage claims on a host. A claim line has two keys and the
 * owner.
 *
 * @param isForced Whether to ignore other inventories' claims.
 */
export function claimFunctions({ keys, owner }: Claim, isForced: boolean): string {
  const ownPatterns = keys.map(shellQuote);
  // Break up the string "mpcomm-" with quotes, so that the deployment folder's name doesn't appear
  // on the script's command line, where the shell function `processes` would match it.
  const claimLine = shellQuote(`${keys.join(" ")} ${owner}`).replaceAll("mpcomm-", "mpcomm''-");
  return `
# Prints the claims on the process of role $1.
claims() {
  [ -f "run/$1.claims" ] || return
  while read -r line; do printf '%s\\n' "$line"; done <"run/$1.claims"
}
# Sets $ours if this inventory claims the process of role $1; lists the others in $other_owners.
read_claims() {
  ours='' other_owners='' since=''
  { read -r since <"run/$1.since"; } 2>/dev/null
  while read -r contents place text; do
    case "$contents $place $text" in
      '  ') ;;
      ${isForced ? "*" : ownPatterns.map((text) => `*${text}*`).join(" | ")}) ours=1 ;;
      *) other_owners="$other_owners\${other_owners:+ and }$text since $since" ;;
    esac
  done <<END
$(claims "$1")
END
}
# Withdraws the inventory's claim.
unclaim() {
  claims "$1" | grep -v -F ${
    isForced ? "-e ''" : ownPatterns.map((text) => `-e ${text}`).join(" ")
  } >run/claims.new
  mv run/claims.new "run/$1.claims"
}
claim() {
  unclaim "$1"
  printf '%s\\n' ${claimLine} | cat >>"run/$1.claims" || exit 1
}
`;
}
