/** Certificates and JWTs for real NATS servers. */

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { nkeys } from "@nats-io/transport-node";

/** Runs openssl in a folder. */
export async function openssl(folder: string, line: string): Promise<void> {
  const { success, stderr } = await new Deno.Command("openssl", {
    args: line.split(" "),
    cwd: folder,
  }).output();
  assert.ok(success, new TextDecoder().decode(stderr));
}

/**
 * Writes NAME.pem and NAME.key for `ca`, for its `server` and `client`, and for a self-signed
 * `outsider`. Returns a server's `tls` block with `more` in it.
 */
export async function makeCertificates(folder: string, more = ""): Promise<string> {
  const certify = (name: string) =>
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 " +
    `-subj /CN=${name} -keyout ${name}.key -out ${name}.pem`;
  for (const name of ["ca", "outsider"]) await openssl(folder, certify(name));
  for (const name of ["server", "client"]) {
    await openssl(
      folder,
      `${certify(name)} -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE ` +
        "-addext subjectAltName=IP:127.0.0.1",
    );
  }
  return `tls { cert_file: "${folder}/server.pem", key_file: "${folder}/server.key", ` +
    `ca_file: "${folder}/ca.pem"\n${more} }`;
}

type KeyPair = ReturnType<typeof nkeys.createUser>;

const UNLIMITED = { subs: -1, data: -1, payload: -1 };

/** An operator with one account that has JetStream. */
export class Operator {
  readonly #operator = nkeys.createOperator();
  readonly #system = nkeys.createAccount();
  readonly #account = nkeys.createAccount();

  /** The lines of a server's configuration. */
  get config(): string {
    const account = (keys: KeyPair, more: object) => {
      const limits = { ...UNLIMITED, conn: -1, imports: -1, exports: -1, leaf: -1, ...more };
      return `${keys.getPublicKey()}: "${sign(this.#operator, keys, { type: "account", limits })}"`;
    };
    return [
      `operator: "${sign(this.#operator, this.#operator, { type: "operator" })}"`,
      `system_account: ${this.#system.getPublicKey()}`,
      "resolver: MEMORY",
      "resolver_preload: {",
      account(this.#system, {}),
      account(this.#account, { disk_storage: -1, streams: -1, consumer: -1 }),
      "}",
    ].join("\n");
  }

  /**
   * The credentials file of a new user, as `nsc` writes it.
   *
   * @param exp When it expires, in seconds since the epoch.
   */
  creds(exp?: number): string {
    const user = nkeys.createUser();
    return [
      "-----BEGIN NATS USER JWT-----",
      sign(this.#account, user, { type: "user", ...UNLIMITED }, exp),
      "------END NATS USER JWT------",
      "",
      "************************* IMPORTANT *************************",
      "NKEY Seed printed below can be used to sign and prove identity.",
      "",
      "-----BEGIN USER NKEY SEED-----",
      seedOf(user),
      "------END USER NKEY SEED------",
      "",
    ].join("\n");
  }
}

/** The seed as text. */
export function seedOf(keys: KeyPair): string {
  return new TextDecoder().decode(keys.getSeed());
}

function sign(issuer: KeyPair, subject: KeyPair, nats: object, exp?: number): string {
  const claims = {
    iat: 1,
    exp,
    iss: issuer.getPublicKey(),
    sub: subject.getPublicKey(),
    nats: { ...nats, version: 2 },
  };
  const signed = [{ typ: "JWT", alg: "ed25519-nkey" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  return `${signed}.${Buffer.from(issuer.sign(Buffer.from(signed))).toString("base64url")}`;
}
