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
 * `typed_files` says in which other ways people may write it. This module is in the `cli` layer because
 * names and addresses have the same syntax as on the command line.
 *
 * @module
 */

import { type Address, formatAddress, isUnspecified } from "../protocol/address.ts";
import { inContext, readTextFile } from "../host/files.ts";
import { quote } from "./quote.ts";
import { type Entry, FileKind } from "./typed_files/file_kind.ts";
import { readEntries, type Warn } from "./typed_files/typed_file.ts";
import { parseTypedAddress } from "./values/address.ts";
import { parseName } from "./values/words.ts";

/** A member of the group. */
export interface GroupMember {
  /** Unique in the file. */
  readonly name: string;
  /** Unique in the file as written, apart from `localhost`; other names for the same machine aren't
   * detected. */
  readonly address: Address;
}

/** The longest members file that is read, in bytes. */
const LONGEST_FILE_BYTES = 2 ** 20;

/** The most members that a group can have, unless told otherwise. */
export const MEMBERS_MAX = 200;

const MEMBERS = new FileKind({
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
  allowsOthers: true,
  lists: ["peers", "machines", "members", "nodes", "hosts", "processes", "participants", "group"],
  expected: "NAME HOST:PORT",
});

type MemberEntry = Entry<"name" | "address" | "host" | "port">;

/** What can only be an address. */
const ADDRESS = /^(?:localhost|\d+(?:\.\d+){3}|\[.*\]|.*:\d+)$/;

/**
 * Reads a file of at most `max` members.
 *
 * @throws {SyntaxError} If it is no such file; the message is one line with file and line.
 * @throws {Error} If it can't be read; the message is one line and names it.
 */
export async function loadMembers(
  path: string,
  max = MEMBERS_MAX,
  warn?: Warn,
): Promise<readonly GroupMember[]> {
  return await parseMembers(await readTextFile(path, LONGEST_FILE_BYTES), path, max, warn);
}

/**
 * Reads members from text.
 *
 * @param fileName What the messages are to call it.
 * @returns The members in the sequence of the file, at least one.
 * @throws {SyntaxError} If an entry is wrong, a name or an address comes twice, or there are none
 *   or too many; the message is one line with file and line: `peers.txt:3: ...`.
 */
export async function parseMembers(
  text: string,
  fileName: string,
  max = MEMBERS_MAX,
  warn?: Warn,
): Promise<readonly GroupMember[]> {
  const members: GroupMember[] = [];
  const taken = new Map<string, GroupMember & { readonly line: number }>(); // names and addresses
  let first: TypedMember | undefined;
  const check = (entry: MemberEntry) => checked(typedMember(entry), new Map());
  for (const entry of await readEntries(text, fileName, MEMBERS, { check, warn })) {
    const member = inContext(`${fileName}:${entry.line}`, () => {
      const typed = typedMember(entry);
      first ??= typed;
      // Of `lab1 ada 5000` alone, nobody knows which is the host.
      if (typed.isNameFirst !== first.isNameFirst) {
        const what = typed.isNameFirst ? "name" : "address";
        const difference = `unlike line ${first.line}, this has the ${what} first`;
        throw new SyntaxError(`${difference}: write NAME HOST:PORT on all lines`);
      }
      return checked(typed, taken);
    });
    members.push(member);
    if (members.length > max) {
      throw new SyntaxError(`${fileName}:${entry.line}: a group has at most ${max} members`);
    }
  }
  if (members.length === 0) throw new SyntaxError(`${fileName}: lists no members`);
  return members;
}

/** A member as it is written. */
interface TypedMember {
  readonly name: string;
  readonly address: string;
  readonly isNameFirst: boolean;
  readonly line: number;
}

/** Tells the name from the address, which may stand before it, as in `/etc/hosts`. If nothing but the
 * host has a name, this is the member's. */
function typedMember(entry: MemberEntry): TypedMember {
  const address = entry.find("address");
  const host = entry.find("host");
  const port = entry.find("port");
  const place = address ?? host ?? entry.get("address");
  const name = entry.find("name") ?? (address && host) ?? entry.get("name");
  const { line } = entry;
  if (port !== undefined) return { name, address: `${place} ${port}`, isNameFirst: true, line };
  if (/^\d+$/.test(place)) {
    throw new SyntaxError(`expected ${MEMBERS.expected}, found ${quote(entry.text)}`);
  }
  const words = place.split(/[\s,;]+/);
  const [other, ...more] = words.filter((word) => !/^\d+$/.test(word));
  if (!ADDRESS.test(name) || other === undefined || more.length > 0 || ADDRESS.test(other)) {
    return { name, address: place, isNameFirst: true, line };
  }
  const rest = words.filter((word) => word !== other);
  return { name: other, address: [name, ...rest].join(" "), isNameFirst: false, line };
}

/** Returns the member, unless an earlier one has its name or address. */
function checked(
  typed: TypedMember,
  taken: Map<string, GroupMember & { readonly line: number }>,
): GroupMember {
  const name = parseName(typed.name);
  const address = parseTypedAddress(typed.address);
  if (isUnspecified(address.host)) {
    throw new SyntaxError(
      `${address.host} isn't an address that others can send to: write the machine's own address`,
    );
  }
  const namesake = taken.get(name);
  if (namesake !== undefined) {
    throw new SyntaxError(`${name} is already on line ${namesake.line}`);
  }
  const written = formatAddress(address);
  const place = ` ${written.toLowerCase().replace(/^localhost:/, "127.0.0.1:")}`;
  const neighbour = taken.get(place);
  if (neighbour !== undefined) {
    const other = formatAddress(neighbour.address);
    const same = other.toLowerCase() === written.toLowerCase() ? "" : `the same as ${other}, `;
    throw new SyntaxError(
      `${written} is ${same}the address of ${neighbour.name} on line ${neighbour.line}`,
    );
  }
  const member = { name, address };
  taken.set(name, { ...member, line: typed.line });
  taken.set(place, { ...member, line: typed.line });
  return member;
}
