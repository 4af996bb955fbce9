/**
 * Where a store is, as people write it: a file, or `nats://HOST:PORT,HOST:PORT/NAME`.
 *
 * @module
 */

import type { ValueParser } from "@optique/core/valueparser";
import { inputError } from "../../core/cli/exit_codes.ts";
import { quote } from "../../core/cli/quote.ts";
import { parseAddress } from "../../core/cli/values/address.ts";
import { file } from "../../core/cli/values/path.ts";
import { formatAddress } from "../../core/protocol/address.ts";
import type { NatsPlace } from "../host/replication/nats_connection.ts";

/** The port and the name, unless the URL has others. */
const NATS_PORT = 4222;
const NAME = "mpcomm";

const SCHEME = /^([a-z][a-z\d+.-]+):\/\//i;

/** A value parser for either. A URL is read later, so that no complaint shows its password. */
export function storePlace(): ValueParser<"sync", string> {
  return { ...file(), metavar: "STORE" };
}

/**
 * Reads the URL of a replicated store; null if the text is the name of a file. Each server may have the
 * scheme again, as NATS' own tools want it. What the URL doesn't say about logging in comes from
 * their variables.
 *
 * @throws {UsageError} that names the option, and never a password.
 */
export function parseNatsPlace(
  option: string,
  text: string,
  variable = (name: string) => Deno.env.get(name) || undefined,
): NatsPlace | null {
  const scheme = SCHEME.exec(text)?.[1]?.toLowerCase();
  if (scheme === undefined && !/^nats:/i.test(text)) return null;
  try {
    if (scheme !== "nats" && scheme !== "tls") {
      throw new SyntaxError("expected a file, or nats://HOST:PORT,HOST:PORT,HOST:PORT");
    }
    let login: string | undefined;
    // A password may have commas and slashes, so it goes first.
    const rest = text.replace(
      /(^|,)\s*(?:nats|tls):\/\/(?:((?:(?!:\/\/).)*)@)?/gi,
      (_, comma, own) => {
        login ??= own;
        return comma;
      },
    );
    const [hosts = "", name = ""] = rest.replace(/\/(?=,)/g, "").split(/\/(.*)/s);
    return {
      servers: hosts.split(",").map((host) => parseServer(host.trim())),
      name: parseName(name.replace(/\/$/, "")),
      isTls: scheme === "tls",
      caFile: variable("NATS_CA"),
      ...parseLogin(login, variable),
    };
  } catch (error) {
    throw inputError(error, option);
  }
}

/** Its URL, without anything secret. */
export function formatNatsPlace({ servers, name, isTls }: NatsPlace): string {
  const path = name === NAME ? "" : `/${name}`;
  return `${isTls ? "tls" : "nats"}://${servers.map(formatAddress).join(",")}${path}`;
}

function parseServer(text: string) {
  if (text === "") {
    throw new SyntaxError("a server is missing: expected nats://HOST:PORT,HOST:PORT");
  }
  if (text.includes("@")) throw new SyntaxError("a user and a password go right after nats://");
  return parseAddress(/:[^\]]*$/.test(text) ? text : `${text}:${NATS_PORT}`, 1);
}

function parseName(text: string): string {
  if (/^[\w-]{0,64}$/.test(text)) return text || NAME;
  throw new SyntaxError(`${quote(text)} is no name for a group: use letters, digits, - and _`);
}

function parseLogin(login: string | undefined, variable: (name: string) => string | undefined) {
  if (login === undefined) {
    const [user, pass, token] = ["NATS_USER", "NATS_PASSWORD", "NATS_TOKEN"].map(variable);
    return { user, pass, token };
  }
  const [user, pass] = login.split(/:(.*)/s).map((part) =>
    part.replace(/(?:%[\da-f]{2})+/gi, decodeURIComponent)
  );
  return pass === undefined ? { token: user } : { user, pass };
}
