/**
 * Parses addresses: `HOST:PORT`, and `[::1]:PORT` for IPv6.
 *
 * ```ts
 * import { formatAddress } from "../../base/address.ts";
 * import { parseAddress } from "./address.ts";
 *
 * const address = parseAddress("[::1]:5678");
 * console.assert(address.host === "::1" && address.port === 5678);
 * console.assert(formatAddress(address) === "[::1]:5678");
 * ```
 */

import type { ValueParser } from "@optique/core/valueparser";
import { type Address, DEFAULT_MANAGER_PORT, formatAddress } from "../../base/address.ts";
import { quote } from "../quote.ts";
import { valueParser } from "./value_parser.ts";

const MAX_PORT = 65_535;
const HOST_AND_PORT = /^(\[[^\]]*\]|[^[\]]*):([^:]*)$/;
/** Matches a host without a port. A number alone is a port without a host. */
const BARE_HOST = /^(?!\d+$)(?:[\w.-]+|\[[^\]]*\])$/;
/**
 * Matches an optional scheme and trailing slash, which users copy from a browser or a config file.
 * The capture group is the text between them.
 */
const URL_PARTS = /^(?:(?:https?|tcp|udp):\/\/)?(.*?)\/?$/is;
const MAX_HOSTNAME_LENGTH = 253;
const HOSTNAME = /^(?!-)[A-Za-z0-9_-]{1,63}(?:\.[A-Za-z0-9_-]{1,63})*\.?$/;
const IPV4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;

/**
 * Parses `HOST:PORT` or `http://HOST:PORT/`. The port is a decimal number from `minPort` to 65535.
 * The host is a name, an IPv4 address, or an IPv6 address in brackets.
 *
 * @throws {SyntaxError} quoting the text, if it is anything else.
 */
export function parseAddress(text: string, minPort = 0): Address {
  const [, host, port] = HOST_AND_PORT.exec(URL_PARTS.exec(text)?.[1] ?? "") ?? [];
  if (host === undefined || port === undefined) {
    if (text.startsWith("[") && !text.includes("]")) {
      throw new SyntaxError(`${quote(text)} has no closing bracket: expected [IPV6]:PORT`);
    }
    const missingPart = /^\d+$/.test(text) ? "host" : "port";
    throw new SyntaxError(`${quote(text)} has no ${missingPart}: expected HOST:PORT`);
  }
  if (host === "") throw new SyntaxError(`${quote(text)} has no host: expected HOST:PORT`);
  return {
    host: host.startsWith("[") ? parseIpv6(host, text) : parseNameOrIpv4(host, text),
    port: parsePort(port, minPort, text),
  };
}

/**
 * Parses an address from a file, where host and port may be separate: `HOST PORT`, `HOST: PORT`.
 *
 * @throws {SyntaxError} like {@linkcode parseAddress}.
 */
export function parseLenientAddress(text: string, minPort = 1): Address {
  const tokens = text.split(/[\s,;]+/).filter((token) => token !== "" && token !== ":");
  const port = tokens.at(-1)?.replace(/^:/, "") ?? "";
  if (tokens.length < 2) return parseAddress(tokens[0] ?? "", minPort);
  if (tokens.length > 2 || !/^\d+$/.test(port) || /^[^:]+:\d+$/.test(tokens[0]!)) {
    throw new SyntaxError(`expected HOST:PORT, got ${quote(text)}`);
  }
  const host = tokens[0]!.replace(/(?<!:):$|\/$/, "");
  const isBareIpv6 = /^[^[/]*:[^/]*:/.test(host);
  return parseAddress(isBareIpv6 ? `[${host}]:${port}` : `${host}:${port}`, minPort);
}

/**
 * Parses one or more addresses from a file, each in any form that {@linkcode parseLenientAddress}
 * accepts.
 *
 * @throws {SyntaxError} like {@linkcode parseAddress}.
 */
export function parseLenientAddresses(text: string): Address[] {
  const tokensPerAddress: string[][] = [[]];
  for (const token of text.split(/[\s,;]+/).filter((token) => token !== "")) {
    const hasPort = /(?:^|:)\d+\/?$/.test(tokensPerAddress.at(-1)!.at(-1) ?? "");
    if (hasPort && !/^:?\d*$/.test(token)) tokensPerAddress.push([]);
    tokensPerAddress.at(-1)!.push(token);
  }
  if (tokensPerAddress.length === 1) return [parseLenientAddress(text)];
  return dedupeAddresses(tokensPerAddress.map((tokens) => parseLenientAddress(tokens.join(" "))));
}

/** A value parser for comma-separated addresses to connect to. */
export function connectAddresses(): ValueParser<"sync", readonly Address[]> {
  return valueParser<readonly Address[]>({
    metavar: "HOST:PORT",
    example: "127.0.0.1:5678",
    parse(text) {
      const parts = text.includes(",") ? text.split(",").map((part) => part.trim()) : [text];
      if (parts.length > 1 && parts.includes("")) {
        throw new SyntaxError(`${quote(text)} has an empty address: expected HOST:PORT,HOST:PORT`);
      }
      return dedupeAddresses(parts.map((part) => parseAddress(part, 1)));
    },
    format: (addresses) => addresses.map(formatAddress).join(","),
  });
}

function dedupeAddresses(addresses: readonly Address[]): Address[] {
  return [...new Map(addresses.map((address) => [formatAddress(address), address])).values()];
}

/** A value parser for an address to listen on. Port 0 means any free port. */
export function listenAddress(): ValueParser<"sync", Address> {
  return addressParser(0);
}

/** A value parser for an address to connect to. Port 0 is rejected. */
export function connectAddress(): ValueParser<"sync", Address> {
  return addressParser(1);
}

/** A value parser for a manager's address, whose port may be omitted. */
export function managerAddress(): ValueParser<"sync", Address> {
  return valueParser({
    metavar: "HOST[:PORT]",
    example: "127.0.0.1:5678",
    parse: (text) =>
      parseAddress(BARE_HOST.test(text) ? `${text}:${DEFAULT_MANAGER_PORT}` : text, 1),
    format: formatAddress,
  });
}

function addressParser(minPort: number) {
  return valueParser({
    metavar: "HOST:PORT",
    example: "127.0.0.1:5678",
    parse: (text) => parseAddress(text, minPort),
    format: formatAddress,
  });
}

function parsePort(digits: string, minPort: number, text: string): number {
  const port = /^\d{1,5}$/.test(digits) ? Number(digits) : NaN;
  if (port >= minPort && port <= MAX_PORT) return port;
  throw new SyntaxError(`${quote(text)} has no port from ${minPort} to ${MAX_PORT} after the host`);
}

function parseNameOrIpv4(host: string, text: string): string {
  if (host.includes(":")) {
    const hint = `write [${host}]${text.slice(host.length)}`;
    throw new SyntaxError(`${quote(text)} needs brackets around its IPv6 address: ${hint}`);
  }
  const isNumeric = /^[\d.]+$/.test(host);
  if (isNumeric ? IPV4.test(host) : HOSTNAME.test(host) && host.length <= MAX_HOSTNAME_LENGTH) {
    return host;
  }
  throw new SyntaxError(`${quote(host)} in ${quote(text)} is not a host name or an IP address`);
}

/** Returns the address without brackets, in the canonical form of URLs. */
function parseIpv6(host: string, text: string): string {
  if (URL.canParse(`http://${host}`)) return new URL(`http://${host}`).hostname.slice(1, -1);
  throw new SyntaxError(`${quote(host)} in ${quote(text)} is not an IPv6 address`);
}
