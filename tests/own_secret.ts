/** Lets code in a test's process talk to the commands that the test starts. */

import { existsSync } from "node:fs";
import { ownSecretPath } from "../src/cli/secret_option.ts";
import { Authenticator } from "../src/net/authenticator.ts";
import { cipherFromSecretLine, createSecretFile, newSecret } from "../src/net/secret_file.ts";

/** Returns an authenticator with the secret that commands use by default; see `state_home.ts`. */
export function ownAuthenticator(): Authenticator {
  const path = ownSecretPath();
  if (!existsSync(path)) createSecretFile(path, newSecret(null));
  return new Authenticator(cipherFromSecretLine(Deno.readTextFileSync(path)));
}

/** The same, as an option of a server or a client. */
export function ownSecret(): { readonly authenticator: Authenticator } {
  return { authenticator: ownAuthenticator() };
}

/** The arguments for a test that reads or writes the wire format itself. */
export const OPEN: readonly string[] = ["--secret-file", "none"];
