/** The `--link` option, which describes an emulated link: `delay=40ms,loss=1%`. */

import type { ValueParser } from "@optique/core/valueparser";
import {
  combineLinks,
  formatLinkSpec,
  type LinkSpec,
  parseLinkSpec,
  PERFECT_LINK,
} from "../../net/emulation/link_spec.ts";
import { maybe } from "../options.ts";
import { valueParser } from "./value_parser.ts";

/** Declares `--link`. The help lists the syntax between `purpose` and `defaultNote`. */
export function linkOption(purpose: string, defaultNote = " (default: nothing)") {
  return maybe(
    "--link",
    link(),
    `${purpose}: delay=40ms, jitter=5ms, loss=1%, duplicate=1%, reorder=1%, or several of them, ` +
      `separated by commas${defaultNote}`,
  );
}

const LINK_PARAMETERS = ["delay", "jitter", "loss", "duplicate", "reorder"];

/** A value parser for a link's parameters. Omitted parameters stay unset. */
export function link(): ValueParser<"sync", Partial<LinkSpec>> {
  return valueParser({
    metavar: "LINK",
    example: "delay=40ms",
    parse: parseLinkSpec,
    format: (spec) => formatLinkSpec(combineLinks(PERFECT_LINK, spec)),
    *complete(prefix) {
      const typedItems = prefix.slice(0, prefix.lastIndexOf(",") + 1);
      for (const key of LINK_PARAMETERS) {
        if (!`,${typedItems}`.includes(`,${key}=`)) yield `${typedItems}${key}=`;
      }
    },
  });
}
