/**
 * The options of `mpcomm test` that exist only so that Maelstrom's command lines run. Those that
 * define a test, such as `--nemesis`, are in test_options.ts.
 */

import { object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { map, multiple, optional } from "@optique/core/modifiers";
import { option } from "@optique/core/primitives";
import type { OptionName } from "@optique/core/usage";
import { maybe, toggle } from "../../cli/options.ts";
import { keywordList, name, word } from "../../cli/values/keywords.ts";
import { wholeNumber } from "../../cli/values/numbers.ts";
import { file } from "../../cli/values/path.ts";
import { anyText } from "../../cli/values/value_parser.ts";
import { ELLE_MODELS } from "../../judge/checkers/isolation/levels.ts";
import { MAX_RUNS, WORKLOADS } from "../protocol/messages.ts";

const NO_SSH = "the nodes run on this machine";

/** Jepsen's options that mean nothing here, each with the reason. */
export const IGNORED_OPTIONS: Readonly<Record<string, string>> = {
  "--username": NO_SSH,
  "--password": NO_SSH,
  "--ssh-private-key": NO_SSH,
  "--strict-host-key-checking": NO_SSH,
  "--no-ssh": NO_SSH,
  "--leave-db-running": "the nodes are always stopped; --out keeps their logs",
  "--logging-json": "for JSON output, use --json",
};

const IGNORED_WITH_VALUE = ["--username", "--password", "--ssh-private-key"];

function modelListParser() {
  const keywords = [...ELLE_MODELS.keys()];
  const parser = keywordList({ metavar: "MODEL", noun: "consistency model", keywords });
  return { ...parser, parse: (list: string) => parser.parse(list.replace(/\s*,\s*/g, ",")) };
}

/** Declares an option that is accepted but not documented. Its value is whether it was given. */
function ignoredOption(name: OptionName) {
  return IGNORED_WITH_VALUE.includes(name)
    ? map(optional(option(name, anyText("TEXT"), { hidden: true })), (value) => value !== undefined)
    : option(name, { hidden: true });
}

export const maelstromOptions = object("Maelstrom's form", {
  workloadOption: optional(
    option(
      "-w",
      "--workload",
      word({ metavar: "WORKLOAD", noun: "workload", keywords: WORKLOADS }),
      {
        description: [text(
          "The workload (default: lin-kv). This option or --bin selects Maelstrom's rules and " +
            "defaults: 5 nodes with a client each, and 5 requests a second for 60s. Then --topology " +
            "also means --neighbors, --nodes takes names, and --availability takes 0.9",
        )],
      },
    ),
  ),
  bin: maybe("--bin", file(), "The program. All words that aren't options are its arguments"),
  nodeNames: multiple(option("-n", "--node", name(), { hidden: true })),
  nodesFile: optional(option("--nodes-file", file(), { hidden: true })),
  testCount: maybe(
    "--test-count",
    wholeNumber("K", { min: 1, max: MAX_RUNS }),
    "The same as --runs with --no-shrink",
  ),
  models: maybe("--consistency-models", modelListParser(), "Like --isolation, with Elle's names"),
  logStderr: toggle(["--log-stderr"], "Print each line of the nodes' stderr"),
  logNetSend: toggle(["--log-net-send"], "Print each message that is sent"),
  logNetRecv: toggle(["--log-net-recv"], "Print each message that arrives"),
  ignored: object(
    Object.fromEntries(
      Object.keys(IGNORED_OPTIONS).map((name) => [name, ignoredOption(name as OptionName)]),
    ),
  ),
});
