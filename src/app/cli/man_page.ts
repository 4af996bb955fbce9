/** The man page, generated from the same data as the help. */

import type { DocEntry, DocSection } from "@optique/core/doc";
import { formatMessage } from "@optique/core/message";
import { formatUsageTerm } from "@optique/core/usage";
import type { Command, CommandTable, Examples } from "../../cli/command.ts";
import { EXIT_CODES } from "../../cli/exit_codes.ts";
import { SECRET_VARIABLE } from "../../cli/secret_option.ts";
import type { Block, TermDefinition } from "../../cli/topics/topic.ts";
import { UDP_VARIABLE } from "../../cli/udp_option.ts";
import { CERTIFICATE_VARIABLES } from "../../os/runtime_variables.ts";
import { DATA_VARIABLE } from "../../tester/protocol/messages.ts";
import { FENCE_VARIABLE } from "../../token_ring/host/guard/guard_entry.ts";
import { optionSections, OUTPUT_SECTION_TITLE } from "./command_help.ts";
import {
  bold,
  escapeRoff,
  joinParts,
  pageTitle,
  paragraph,
  rawParagraph,
  section,
  subsection,
  synopsis,
  taggedParagraph,
  verbatim,
} from "./roff.ts";
import { relatedTopics, type TopicEntry, TOPICS } from "./topics.ts";

/** A term that is wider than this gets a line to itself. */
const MAX_TERM_COLUMNS = 19;

/** Environment variables that a user may set or read. */
export const ENVIRONMENT_VARIABLES: readonly TermDefinition[] = [
  ["NO_COLOR", "If set and not empty, output has no colours, as with --no-color."],
  ["TERM", "If set to 'dumb', input is read as plain lines, without line editing."],
  [
    FENCE_VARIABLE,
    "The lock's fencing token. Set by 'tokenring ... lock' for the command that it runs.",
  ],
  [
    DATA_VARIABLE,
    "A node's data folder, which survives a --restart. Set by 'mpcomm test' for the program " +
    "under test.",
  ],
  [
    SECRET_VARIABLE,
    "The file with the group's secret, or none for an open group, as with --secret-file.",
  ],
  [UDP_VARIABLE, "How datagrams are sent and received, as with --udp: auto or portable."],
  [
    "NATS_USER",
    "The user name for a coordinator's NATS login, with NATS_PASSWORD, unless the URL contains a " +
    "login.",
  ],
  ["NATS_PASSWORD", "The password of NATS_USER."],
  ["NATS_PASSWORD_FILE", "A file with that password."],
  ["NATS_TOKEN", "A token, instead of a user and a password."],
  ["NATS_TOKEN_FILE", "A file with that token."],
  ["NATS_CREDS", "A NATS credentials file, with a user's JWT and seed."],
  ["NATS_NKEY", "A file with the seed of a NATS user's nkey."],
  ["NATS_CERT", "The client certificate for NATS servers, in PEM format."],
  ["NATS_KEY", "The private key of NATS_CERT, unless it is in the same file."],
  [
    "NATS_TLS_FIRST",
    "If set to 'true', TLS starts before a NATS server's greeting (handshake_first).",
  ],
  ["NATS_CA", "The certificate of the CA that signed the NATS servers' certificates."],
  [
    "MPCOMM_DEBUG",
    "If set to 1, errors are printed with a stack trace.",
  ],
  [
    "MPCOMM_LAB_SILENCE",
    "How many milliseconds a lab's hosts wait for a heartbeat before they stop all of the lab's " +
    "processes (default: 7200000, two hours).",
  ],
  [
    "MPCOMM_PROGRAM_FEATURES",
    "The optional events that the program of 'mpcomm member' handles, separated by commas: " +
    "'applied' and 'expired'. The clients set it.",
  ],
  ["XDG_CONFIG_HOME", "The folder of your own secret, mpcomm/secret (default: ~/.config)."],
  [
    "XDG_STATE_HOME",
    "The state folder. It holds token ring votes, a manager's named groups, and the marker files " +
    "in which members record that their group has run (default: ~/.local/state).",
  ],
  [
    "XDG_CACHE_HOME",
    "Where the self-extracting executable unpacks itself (default: ~/.cache).",
  ],
  ["HOME", "The base of the default config, state and cache folders, and the playground's folder."],
  [
    "BROWSER",
    "The command that opens the playground instead of the default browser, or several to try, " +
    "separated as in PATH. The file replaces %s, or else is the last argument.",
  ],
  [
    "TMPDIR",
    "Where the executable unpacks itself if the cache folder isn't writable, or is writable by " +
    "other users (default: /tmp).",
  ],
  [
    "NODE_OPTIONS",
    "Ignored by the self-extracting executable and the npm package, like other NODE_, DENO_ and " +
    "OTEL_ variables, but passed to child processes. Only the certificate variables apply to " +
    `mpcomm itself: ${CERTIFICATE_VARIABLES.join(", ")}.`,
  ],
];

