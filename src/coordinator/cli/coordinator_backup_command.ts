/** `mpcomm coordinator backup`: saves a store in one file while its group runs. */

import { merge, object } from "@optique/core/constructs";
import { text } from "@optique/core/message";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { maybe, outputOptions, toggle } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { connectAddresses } from "../../cli/values/address.ts";
import { file } from "../../cli/values/path.ts";
import type { CoordinatorBackupOptions } from "./run_copy.ts";
import { DEFAULT_STORE, storeLocationParser } from "./store_option.ts";

const parser = merge(
  object("Arguments", { file: argument(file(), { description: [text("The backup to write")] }) }),
  object("Options", {
    store: maybe(
      "--store",
      storeLocationParser(),
      `The store to back up: a file, or nats://HOST:PORT,... (default: ${DEFAULT_STORE})`,
    ),
    coordinator: maybe(
      "--coordinator",
      connectAddresses(),
      "Instead of --store: ask this coordinator where its store is (separate several addresses " +
        "with commas)",
    ),
    fresh: toggle(["--fresh"], "Replace FILE even if it isn't a backup, instead of refusing"),
  }),
  secretOptions,
  outputOptions,
);

export const command: Command<CoordinatorBackupOptions> = {
  usage: ["coordinator backup FILE [OPTIONS]"],
  description: [
    "Saves a coordinator's store in one file: its members, the messages that they may still " +
    "need, and the answers to recent requests. The group may keep running. The backup has " +
    "everything that was acknowledged before the command started, and can be restored to a file " +
    "or to NATS JetStream with coordinator restore.",
    "The store is read directly, even with --coordinator, so run the command on the machine that " +
    "has the file, or on one that can reach the NATS servers. FILE appears only when it is " +
    "complete and on disk, and only you can read it. It replaces an earlier backup of that name. " +
    "With --json, the command prints one event, ok.",
  ],
  parser,
  examples: {
    "coordinator backup monday.db --store group.db": "back up a file store",
    "coordinator backup monday.db --store nats://10.0.0.1,10.0.0.2,10.0.0.3":
      "back up a replicated store",
    "coordinator backup monday.db --coordinator 127.0.0.1:5100":
      "back up the store that this coordinator uses",
  },
  check({ store, coordinator }) {
    if (store !== undefined && coordinator !== undefined) {
      throw new UsageError("--coordinator: can't be used with --store");
    }
  },
  async run(options, terminal) {
    return await (await import("./run_copy.ts")).runBackup(options, terminal);
  },
};
