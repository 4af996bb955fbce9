/** Parsers for topology and region names. */

import type { ValueParser } from "@optique/core/valueparser";
import { AWS_2020, BUILT_IN_TOPOLOGIES } from "../../net/emulation/topologies.ts";
import { quote } from "../quote.ts";
import { completePath, parsePath } from "./path.ts";
import { valueParser } from "./value_parser.ts";

/** A value parser for the name of a built-in topology or a topology file. */
export function topology(): ValueParser<"sync", string> {
  return valueParser({
    metavar: "TOPOLOGY",
    example: "lan",
    parse: parsePath,
    format: String,
    complete: (prefix) => [...BUILT_IN_TOPOLOGIES.keys(), completePath(prefix, "file")],
  });
}

/**
 * Validates a region name. As in topology files, it has no whitespace or control characters. The
 * command checks whether the topology has this region.
 *
 * @throws {SyntaxError} if the name is empty, has such a character, or starts with a hyphen like an
 * option.
 */
export function parseRegion(text: string): string {
  if (/^(?!-)[^\s\p{Cc}]+$/u.test(text)) return text;
  throw new SyntaxError(`expected the name of a region, such as us-east-1, got ${quote(text)}`);
}

export function region(): ValueParser<"sync", string> {
  return valueParser({
    metavar: "REGION",
    example: "us-east-1",
    parse: parseRegion,
    format: String,
    complete: () => AWS_2020.regions,
  });
}