/** Files that mpcomm writes or reads by default. */
const FILES: readonly TermDefinition[] = [
  [
    "coordinator.db",
    "The SQLite store of a coordinator, beside its config file, unless --store names another.",
  ],
  ["~/.local/state/mpcomm/coordinator/", "Where each coordinator last had its store."],
  [
    "~/.local/state/mpcomm/tokenring/RING-NAME.json",
    "The vote of a node of a token ring. It must survive restarts.",
  ],
  ["~/.local/state/mpcomm/assignments/", "The steps that deploy install has printed."],
  ["~/mpcomm-playground.html", "The playground, unless --out names another file."],
  [
    "~/.cache/mpcomm/",
    "The files that the self-extracting executable has unpacked. You can remove them while " +
    "mpcomm isn't running.",
  ],
];

/** The mpcomm build that the man page describes. */
export interface BuildInfo {
  readonly version: string;
  /** In ISO 8601, or empty if unknown. */
  readonly commitDate: string;
}

/** Returns the roff source of mpcomm(1). */
export async function renderManPage(
  commands: CommandTable,
  { version, commitDate }: BuildInfo,
): Promise<string> {
  const loadedCommands = await Promise.all(
    Object.entries(commands).map(async ([name, { load }]) => ({
      name,
      command: (await load()).command,
    })),
  );
  const parts = [
    pageTitle("MPCOMM", {
      section: 1,
      date: commitDate,
      source: `mpcomm ${version}`,
      manual: "User Commands",
    }),
    ...overviewParts(commands),
    section("Commands"),
    ...loadedCommands.flatMap(({ name, command }) => commandParts(name, command)),
    ...commonOptionParts(loadedCommands[0]?.command),
    ...(await Promise.all(
      Object.entries(TOPICS).map(([name, entry]) => topicParts(name, entry)),
    )).flat(),
    ...listSection("Exit status", EXIT_CODES.map(([code, meaning]) => [code, `${meaning}.`])),
    paragraph(
      "'tokenring ... lock' exits with the code of the command that it runs, or with codes of " +
        "its own.",
    ),
    ...listSection("Environment", ENVIRONMENT_VARIABLES),
    paragraph("Other variables whose names begin with MPCOMM_ are for internal use."),
    ...listSection("Files", FILES),
    section("Copyright"),
    paragraph("Copyright (c) 2026 the mpcomm authors. mpcomm is released under the MIT License."),
  ];
  return joinParts(parts);
}

