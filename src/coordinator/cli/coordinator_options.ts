/** The command-line options of `mpcomm coordinator` and its subcommands. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import type { InferValue } from "@optique/core/parser";
import { argument } from "@optique/core/primitives";
import {
  defaulted,
  maybe,
  maybeArgument,
  outputOptions,
  required,
  toggle,
} from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { connectAddresses, listenAddress } from "../../cli/values/address.ts";
import { word } from "../../cli/values/keywords.ts";
import { seconds } from "../../cli/values/numbers.ts";
import { file } from "../../cli/values/path.ts";
import { duration } from "../../cli/values/quantities.ts";
import { DEFAULT_STORE, storeLocationParser } from "./store_option.ts";

export const coordinatorParser = merge(
  object("Arguments", {
    config: maybeArgument(file("CONFIG"), "A file with the port and td"),
  }),
  object("Options", {
    listen: maybe("--listen", listenAddress(), "Where to listen (TCP); port 0 means any free port"),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The address at which others reach this coordinator, behind NAT or in a cloud. It is " +
        "printed for participants, and other coordinators relay requests to it; port 0 stands for " +
        "the port of --listen (default: the address of --listen, or for 0.0.0.0 this machine's " +
        "network address)",
    ),
    td: maybe("--td", seconds(), "The persistence threshold in seconds, such as 60, 0.5 or 2m"),
    store: maybe(
      "--store",
      storeLocationParser(),
      "Where messages and members are stored: a file, created at the first start; " +
        "nats://HOST:PORT,HOST:PORT,... for NATS JetStream, which several coordinators " +
        `can share; or :memory: (default: ${DEFAULT_STORE} beside CONFIG, or else in this folder)`,
    ),
    acknowledge: maybe(
      "--acknowledge",
      word({ metavar: "LEVEL", noun: "level", keywords: ["disk", "majority"] }),
      "Refuse to run unless acknowledged messages are on disk, or at least on a majority of the " +
        "NATS servers (default: disk, unless the store is :memory:)",
    ),
    fresh: toggle(["--fresh"], "Delete all members and messages from the store first"),
  }),
  object("With NATS", {
    monitor: maybe(
      "--monitor",
      connectAddresses(),
      "The servers' monitoring endpoints, separated by commas; they show whether a server syncs " +
        "its writes (default: each server's port plus 4000)",
    ),
  }),
  secretOptions,
  serviceOptions,
  outputOptions,
);

export type CoordinatorOptions = InferValue<typeof coordinatorParser>;

export const statusParser = merge(
  object("Options", {
    coordinator: required(
      "--coordinator",
      connectAddresses(),
      "The coordinator to ask, or several separated by commas",
    ),
    watch: toggle(["--watch"], "Keep polling until Ctrl-C"),
    interval: maybe(
      "--interval",
      duration({ minMs: 100, maxMs: 3_600_000 }),
      "How often --watch polls (default: 1s)",
    ),
  }),
  secretOptions,
  outputOptions,
);

export type CoordinatorStatusOptions = InferValue<typeof statusParser>;

const storeOfCoordinatorOption = maybe(
  "--coordinator",
  connectAddresses(),
  "Instead of --store: ask this coordinator where its store is (separate several addresses " +
    "with commas)",
);

export const checkParser = merge(
  object("Arguments", {
    argument: maybeArgument(storeLocationParser(), "The same as --store"),
  }),
  object("Options", {
    store: maybe(
      "--store",
      storeLocationParser(),
      `The store or backup to check: a file, or nats://HOST:PORT,... (default: ${DEFAULT_STORE})`,
    ),
    coordinator: storeOfCoordinatorOption,
    repair: toggle(
      ["--repair"],
      "Save what is still readable in a damaged store, and list the losses",
    ),
  }),
  secretOptions,
  outputOptions,
);

export type CoordinatorCheckOptions = InferValue<typeof checkParser>;

export const backupParser = merge(
  object("Arguments", { file: argument(file(), { description: [text("The backup to write")] }) }),
  object("Options", {
    store: maybe(
      "--store",
      storeLocationParser(),
      `The store to back up: a file, or nats://HOST:PORT,... (default: ${DEFAULT_STORE})`,
    ),
    coordinator: storeOfCoordinatorOption,
    fresh: toggle(["--fresh"], "Replace FILE even if it isn't a backup, instead of refusing"),
  }),
  secretOptions,
  outputOptions,
);

export type CoordinatorBackupOptions = InferValue<typeof backupParser>;

export const restoreParser = merge(
  object("Arguments", { file: argument(file(), { description: [text("The backup to read")] }) }),
  object("Options", {
    store: defaulted(
      "--store",
      storeLocationParser(),
      DEFAULT_STORE,
      "The store to write: a file, or nats://HOST:PORT,...",
    ),
    fresh: toggle(["--fresh"], "Replace a store that is already there, instead of refusing"),
  }),
  outputOptions,
);

export type CoordinatorRestoreOptions = InferValue<typeof restoreParser>;

export const migrateParser = merge(
  object("Options", {
    from: required(
      "--from",
      storeLocationParser(),
      "The store to copy: a file, or nats://HOST:PORT,...",
    ),
    to: required(
      "--to",
      storeLocationParser(),
      "Where to copy it: nats://HOST:PORT,..., or a file",
    ),
    fresh: toggle(["--fresh"], "Replace a store that is already there, instead of refusing"),
  }),
  outputOptions,
);

export type CoordinatorMigrateOptions = InferValue<typeof migrateParser>;
