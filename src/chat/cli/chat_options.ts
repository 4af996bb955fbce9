/** The command-line options of `mpcomm chat`. */

import { merge, object } from "@optique/core/constructs";
import type { InferValue } from "@optique/core/parser";
import { machinesOption, nameArgument, nameOption } from "../../cli/node_options.ts";
import { maybe, outputOptions, toggle } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { udpOptions } from "../../cli/udp_option.ts";
import { listenAddress, managerAddress } from "../../cli/values/address.ts";
import { generateRate } from "../../cli/values/generate_rate.ts";
import { linkOption } from "../../cli/values/link.ts";
import { wholeNumber } from "../../cli/values/numbers.ts";
import { traceOption } from "../../multicast/cli/trace_option.ts";

export const parser = merge(
  object("Arguments", {
    nameArgument: nameArgument("Your name, unique in the group (default: ask in a terminal)"),
  }),
  object("Options", {
    machines: machinesOption(),
    manager: maybe(
      "--manager",
      managerAddress(),
      "Find the other members at this group manager, instead of in a file",
    ),
    name: nameOption(),
    listen: maybe(
      "--listen",
      listenAddress(),
      "The UDP address to listen on; port 0 means any free port (default: your address in the " +
        "file, --advertise, or any port on the local address used to reach the manager)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The UDP address where others reach you, if you are behind NAT or in a cloud; port 0 means " +
        "the port of --listen (default: the address of --listen). Members that have you in their " +
        "file use the address in that file",
    ),
    generate: maybe(
      "--generate",
      generateRate(),
      "Send lines of random words at random times, at an average rate (2/s, 30/min) or with a " +
        "mean interval such as 30s (default: off; /start turns it on later)",
    ),
    seed: maybe(
      "--seed",
      wholeNumber("SEED", { min: 0, max: 0xffff_ffff }),
      "Seed of the generated lines; each name gets different ones (default: a new seed)",
    ),
    witness: toggle(
      ["--witness"],
      "Only vote on membership, without sending or showing lines: with a witness as a third " +
        "member, a chat of two people continues when one of them is unreachable",
    ),
    link: linkOption("Emulate a bad network for outgoing datagrams"),
    trace: traceOption,
  }),
  udpOptions,
  secretOptions,
  serviceOptions,
  outputOptions,
);

export type ChatOptions = InferValue<typeof parser>;
