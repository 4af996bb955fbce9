/**
 * The secret of a closed group and its file format: one line, the same for all members.
 *
 * ```ts
 * import { parseSecret, formatSecret } from "./secret.ts";
 *
 * const secret = new Uint8Array(32).fill(7);
 * console.assert(String(parseSecret(`# group 3\n${formatSecret(secret)}\n`)) === String(secret));
 * ```
 */

import { hkdfSync, scryptSync } from "node:crypto";
import { KEY_BYTES } from "./aead.ts";

const SECRET_PREFIX = "mpcomm-secret-1-";

/** Formats a secret as one line. */
export function formatSecret(secret: Uint8Array): string {
  return SECRET_PREFIX + secret.toBase64({ alphabet: "base64url", omitPadding: true });
}

/**
 * Parses a secret file, which may also have blank lines and `#` comments, or the line of `secret
 * show`. Returns the secret, or an error message.
 */
export function parseSecret(text: string): Uint8Array | string {
  const lines = text.replace(/echo (\S+) \| mpcomm secret set/, "$1").split(/\r\n|\n|\r/).map((
    line,
  ) => line.replace(/#.*/, "").trim());
  const [line, ...extraLines] = lines.filter((line) => line !== "");
  if (line === undefined) return "this file is empty: create a secret with mpcomm secret > FILE";
  if (!line.startsWith(SECRET_PREFIX)) {
    return "this isn't a secret: create one with mpcomm secret > FILE";
  }
  if (extraLines.length > 0) {
    return "this file has more than a secret in it: keep only the line with the secret";
  }
  try {
    const secret = Uint8Array.fromBase64(line.slice(SECRET_PREFIX.length), {
      alphabet: "base64url",
    });
    if (secret.length === KEY_BYTES) return secret;
  } catch {
    // The line is truncated or has invalid characters.
  }
  return "this secret is incomplete: copy the file again";
}

/**
 * Each guess at a passphrase costs 128 MiB and about half a second. These are the scrypt (RFC 7914)
 * parameters that OWASP recommends for storing passwords.
 */
const SCRYPT_COST = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 };

/**
 * Derives a secret from a passphrase. Every member must get the same result, so the salt is fixed.
 * An attacker can therefore test each guess against all groups, and only a long passphrase protects
 * against that.
 */
export function stretchPassphrase(passphrase: string): Uint8Array {
  const normalized = passphrase.normalize("NFKC").trim().replace(/\s+/g, " ");
  return new Uint8Array(scryptSync(normalized, "mpcomm passphrase 1", KEY_BYTES, SCRYPT_COST));
}

/** Derives the key for connections, which is independent of the datagram keys. */
export function deriveConnectionKey(secret: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", secret, "", "mpcomm connections 1", KEY_BYTES));
}
