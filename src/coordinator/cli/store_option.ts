/** Parses the location of a store: a file, or `nats://HOST:PORT,HOST:PORT/NAME`. */

import type { ValueParser } from "@optique/core/valueparser";
import { type Address, formatAddress } from "../../base/address.ts";
import { inputError } from "../../cli/exit_codes.ts";
import { parseAddress } from "../../cli/values/address.ts";
import { file } from "../../cli/values/path.ts";
import type { NatsLocation } from "../host/replication/nats_connection.ts";
import type { FileVariable, NatsLogin } from "../host/replication/nats_login.ts";

/** Looks up an environment variable. Returns undefined if it is empty or unset. */
type EnvLookup = (name: string) => string | undefined;

export const DEFAULT_STORE = "coordinator.db";

const DEFAULT_NATS_PORT = 4222;
const DEFAULT_GROUP_NAME = "mpcomm";

const SCHEME = /^([a-z][a-z\d+.-]+):\/\//i;

/**
 * Returns the value parser for a store's file name or URL. The URL is parsed later, so that the
 * command-line parser's errors can't reveal its password.
 */
export function storeLocationParser(): ValueParser<"sync", string> {
  return { ...file(), metavar: "STORE" };
}

/**
 * Parses the URL of a replicated store. Returns null if the text is a file name. Each server in the
 * list may have its own scheme prefix, as the NATS tools require. Login settings that aren't in the
 * URL come from the environment variables of the NATS tools.
 *
 * @throws {UsageError} with a message that names the option, but never includes a password.
 */
export function parseNatsUrl(
  option: string,
  text: string,
  getEnv: EnvLookup = (name) => Deno.env.get(name) || undefined,
): NatsLocation | null {
  const scheme = SCHEME.exec(text)?.[1]?.toLowerCase();
  if (scheme === undefined && !/^nats:/i.test(text)) return null;
  try {
    if (scheme !== "nats" && scheme !== "tls") {
      throw new SyntaxError("expected a file, or nats://HOST:PORT,HOST:PORT,HOST:PORT");
    }
    let login: string | undefined;
    // A password may contain commas and slashes, so extract it first.
    const urlWithoutLogin = text.replace(
      /(^|,)\s*(?:nats|tls):\/\/(?:((?:(?!:\/\/).)*)@)?/gi,
      (_, comma, serverLogin) => {
        login ??= serverLogin;
        return comma;
      },
    );
    const [hosts = "", name = ""] = urlWithoutLogin.replace(/\/(?=,)/g, "").split(/\/(.*)/s);
    return {
      servers: hosts.split(",").map((host, index) => parseServer(host.trim(), index)),
      name: parseGroupName(name.replace(/\/$/, "")),
      isTls: scheme === "tls",
      isTlsFirst: parseBooleanVariable("NATS_TLS_FIRST", getEnv),
      ...parseLogin(login, getEnv),
    };
  } catch (error) {
    throw inputError(error, option);
  }
}

/** Formats the URL without credentials. */
export function formatNatsUrl({ servers, name, isTls }: NatsLocation): string {
  const path = name === DEFAULT_GROUP_NAME ? "" : `/${name}`;
  return `${isTls ? "tls" : "nats"}://${servers.map(formatAddress).join(",")}${path}`;
}

/**
 * Parses one server of a URL. Errors don't quote the text, since it may contain a password if the
 * user forgot the `@`.
 */
function parseServer(text: string, index: number): Address {
  if (text === "") {
    throw new SyntaxError("a server is missing: expected nats://HOST:PORT,HOST:PORT");
  }
  if (text.includes("@")) throw new SyntaxError("a user and a password go right after nats://");
  try {
    return parseAddress(/:[^\]]*$/.test(text) ? text : `${text}:${DEFAULT_NATS_PORT}`, 1);
  } catch (error) {
    const problem = /has no port from [^:]*/.exec((error as Error).message)?.[0] ?? "is malformed";
    throw new SyntaxError(
      `server ${index + 1} of the URL ${problem}: expected nats://[USER:PASSWORD@]HOST:PORT`,
    );
  }
}

function parseGroupName(text: string): string {
  if (/^[\w-]{0,64}$/.test(text)) return text || DEFAULT_GROUP_NAME;
  throw new SyntaxError(
    "the end of the URL isn't a valid group name: use up to 64 letters, digits, - and _",
  );
}

function parseBooleanVariable(name: string, getEnv: EnvLookup): boolean {
  const value = getEnv(name)?.trim() ?? "false";
  if (/^(?:true|yes|on|1)$/i.test(value)) return true;
  if (/^(?:false|no|off|0)$/i.test(value)) return false;
  throw new SyntaxError(`${name} must be true or false`);
}

/**
 * Combines the URL's login with the environment variables. A login in the URL overrides the
 * variables for the user, password and token.
 */
function parseLogin(login: string | undefined, getEnv: EnvLookup): NatsLogin {
  const pathsFromEnv = (...names: FileVariable[]) =>
    Object.fromEntries(names.map((name) => [name, getEnv(name)]).filter(([, path]) => path));
  const requireAtMostOne = (first: string, second: string) => {
    if (getEnv(first) && getEnv(second)) {
      throw new SyntaxError(`both ${first} and ${second} are set: unset one of them`);
    }
  };
  requireAtMostOne("NATS_CREDS", "NATS_NKEY");
  const keyFiles = pathsFromEnv("NATS_CREDS", "NATS_NKEY", "NATS_CERT", "NATS_KEY", "NATS_CA");
  if (login !== undefined) {
    const [user, pass] = login.split(/:(.*)/s).map((part) =>
      part.replace(/(?:%[\da-f]{2})+/gi, decodeURIComponent)
    );
    return pass === undefined ? { token: user, files: keyFiles } : { user, pass, files: keyFiles };
  }
  requireAtMostOne("NATS_PASSWORD", "NATS_PASSWORD_FILE");
  requireAtMostOne("NATS_TOKEN", "NATS_TOKEN_FILE");
  const user = getEnv("NATS_USER");
  const pass = getEnv("NATS_PASSWORD");
  const token = getEnv("NATS_TOKEN");
  if (user === undefined && getEnv("NATS_PASSWORD_FILE")) {
    throw new SyntaxError("NATS_PASSWORD_FILE is set, but NATS_USER isn't");
  }
  const secretFiles = pathsFromEnv("NATS_PASSWORD_FILE", "NATS_TOKEN_FILE");
  return { user, pass, token, files: { ...keyFiles, ...secretFiles } };
}
