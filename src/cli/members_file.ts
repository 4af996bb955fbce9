/**
 * Files that list a group's members and their addresses: the machines and peers files of all
 * commands.
 *
 * ```text
 * # name   address
 * alice    127.0.0.1:7001
 * bob      [::1]:7002       # another comment
 * ```
 *
 * See config_files/config_file.ts for the other accepted formats. This module is in the `cli` layer
 * because names and addresses have the same syntax as on the command line.
 */

import { type Address, formatAddress, isUnspecified } from "../base/address.ts";
import { withErrorLocation } from "../os/files.ts";
import { readEntries, type Warn } from "./config_files/config_file.ts";
import { type Entry, FileSchema } from "./config_files/file_schema.ts";
import { loadConfig } from "./config_files/load_config.ts";
import { quote } from "./quote.ts";
import { parseLenientAddress } from "./values/address.ts";
import { parseName } from "./values/keywords.ts";

export interface GroupMember {
  /** Unique in the file. */
  readonly name: string;
  /**
   * Unique in the file, with `localhost` counting as 127.0.0.1. Other aliases of one machine aren't
   * detected.
   */
  readonly address: Address;
}

const MAX_FILE_BYTES = 2 ** 20;

/** The default limit on a group's size. */
export const DEFAULT_MAX_MEMBERS = 200;

const MEMBERS_SCHEMA = new FileSchema({
  fields: {
    name: ["node", "machine", "peer", "member", "process", "id"]
      .flatMap((word) => [word, `${word} name`, `${word} id`]),
    address: [
      "addr",
      "HOST:PORT",
      "endpoint",
      "url",
      "ip",
      "IP address",
      "ipv4",
      "ipv6",
    ],
    host: ["host name", "server"],
    port: ["port number", "udp port"],
  },
  columns: ["name", "address"],
  allowsUnknownFields: true,
  lists: ["peers", "machines", "members", "nodes", "hosts", "processes", "participants", "group"],
  expected: "NAME HOST:PORT",
});

type MemberEntry = Entry<"name" | "address" | "host" | "port">;

/** Matches text that can only be an address, not a name. */
const ADDRESS_PATTERN = /^(?:localhost|\d+(?:\.\d+){3}|\[.*\]|.*:\d+)$/;

/**
 * Reads a members file.
 *
 * @throws {SyntaxError} with file and line, if the file is malformed.
 * @throws {Error} naming the file, if it can't be read.
 */
export async function loadMembers(
  path: string,
  maxMembers = DEFAULT_MAX_MEMBERS,
  warn?: Warn,
): Promise<readonly GroupMember[]> {
  const parse = (text: string) => parseMembers(text, path, maxMembers, warn);
  return await loadConfig("machines", path, MAX_FILE_BYTES, parse);
}

/**
 * Parses a members file.
 *
 * @param fileName Used in error messages.
 * @returns At least one member, in file order.
 * @throws {SyntaxError} if an entry is invalid, a name or an address is repeated, or there are no
 * members or too many. The message starts with file and line: `peers.txt:3: ...`.
 */
export async function parseMembers(
  text: string,
  fileName: string,
  maxMembers = DEFAULT_MAX_MEMBERS,
  warn?: Warn,
): Promise<readonly GroupMember[]> {
  const members: GroupMember[] = [];
  const seenMembers = new Map<string, GroupMember & { readonly line: number }>(); // By name and by address.
  let firstMember: RawMember | undefined;
  const check = (entry: MemberEntry) => validateMember(parseRawMember(entry), new Map());
  for (const entry of await readEntries(text, fileName, MEMBERS_SCHEMA, { check, warn })) {
    const member = withErrorLocation(`${fileName}:${entry.line}`, () => {
      const raw = parseRawMember(entry);
      firstMember ??= raw;
      // A line such as `lab1 ada 5000` is ambiguous, so all lines must use the same order.
      if (raw.isNameFirst !== firstMember.isNameFirst) {
        const leadingField = raw.isNameFirst ? "name" : "address";
        const difference = `unlike line ${firstMember.line}, this has the ${leadingField} first`;
        throw new SyntaxError(`${difference}: write NAME HOST:PORT on all lines`);
      }
      return validateMember(raw, seenMembers);
    });
    members.push(member);
    if (members.length > maxMembers) {
      throw new SyntaxError(`${fileName}:${entry.line}: a group has at most ${maxMembers} members`);
    }
  }
  if (members.length === 0) throw new SyntaxError(`${fileName}: lists no members`);
  return members;
}

/** A member before validation. */
interface RawMember {
  readonly name: string;
  readonly address: string;
  readonly isNameFirst: boolean;
  readonly line: number;
}

/**
 * Separates the name from the address, which may come first, as in `/etc/hosts`. If an entry has
 * both an address and a host but no name, the host serves as the name.
 */
function parseRawMember(entry: MemberEntry): RawMember {
  const address = entry.find("address");
  const host = entry.find("host");
  // pandas writes 7001.0 if the column has an empty cell.
  const port = entry.find("port")?.replace(/^(\d+)\.0$/, "$1");
  const addressText = address ?? host ?? entry.get("address");
  const name = entry.find("name") ?? (address && host) ?? entry.get("name");
  const { line } = entry;
  if (port !== undefined) {
    return { name, address: `${addressText} ${port}`, isNameFirst: true, line };
  }
  if (/^\d+$/.test(addressText)) {
    throw new SyntaxError(`expected ${MEMBERS_SCHEMA.expected}, found ${quote(entry.text)}`);
  }
  const words = addressText.split(/[\s,;]+/);
  const [candidateName, ...extraWords] = words.filter((word) => !/^\d+$/.test(word));
  if (
    !ADDRESS_PATTERN.test(name) || candidateName === undefined || extraWords.length > 0 ||
    ADDRESS_PATTERN.test(candidateName)
  ) {
    return { name, address: addressText, isNameFirst: true, line };
  }
  const otherWords = words.filter((word) => word !== candidateName);
  return {
    name: candidateName,
    address: [name, ...otherWords].join(" "),
    isNameFirst: false,
    line,
  };
}

/** Validates a member and adds it to `seenMembers`. Throws on a duplicate name or address. */
function validateMember(
  raw: RawMember,
  seenMembers: Map<string, GroupMember & { readonly line: number }>,
): GroupMember {
  const name = parseName(raw.name);
  const address = parseLenientAddress(raw.address);
  if (isUnspecified(address.host)) {
    throw new SyntaxError(
      `${address.host} isn't an address that others can send to: write the machine's own address`,
    );
  }
  const nameOwner = seenMembers.get(name);
  if (nameOwner !== undefined) {
    throw new SyntaxError(`${name} is already on line ${nameOwner.line}`);
  }
  const formattedAddress = formatAddress(address);
  const addressKey = ` ${formattedAddress.toLowerCase().replace(/^localhost:/, "127.0.0.1:")}`;
  const addressOwner = seenMembers.get(addressKey);
  if (addressOwner !== undefined) {
    const earlierAddress = formatAddress(addressOwner.address);
    const aliasNote = earlierAddress.toLowerCase() === formattedAddress.toLowerCase()
      ? ""
      : `the same as ${earlierAddress}, `;
    throw new SyntaxError(
      `${formattedAddress} is ${aliasNote}the address of ${addressOwner.name} on line ${addressOwner.line}`,
    );
  }
  const member = { name, address };
  seenMembers.set(name, { ...member, line: raw.line });
  seenMembers.set(addressKey, { ...member, line: raw.line });
  return member;
}
