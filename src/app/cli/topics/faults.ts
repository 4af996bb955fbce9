/** `mpcomm help faults`. */

import { examples, heading, items, paragraph } from "../../../cli/topics/topic.ts";

export const title = "Faults: how to inject them";

export const blocks = [
  paragraph(
    "There are two ways. Emulated links drop, delay and duplicate what real processes send over " +
      "real sockets. Simulations run the same protocol code in virtual time: they can inject many " +
      "more faults, in thousands of runs, and the same seed always produces the same faults.",
  ),
  heading("With --link: lab, peer, chat, gossip and test"),
  paragraph(
    "--link takes delay=40ms,jitter=5ms,loss=1%,duplicate=1%,reorder=1%, or any of them. Each " +
      "applies to one direction, and to one datagram at a time; a datagram may carry many " +
      "messages. TCP isn't affected.",
  ),
  items(
    [
      "loss",
      "The datagram never arrives. 1% to 5% is a bad network, 20% a test of retransmission.",
    ],
    ["duplicate", "The datagram arrives twice; each copy has its own delay."],
    ["delay", "The one-way delay, added to that of the real network."],
    [
      "jitter",
      "The delay varies between delay - jitter and delay + jitter, so datagrams overtake each " +
      "other.",
    ],
    ["reorder", "Later datagrams overtake one that is held back."],
  ),
  paragraph(
    "lab --loss 5% is short for lab --link loss=5%. With --topology, the values in --link " +
      "replace those of the topology, on all links.",
  ),
  heading("On real processes: lab, compare and test"),
  items(
    ["--crash 2@3s", "Process 2 is killed 3 seconds after the group has formed."],
    ["--restart 2@6s", "It is restarted, and joins as a new process."],
    ["--stop 2@3s-5s", "It is paused for two seconds."],
    ["--cut 0,1/2@2s-8s", "Processes 0 and 1 are partitioned from process 2."],
    ["by hand", "kill -9, -STOP and -CONT do the same to any process."],
  ),
  heading("In the simulator, with mpcomm simulate"),
  items(
    [
      "links",
      "all but path: --delay-min, --delay-mean. order, member, tokenring and gossip: --loss, --duplicate, --reorder, " +
      "--clogs, --clog-max",
    ],
    ["slow links", "order and path: --bandwidth, --queue, --mtu. path: --beside"],
    [
      "partitions",
      "order, tokenring and gossip: --partitions, --partition-max, --partition-mode, which is " +
      "symmetric, one-way or isolate. tokenring and gossip: --link-cuts. tokenring: --holder-cuts, " +
      "--outage, --one-way, --rejects. persistent: --link-cuts, --cut-max",
    ],
    ["pauses", "all but path: --pauses, --pause-max"],
    [
      "targeted faults",
      "order: --aim. tokenring: --targeted-faults and --quorum-restarts, which hit voters and " +
      "supporters. persistent: --repeat-crashes, soon after a restart",
    ],
    [
      "crashes",
      "order: --crashes, --restarts, --silent-crashes. persistent: --coordinator-crashes, --participant-crashes, " +
      "--down-max. tokenring and gossip: --crashes, --down-max. tokenring: --holder-crashes, " +
      "--list-changes, --address-changes. gossip: --moves, --mass-crashes, --gone",
    ],
    ["slow processes", "order: --slow, --slow-delay, --buffer"],
    [
      "connections",
      "persistent: --breaks, --silent-breaks, --repeats. gossip: --broken-connections, --rejects, --firewalls",
    ],
    [
      "disks",
      "persistent: --store-failures, --store-failure-max, --disk-failures, --disk-failure-max",
    ],
    ["duplicate names", "persistent: --duplicate-ids. gossip: --name-conflicts"],
    [
      "clocks",
      "persistent: --clock-step-max, --coordinator-sleeps. member, tokenring and gossip: --drift, --late-max. " +
      "tokenring: --sleeps. gossip: --clock-set-back",
    ],
  ),
  paragraph(
    "Each simulation's --help-all lists all of its faults, and explains them.",
  ),
  heading("What happens in a run, and how it is checked"),
  paragraph(
    "During --fault-period, faults are injected and safety must hold: messages may be late, but " +
      "never incorrect. Then the faults stop, and all pending work must finish within --liveness, " +
      "and within the bound that the run's faults imply.",
  ),
  items(
    [
      "--swarm",
      "Each seed chooses the group, load and faults that you don't set. This is the default " +
      "if you set none.",
    ],
    ["--bug NAME", "Plants a bug, to show that the checks catch it; see --bug list."],
    ["--report FILE", "Draws the first failed run, or else the last run."],
  ),
  paragraph(
    "Each violation comes with the command that replays its run. With --shrink, simulate also " +
      "looks for a smaller run that still fails. --save keeps the run in a file, and --replay " +
      "repeats it, also with later versions.",
  ),
  heading("Try it"),
  examples({
    "lab --order none,fifo,lamport --loss 20% --messages 20": "loss on real sockets",
    "lab --peers 5 --crash 2@1s --restart 2@2s": "a crash and a restart",
    "simulate order --loss 20% --partitions 3 --pauses 2 --seed 7": "a terrible network",
    "simulate order --bug no-tie-break --shrink":
      "a planted bug, and the smallest run that exposes it",
  }),
];
