/** `mpcomm coordinator`: the coordinator of a persistent multicast. */

import type { Command } from "../../cli/command.ts";
import { UsageError } from "../../cli/exit_codes.ts";
import { type CoordinatorOptions, coordinatorParser } from "./coordinator_options.ts";

export const command: Command<CoordinatorOptions> = {
  usage: [
    "coordinator CONFIG [OPTIONS]",
    "coordinator --listen HOST:PORT --td SECONDS",
  ],
  description: [
    "Runs the coordinator of a persistent multicast over TCP. It puts all messages into one " +
    "sequence, delivers them to the participants that are online, and keeps them for those " +
    "that are offline.",
    "td is the persistence threshold. A member that reconnects within td gets every message that " +
    "it missed; one that reconnects later gets only those sent in the last td seconds.",
    "CONFIG has two lines: the port (or HOST:PORT; a port alone is open to other machines too), " +
    "and td in seconds. Options override it.",
    "By default the store is one SQLite file, which only one coordinator can use at a time. " +
    "Acknowledged messages are on disk; after a restart, the coordinator continues where it left " +
    "off. Messages that no member needs any more are deleted. With --store :memory:, everything " +
    "is lost when the process exits.",
    "With --store nats://..., any number of coordinators serve the same group, which stays " +
    "available while one of them and a majority of the NATS servers are running. One is the " +
    "leader, and the others relay requests to it; give participants the addresses of all. " +
    "The servers must run with sync_interval: always, and have monitoring endpoints that show " +
    "it, unless you pass --acknowledge majority. /NAME at the end of the URL names the group.",
    "A NATS login goes into the URL, or into variables: NATS_USER with NATS_PASSWORD or " +
    "NATS_PASSWORD_FILE, NATS_TOKEN or NATS_TOKEN_FILE, or the file in NATS_CREDS or NATS_NKEY. " +
    "tls:// requires TLS. NATS_CA names the file of a private authority, NATS_CERT and " +
    "NATS_KEY those of a client certificate, and NATS_TLS_FIRST=true is for servers with " +
    "handshake_first.",
    "Commands, one per line: status, remove ID (a member that won't come back), help, quit. The " +
    "end of stdin doesn't stop the coordinator. With --json, stdout has the events listening, " +
    "member, link, store, role, acknowledgement, restored, status and warning.",
  ],
  parser: coordinatorParser,
  examples: {
    "coordinator c.conf": "with the port and td from a file",
    "coordinator c.conf --fresh": "the same, starting with an empty group",
    "coordinator --listen 127.0.0.1:5100 --td 60": "without a file, for this machine only",
    "coordinator --listen 0.0.0.0:5100 --td 2 --store :memory: --json":
      "for a test, with other machines",
    "coordinator c.conf --store nats://10.0.0.1,10.0.0.2,10.0.0.3": "one of several replicas",
  },
  shortHelp: {
    exampleCount: 3,
    description: [
      "The coordinator orders all messages, delivers them to online participants, and keeps them " +
      "for offline ones for td seconds. CONFIG has two lines: the port and td. Members and " +
      "messages are stored on disk, and survive a restart.",
    ],
    options: [
      "CONFIG",
      "--listen",
      "--td",
      ["--store", "A file, nats://HOST:PORT or :memory:"],
      "--fresh",
    ],
  },
  check({ config, listen, advertise, td }) {
    if (config !== undefined) return;
    if ((listen ?? advertise) === undefined) {
      throw new UsageError("--listen is missing (or a config file)");
    }
    if (td === undefined) throw new UsageError("--td is missing (or a config file)");
  },
  async run(options, terminal) {
    return await (await import("./run_coordinator.ts")).runCoordinator(options, terminal);
  },
};