function overviewParts(commands: CommandTable): readonly string[] {
  const names = Object.keys(commands);
  return [
    section("Name"),
    `mpcomm \\- ${escapeRoff("run, compare and check group-communication protocols")}`,
    section("Synopsis"),
    rawParagraph(["mpcomm COMMAND [OPTIONS]", "mpcomm help [COMMAND | TOPIC]", "mpcomm --version"]
      .map(synopsis)),
    section("Description"),
    paragraph(
      "mpcomm runs processes that send each other messages: in one of several orders, by gossip, " +
        "through a coordinator, or with a token. They run on one machine, on many, or in a " +
        "simulator, and mpcomm checks what they did. Start with mpcomm lab.",
    ),
    paragraph("These are the commands, which are explained below:"),
    ...itemParts(names.map((name) => [name, `${commands[name]?.brief}.`])),
    paragraph("These are the topics, which are explained after the commands:"),
    ...itemParts(Object.entries(TOPICS).map(([name, { brief }]) => [name, `${brief}.`])),
  ];
}

function commandParts(name: string, command: Command): readonly string[] {
  const topics = relatedTopics(name);
  return [
    subsection(`mpcomm ${name}`),
    rawParagraph(command.usage.map((line) => synopsis(`mpcomm ${line}`))),
    ...command.description.map(paragraph),
    ...optionSections(command).filter(({ title }) => title !== OUTPUT_SECTION_TITLE).flatMap(
      optionParts,
    ),
    rawParagraph([`${bold("Examples")}:`]),
    examplesPart(command.examples),
    ...(topics.length === 0 ? [] : [paragraph(`See also the topics below: ${topics.join(", ")}.`)]),
  ];
}

function optionParts({ title, entries }: DocSection): readonly string[] {
  const options = entries.map(optionPart).filter((part) => part !== null);
  if (options.length === 0) return [];
  return [...(title === undefined ? [] : [rawParagraph([`${bold(title)}:`])]), ...options];
}

/** Formats an option and its description. Returns null for a hidden option. */
function optionPart({ term, description, default: defaultValue }: DocEntry): string | null {
  const termText = formatUsageTerm(term, { optionsSeparator: ", ", context: "doc" }).trim();
  if (termText === "") return null;
  const text = formatMessage(description ?? [], { quotes: false });
  const defaultNote = defaultValue === undefined
    ? ""
    : ` (default: ${formatMessage(defaultValue, { quotes: false })})`;
  return taggedParagraph(synopsis(termText), `${text}${defaultNote}.`);
}

function commonOptionParts(command: Command | undefined): readonly string[] {
  const commonSections = command === undefined
    ? []
    : optionSections(command).filter(({ title }) => title === OUTPUT_SECTION_TITLE);
  return [
    section("Common options"),
    paragraph("All commands have these options:"),
    ...commonSections.flatMap(({ entries }) => entries.map(optionPart)).filter((part) =>
      part !== null
    ),
  ];
}

function examplesPart(examples: Examples): string {
  return verbatim(
    Object.entries(examples).flatMap((
      [args, description],
    ) => [`# ${description}`, `mpcomm ${args}`]),
  );
}

async function topicParts(
  name: string,
  { load, commands }: TopicEntry,
): Promise<readonly string[]> {
  const { title, blocks } = await load();
  return [
    section(name),
    paragraph(`${title}.`),
    ...blocks.flatMap(blockParts),
    paragraph(`Commands: ${commands.join(", ")}.`),
  ];
}

function blockParts(block: Block): readonly string[] {
  switch (block.type) {
    case "heading":
      return [subsection(block.text)];
    case "paragraph":
      return [paragraph(block.text)];
    case "items":
      return itemParts(block.items);
    case "lines":
      return [verbatim(block.lines)];
    case "examples":
      return [examplesPart(block.examples)];
  }
}

function listSection(title: string, items: readonly TermDefinition[]): readonly string[] {
  return [section(title), ...itemParts(items)];
}

function itemParts(items: readonly TermDefinition[]): readonly string[] {
  const longestTermLength = Math.max(...items.map(([term]) => term.length));
  const columns = Math.min(longestTermLength, MAX_TERM_COLUMNS) + 2;
  return items.map(([term, text]) => taggedParagraph(bold(term), text, columns));
}
