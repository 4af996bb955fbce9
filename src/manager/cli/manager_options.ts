/** The command-line options of `mpcomm manager` and `mpcomm manager list`. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { defaulted, maybe, outputOptions, toggle } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { listenAddress, managerAddress } from "../../cli/values/address.ts";
import { file } from "../../cli/values/path.ts";
import { LOCAL_MANAGER } from "./local_manager.ts";

export const managerParser = merge(
  object("Options", {
    listen: maybe(
      "--listen",
      listenAddress(),
      "Where to listen (TCP); port 0 means any free port, which is printed (default: " +
        "0.0.0.0:5678, and also the address of --advertise)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The address at which others reach the manager, if it is behind NAT or in a cloud; printed " +
        "for use with --manager. Port 0 means the port of --listen (default: the address of " +
        "--listen)",
    ),
    state: maybe(
      "--state",
      file(),
      "The file that stores the possible members of the chat and of each group (default: under " +
        "$XDG_STATE_HOME or ~/.local/state; none with port 0)",
    ),
    fresh: toggle(
      ["--fresh"],
      "Forget the stored chat and groups. If one is still running and can't reach the " +
        "manager, a second group with its name may start",
    ),
  }),
  secretOptions,
  serviceOptions,
  outputOptions,
);

export type ManagerOptions = InferValue<typeof managerParser>;

export const listParser = merge(
  object("Options", {
    manager: defaulted(
      "--manager",
      managerAddress(),
      LOCAL_MANAGER,
      "The group manager to ask",
    ),
  }),
  secretOptions,
  outputOptions,
);

export type ManagerListOptions = InferValue<typeof listParser>;
