/** `mpcomm coordinator remove`: removes a member that has left permanently. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { text } from "@optique/core/message";
import { argument } from "@optique/core/primitives";
import type { Command } from "../../cli/command.ts";
import { outputOptions, required } from "../../cli/options.ts";
import { createAuthenticator, secretOptions } from "../../cli/secret_option.ts";
import { connectAddresses } from "../../cli/values/address.ts";
import { memberIdParser } from "../../persistent/cli/persistent_config.ts";

const parser = merge(
  object("Arguments", {
    id: argument(memberIdParser(), { description: [text("The member's ID")] }),
  }),
  object("Options", {
    coordinator: required(
      "--coordinator",
      connectAddresses(),
      "The coordinator, or several separated by commas",
    ),
  }),
  secretOptions,
  outputOptions,
);

/** The options of `mpcomm coordinator remove`. */
export type CoordinatorRemoveOptions = InferValue<typeof parser>;

export const command: Command<CoordinatorRemoveOptions> = {
  usage: ["coordinator remove ID --coordinator HOST:PORT"],
  description: [
    "Ends the membership of a participant that has died or is offline. Messages waiting " +
    "for it are discarded. A participant that is online can only leave by itself.",
  ],
  parser,
  examples: {
    "coordinator remove ben --coordinator 127.0.0.1:5100": "ben won't come back",
  },
  async run(options, terminal) {
    const { id, coordinator } = options;
    const authenticator = await createAuthenticator(options, terminal);
    const { removeMember } = await import("./run_status.ts");
    if (!await removeMember(coordinator, id, authenticator, terminal)) return 1;
    terminal.event({ event: "ok", command: "remove", id });
    terminal.print(`${id} is no longer a member`);
    return 0;
  },
};
