/**
 * Turns the stderr of `ssh` into a one-line error that suggests a fix.
 *
 * ```ts
 * import { explainSshError } from "./ssh_errors.ts";
 *
 * console.assert(explainSshError("ssh: connect to host a port 22: Connection refused\n") ===
 *   "connect to host a port 22: Connection refused");
 * ```
 */

import { ipNote, privateNameHint } from "../../../net/named_hosts.ts";
import { resolveAll } from "../../../net/resolve.ts";
import { shellQuote } from "../../../os/shell_quote.ts";
import { extractErrorLine } from "../child_output.ts";

/** The exit code that means that ssh itself failed, rather than the command on the host. */
export const SSH_ERROR_EXIT_CODE = 255;

/**
 * Patterns of ssh's errors as of OpenSSH 9.2, each with a function that formats the explanation.
 * The first match wins.
 */
const ERROR_EXPLANATIONS: readonly (readonly [RegExp, (...match: string[]) => string])[] = [
  [
    /HOST IDENTIFICATION HAS CHANGED[^]*key in (.*):\d+$[^]*^Host key for (.*) has changed[^]*failed/m,
    (file, host) =>
      "its host key has changed since ssh last saw it: if that is right, remove the old one with " +
      `ssh-keygen -R ${shellQuote(host)}` +
      (file.endsWith("/.ssh/known_hosts") ? "" : ` -f ${shellQuote(file)}`),
  ],
  [
    /^Host key verification failed\.?\s+\S.*closed by/m,
    () => "ssh doesn't know the host key of its jump host: log in to that once",
  ],
  [
    /^Host key verification failed/m,
    () => "ssh doesn't know its host key: log in once, or use --accept-new-host-keys",
  ],
  [
    /^Permissions \d+ for '(.*)' are too open[^]*Permission denied/m,
    (file) => `ssh ignores a key that others can read: chmod 600 ${shellQuote(file)}`,
  ],
  [
    /Too many authentication failures/,
    () =>
      "too many authentication failures: tell ssh's configuration which key is right, with " +
      "IdentityFile and IdentitiesOnly yes",
  ],
  [
    /^(.*: Permission denied \(.*publickey.*\))\.?$/m,
    (message) =>
      `${message}: check the user and the key; for a .pem file or a key with a passphrase, ` +
      "run ssh-add KEY.pem first",
  ],
  [
    /Could not resolve hostname (.*?): (.*)$/m,
    (name, reason) => `can't resolve ${name} (${reason}): check the name and your network`,
  ],
  [
    /^channel \d+: open failed: (?:connect failed: )?(.*)$/m,
    (reason) => `its jump host can't connect to it: ${reason}`,
  ],
  [
    /Session open refused by peer|session request failed/i,
    () => "it allows too few sessions per connection: see MaxSessions in its sshd's configuration",
  ],
  [/^(.*: Bad configuration option: .*)$/m, (message) => message],
];

/** Follow-up errors that ssh prints when a proxy command, such as a jump host's, has failed. */
const FOLLOW_UP_ERROR_PATTERN = /^(kex_exchange_identification: |Connection closed by UNKNOWN )/;

/** Returns a one-line explanation of ssh's stderr, or null if stderr is empty. */
export function explainSshError(stderr: string): string | null {
  const text = stderr.replaceAll("\r", "");
  for (const [pattern, format] of ERROR_EXPLANATIONS) {
    const match = pattern.exec(text);
    if (match !== null) return format(...match.slice(1));
  }
  const causes = text.split("\n").filter((line) => !FOLLOW_UP_ERROR_PATTERN.test(line)).join("\n");
  return (extractErrorLine(causes) ?? extractErrorLine(text))?.replace(/^ssh: /, "") ?? null;
}

/** If ssh couldn't connect to a host name, adds what the name resolves to. */
export async function withResolvedHost(reason: string): Promise<string> {
  const [, host, rest] = /^connect to host (\S+)( port .*)/.exec(reason) ?? [];
  if (host === undefined) return reason;
  const ips = await resolveAll(host).catch(() => []);
  return `connect to host ${host}${ipNote(host, ips)}${rest}${privateNameHint(host, ips)}`;
}

/** Returns whether the error could come from a machine that is still booting. */
export function mayBeBooting(reason: string): boolean {
  return /refused|timed out|No route to host|Host is down|reset by|booting up/i.test(reason);
}
