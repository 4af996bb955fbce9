/** mpcomm: run, compare and check group-communication protocols. */

import type { CommandTable } from "./src/cli/command.ts";
import { startUp } from "./src/app/cli/start_up.ts";
import { isProbe, runProbeAndExit } from "./src/lab/host/check/probe_entry.ts";
import { isSwitch, runSwitchAndExit } from "./src/tester/host/sockets/switch/switch_entry.ts";
import { isGuardInvocation, runGuardAndExit } from "./src/token_ring/host/guard/guard_entry.ts";
import { LINGER_FLAG } from "./src/token_ring/host/linger_entry.ts";

/** All commands. Each is loaded only when it is needed, which keeps the others fast. */
export const COMMANDS: CommandTable = {
  "lab": {
    purpose: "experiments",
    brief: "Run a whole experiment, here or on other machines",
    load: () => import("./src/lab/cli/lab_command.ts"),
  },
  "deploy": {
    purpose: "experiments",
    brief: "Run an experiment unattended on other machines",
    load: () => import("./src/lab/cli/deploy_command.ts"),
  },
  "manager": {
    purpose: "assignments",
    brief: "Run the group manager, where processes register",
    load: () => import("./src/manager/cli/manager_command.ts"),
  },
  "manager list": {
    purpose: "operations",
    brief: "List a manager's registered processes",
    load: () => import("./src/manager/cli/manager_list_command.ts"),
  },
  "peer": {
    purpose: "assignments",
    brief: "Run a process that multicasts to the group",
    load: () => import("./src/peer/cli/peer_command.ts"),
  },
  "compare": {
    purpose: "assignments",
    brief: "Run the peers, and compare their delivery orders",
    load: () => import("./src/compare/cli/compare_command.ts"),
  },
  "judge": {
    purpose: "experiments",
    brief: "Check a history for linearizability",
    load: () => import("./src/judge/cli/judge_command.ts"),
  },
  "test": {
    purpose: "experiments",
    brief: "Test your own program under injected faults",
    load: () => import("./src/tester/cli/test_command.ts"),
  },
  "test sockets": {
    purpose: "experiments",
    brief: "Test your own UDP or TCP program",
    load: () => import("./src/tester/cli/test_sockets_command.ts"),
  },
  "chat": {
    purpose: "assignments",
    brief: "Chat, with every line in the same order for everyone",
    load: () => import("./src/chat/cli/chat_command.ts"),
  },
  "member": {
    purpose: "operations",
    brief: "Join a group on behalf of a program in any language",
    load: () => import("./src/member/cli/member_command.ts"),
  },
  "member status": {
    purpose: "operations",
    brief: "Show a group's view and who blocks it",
    load: () => import("./src/member/cli/member_status_command.ts"),
  },
  "member add": {
    purpose: "operations",
    brief: "Add a member to a durable group",
    load: () => import("./src/member/cli/member_add_command.ts"),
  },
  "member remove": {
    purpose: "operations",
    brief: "Remove members from a group",
    load: () => import("./src/member/cli/member_remove_command.ts"),
  },
  "member backup": {
    purpose: "operations",
    brief: "Back up a running durable group",
    load: () => import("./src/member/cli/member_backup_command.ts"),
  },
  "member restore": {
    purpose: "operations",
    brief: "Make a new group from a backup",
    load: () => import("./src/member/cli/member_restore_command.ts"),
  },
  "member inspect": {
    purpose: "operations",
    brief: "Show and check a member's data directory",
    load: () => import("./src/member/cli/member_inspect_command.ts"),
  },
  "member recover": {
    purpose: "operations",
    brief: "Make a new group from one data directory",
    load: () => import("./src/member/cli/member_recover_command.ts"),
  },
  "coordinator": {
    purpose: "assignments",
    brief: "Store and deliver the messages of a persistent multicast",
    load: () => import("./src/coordinator/cli/coordinator_command.ts"),
  },
  "coordinator status": {
    purpose: "operations",
    brief: "List participants and their backlogs",
    load: () => import("./src/coordinator/cli/coordinator_status_command.ts"),
  },
  "coordinator remove": {
    purpose: "operations",
    brief: "Remove a participant permanently",
    load: () => import("./src/coordinator/cli/coordinator_remove_command.ts"),
  },
  "coordinator backup": {
    purpose: "operations",
    brief: "Back up a running coordinator's store",
    load: () => import("./src/coordinator/cli/coordinator_backup_command.ts"),
  },
  "coordinator restore": {
    purpose: "operations",
    brief: "Restore a store from a backup",
    load: () => import("./src/coordinator/cli/coordinator_restore_command.ts"),
  },
  "coordinator check": {
    purpose: "operations",
    brief: "Check or repair a coordinator's store",
    load: () => import("./src/coordinator/cli/coordinator_check_command.ts"),
  },
  "coordinator migrate": {
    purpose: "operations",
    brief: "Copy a store to NATS, or back",
    load: () => import("./src/coordinator/cli/coordinator_migrate_command.ts"),
  },
  "participant": {
    purpose: "assignments",
    brief: "Send and receive persistent multicasts",
    load: () => import("./src/participant/cli/participant_command.ts"),
  },
  "log": {
    purpose: "operations",
    brief: "Print the messages in a participant's log",
    load: () => import("./src/participant/cli/log_command.ts"),
  },
  "tokenring": {
    purpose: "assignments",
    brief: "Pass a token around, and run commands under its lock",
    load: () => import("./src/token_ring/cli/tokenring_command.ts"),
  },
  "gossip": {
    purpose: "assignments",
    brief: "Spread rumors from node to node until everyone has them",
    load: () => import("./src/gossip/cli/gossip_command.ts"),
  },
  "playground": {
    purpose: "simulations",
    brief: "Explore the protocols in your browser",
    load: () => import("./src/playground/cli/playground_command.ts"),
  },
  "simulate": {
    purpose: "simulations",
    brief: "Simulate a protocol under injected faults",
    load: () => import("./src/app/cli/simulate_command.ts"),
  },
  "simulate order": {
    purpose: "simulations",
    brief: "Simulate ordered multicast",
    load: () => import("./src/multicast/cli/simulate_order_command.ts"),
  },
  "simulate path": {
    purpose: "simulations",
    brief: "Simulate congestion on a network path",
    load: () => import("./src/multicast/cli/simulate_path_command.ts"),
  },
  "simulate member": {
    purpose: "simulations",
    brief: "Simulate a group of programs",
    load: () => import("./src/member/cli/simulate_member_command.ts"),
  },
  "simulate persistent": {
    purpose: "simulations",
    brief: "Simulate persistent multicast",
    load: () => import("./src/persistent/cli/simulate_persistent_command.ts"),
  },
  "simulate tokenring": {
    purpose: "simulations",
    brief: "Simulate the token ring",
    load: () => import("./src/token_ring/cli/simulate_tokenring_command.ts"),
  },
  "simulate gossip": {
    purpose: "simulations",
    brief: "Simulate the spread of rumors",
    load: () => import("./src/gossip/cli/simulate_gossip_command.ts"),
  },
  "secret": {
    purpose: "operations",
    brief: "Make a secret, or share yours with another machine",
    load: () => import("./src/cli/secret_command.ts"),
  },
  "secret show": {
    purpose: "operations",
    brief: "Print your secret as a line to paste",
    load: () => import("./src/cli/secret_show_command.ts"),
  },
  "secret set": {
    purpose: "operations",
    brief: "Store a group's secret as your own",
    load: () => import("./src/cli/secret_set_command.ts"),
  },
  "report": {
    purpose: "experiments",
    brief: "Generate an HTML report from the logs of runs",
    load: () => import("./src/app/cli/report_command.ts"),
  },
  "help": {
    purpose: "reference",
    brief: "Print help on a command or a topic",
    load: () => import("./src/app/cli/help_command.ts"),
  },
  "man": {
    purpose: "reference",
    brief: "Print the man page",
    load: () => import("./src/app/cli/man_command.ts"),
  },
  "completion": {
    purpose: "reference",
    brief: "Print a completion script for bash, zsh or fish",
    load: () => import("./src/app/cli/completion_command.ts"),
  },
};

if (import.meta.main) {
  await startUp();
  if (isGuardInvocation(Deno.args)) await runGuardAndExit(Deno.args);
  if (Deno.args.join(" ") === LINGER_FLAG) {
    const { runLingeringNode } = await import("./src/token_ring/host/lingering_node.ts");
    Deno.exit(await runLingeringNode());
  }
  if (isProbe(Deno.args)) await runProbeAndExit();
  if (isSwitch(Deno.args)) await runSwitchAndExit();
  // Imported late, so that a guard process doesn't load it and SIGUSR1 is ignored early.
  const { runToExit } = await import("./src/app/cli/program.ts");
  await runToExit(COMMANDS, Deno.args);
}
