/**
 * Files that describe regions and the links between them.
 *
 * ```text
 * # from  to  link: one way; also used for the way back, unless that has its own line
 * home    home    delay=0.2ms
 * home    office  delay=12ms,jitter=3ms,loss=0.5%
 * office  home    delay=30ms,jitter=9ms
 * ```
 *
 * See config_files/config_file.ts for the other accepted formats.
 */

import { combineLinks, parseLinkSpec, PERFECT_LINK } from "../net/emulation/link_spec.ts";
import { BUILT_IN_TOPOLOGIES } from "../net/emulation/topologies.ts";
import { createTopology, type DirectedLink, type Topology } from "../net/emulation/topology.ts";
import { describeFileError, readTextFile, withErrorLocation } from "../os/files.ts";
import { readEntries, type Warn } from "./config_files/config_file.ts";
import { type Entry, FileSchema } from "./config_files/file_schema.ts";
import { inputError, UsageError } from "./exit_codes.ts";
import { quote } from "./quote.ts";

/** Large enough for a full mesh of 150 regions. */
const MAX_FILE_BYTES = 2 ** 20;

/** A link's parameters, given either in separate columns or as `delay=40ms,loss=1%`. */
const LINK_PARAMETERS = ["delay", "jitter", "loss", "duplicate", "reorder"] as const;

type Field = "from" | "to" | "link" | typeof LINK_PARAMETERS[number];

const LINKS_SCHEMA = new FileSchema<Field>({
  fields: {
    from: ["source", "from region"],
    to: ["destination", "target", "to region"],
    link: [],
    delay: [],
    jitter: [],
    loss: [],
    duplicate: ["duplicates"],
    reorder: [],
  },
  columns: ["from", "to", "link"],
  freeTextFields: ["from", "to"],
  lists: ["links", "topology"],
  expected: "REGION REGION LINK, such as eu us delay=40ms",
});

/** Like {@linkcode loadTopology}, but reports a failure as a problem with `--topology`. */
export async function readTopologyOption(nameOrFile: string, warn?: Warn): Promise<Topology> {
  return await loadTopology(nameOrFile, warn).catch((error) => {
    throw inputError(error, "--topology");
  });
}

/**
 * Loads a built-in topology or a topology file. A built-in name takes precedence: to load a file
 * named `lan`, write `./lan`.
 *
 * @throws {SyntaxError} with file and line, if the file is malformed.
 * @throws {Error} if the file can't be read. If it doesn't exist, the message lists the built-in
 * topologies.
 */
export async function loadTopology(nameOrFile: string, warn?: Warn): Promise<Topology> {
  const builtIn = BUILT_IN_TOPOLOGIES.get(nameOrFile);
  if (builtIn !== undefined) return builtIn;
  await Deno.stat(nameOrFile).catch((error) => {
    if (!(error instanceof Deno.errors.NotFound)) {
      throw new Error(`${nameOrFile}: ${describeFileError(error)}`, { cause: error });
    }
    const names = [...BUILT_IN_TOPOLOGIES.keys()].join(", ");
    throw new Error(`No topology ${quote(nameOrFile)}: name a file or one of ${names}`, {
      cause: error,
    });
  });
  const text = await readTextFile(nameOrFile, MAX_FILE_BYTES);
  return await parseTopology(text, nameOrFile, warn);
}

/**
 * Parses lines of `REGION REGION LINK`. See {@linkcode parseLinkSpec} for LINK.
 *
 * @param fileName Used in error messages, and as the topology's name.
 * @throws {SyntaxError} if a line is invalid, a pair is repeated or missing, or the file has no
 * region. The message starts with the file, and the line if one applies: `topology.txt:3: ...`.
 */
export async function parseTopology(
  text: string,
  fileName: string,
  warn?: Warn,
): Promise<Topology> {
  const links = new Map<string, DirectedLink & { readonly line: number }>();
  for (const entry of await readEntries(text, fileName, LINKS_SCHEMA, { check: readLink, warn })) {
    const { line } = entry;
    const link = withErrorLocation(`${fileName}:${line}`, () => readLink(entry));
    const pair = `${link.from} ${link.to}`;
    const earlierLink = links.get(pair);
    if (earlierLink !== undefined) {
      throw new SyntaxError(`${fileName}:${line}: ${pair} is already on line ${earlierLink.line}`);
    }
    links.set(pair, { ...link, line });
  }
  return withErrorLocation(fileName, () => createTopology(fileName, links.values()));
}

function readLink(entry: Entry<Field>): DirectedLink {
  const parameters = LINK_PARAMETERS.flatMap((name) => {
    const value = entry.find(name);
    return value === undefined ? [] : [`${name}=${value}`];
  });
  const text = [entry.find("link") ?? "", ...parameters].join(" ");
  const [decimalCommaValue] = /(?<!\d)\d+,\d\S*/.exec(text) ?? [];
  if (decimalCommaValue !== undefined) {
    throw new SyntaxError(`write a decimal point, not a comma, in ${quote(decimalCommaValue)}`);
  }
  const parts = text.split(/[\s,;]+/).filter((part) => part !== "");
  if (parts.length === 0 || !parts[0]!.includes("=")) {
    throw new SyntaxError(`expected ${LINKS_SCHEMA.expected}, found ${quote(entry.text)}`);
  }
  const spec = Object.freeze(combineLinks(PERFECT_LINK, parseLinkSpec(parts.join(","))));
  return { from: parseRegion(entry.get("from")), to: parseRegion(entry.get("to")), spec };
}

/** Returns a region's name without a trailing colon, normalized to NFC. */
function parseRegion(text: string): string {
  const region = text.replace(/:$/, "").normalize();
  if (!/[\p{Cc}\p{Zl}\p{Zp}]/u.test(region)) return region;
  throw new SyntaxError(`${quote(region)} can't be the name of a region`);
}

/**
 * Like {@linkcode readTopologyOption}, for a topology that other processes will read too.
 *
 * @throws {UsageError} if the topology file is a pipe, or a file descriptor that only this process
 * has.
 */
export async function readSharedTopology(nameOrFile: string, warn: Warn): Promise<Topology> {
  const builtIn = BUILT_IN_TOPOLOGIES.get(nameOrFile);
  if (builtIn !== undefined) return builtIn;
  const info = await Deno.stat(nameOrFile).catch(() => null); // Loading the file will report any error.
  if (info?.isFifo || /^\/(?:dev\/stdin$|dev\/fd\/|proc\/self\/)/.test(nameOrFile)) {
    throw new UsageError(
      `--topology: ${nameOrFile}: must be readable by several processes, so save it to a file`,
    );
  }
  return await readTopologyOption(nameOrFile, warn);
}
