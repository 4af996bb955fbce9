/** `mpcomm peer`: runs one process of the group. */

import { merge, object } from "@optique/core/constructs";
import type { Command } from "../../cli/command.ts";
import { maybe, outputOptions } from "../../cli/options.ts";
import { secretOptions } from "../../cli/secret_option.ts";
import { serviceOptions } from "../../cli/service.ts";
import { udpOptions } from "../../cli/udp_option.ts";
import { listenAddress, managerAddress } from "../../cli/values/address.ts";
import { name } from "../../cli/values/keywords.ts";
import { linkOption } from "../../cli/values/link.ts";
import { wholeNumber } from "../../cli/values/numbers.ts";
import { file } from "../../cli/values/path.ts";
import { region, topology } from "../../cli/values/topology.ts";
import { traceOption } from "../../multicast/cli/trace_option.ts";
import type { PeerOptions } from "./run_peer.ts";

const parser = merge(
  object("Options", {
    manager: maybe(
      "--manager",
      managerAddress(),
      "The group manager to register with, at port 5678 unless you give one " +
        "(default: wait for the one at 127.0.0.1:5678)",
    ),
    listen: maybe(
      "--listen",
      listenAddress(),
      "Where to receive multicasts (UDP); port 0 means any free port (default: --advertise, or the " +
        "address from which the manager is reached)",
    ),
    controlPort: maybe(
      "--control-port",
      wholeNumber("PORT", { min: 0, max: 65_535 }),
      "TCP port for start signals and logs; 0 means any free port (default: the UDP port if " +
        "that is a fixed one, otherwise any)",
    ),
    advertise: maybe(
      "--advertise",
      listenAddress(),
      "The UDP address at which others reach this process, if the manager sees another; port 0 " +
        "means the port in --listen. The host also applies to the control port (default: the " +
        "address in --listen)",
    ),
    name: maybe("--name", name(), "Name in lists and logs (default: the host name and a number)"),
    log: maybe(
      "--log",
      file(),
      "Append this process's log to a file during the run, with one JSON object per line",
    ),
    trace: traceOption,
  }),
  object("Emulated network", {
    link: linkOption("What the link does to datagrams"),
    topology: maybe(
      "--topology",
      topology(),
      "Delays between regions: aws-2020, lan or a file (default: none)",
    ),
    region: maybe(
      "--region",
      region(),
      "The region of this process, for reports; with --topology, one of its regions (default: " +
        "assigned round-robin)",
    ),
  }),
  udpOptions,
  secretOptions,
  serviceOptions,
  outputOptions,
);

export const command: Command<PeerOptions> = {
  usage: ["peer [OPTIONS]"],
  description: [
    "Runs one process of the group. It registers with the manager and waits for a comparison " +
    "server's start signal. Then it multicasts its messages over UDP, sends its log to the " +
    "server, and waits for the next run.",
    "Multicasts use UDP; start signals and logs use TCP (the control port), on the same host. If " +
    "--listen sets a port, the control port has the same number unless --control-port overrides " +
    "it. Otherwise both are 5680 if the manager is remote and that port is free, or any free ports.",
    "A backlog of multicasts uses the TCP port with the UDP port's number, so open both to the " +
    "other peers. Without TCP the group still works, but a backlog is slower.",
  ],
  parser,
  examples: {
    "peer": "with this machine's manager; run one per terminal",
    "peer --manager 203.0.113.5": "on a VM: open UDP and TCP port 5680",
    "peer --name ada --link delay=40ms,jitter=5ms,loss=1%": "with a name, on a bad network",
    "peer --name ada --trace": "see each step; then run 'mpcomm compare --messages 2'",
    "peer --manager 10.0.0.5:5678 --advertise 203.0.113.7:7001":
      "behind a router that forwards UDP and TCP port 7001",
  },
  shortHelp: {
    exampleCount: 3,
    description: [
      "A peer registers with the manager and waits for 'mpcomm compare' to start a run. Then it " +
      "multicasts its messages over UDP, sends its log to compare, and waits for the next run.",
    ],
    options: ["--manager", "--name", "--listen", "--link", "--log", "--trace"],
  },
  async run(options, terminal) {
    return await (await import("./run_peer.ts")).runPeer(options, terminal);
  },
};
