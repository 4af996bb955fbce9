/** `mpcomm help topology`. */

import { examples, heading, items, lines, paragraph } from "../../../cli/topics/topic.ts";
import { formatLinkSpec } from "../../../net/emulation/link_spec.ts";
import { AWS_2020, LAN } from "../../../net/emulation/topologies.ts";

export const title = "Topologies: where processes are, and the links between them";

export const EXAMPLE_FILE_LINES = [
  "# from  to      link",
  "home    home    delay=0.2ms",
  "home    office  delay=12ms,jitter=3ms,loss=0.5%",
  "office  home    delay=30ms,jitter=9ms",
  "home    cloud   delay=20ms",
  "office  cloud   delay=8ms",
];

export const blocks = [
  paragraph(
    "On one machine a datagram takes almost no time, and few messages get out of order. " +
      "--topology delays every datagram as if it travelled from the sender's region to the " +
      "receiver's. Only datagrams (UDP) are delayed; the processes, sockets and protocols are " +
      "real. Omit it on real networks.",
  ),
  heading("Built in"),
  items(
    [
      AWS_2020.name,
      `${AWS_2020.regions.length} AWS regions: ${AWS_2020.regions.join(", ")}. The round-trip ` +
      `times are means measured on 2020-06-05: from ${describeRoundTripRange()}. A one-way delay is half of ` +
      "that, with a jitter of 1%; there is no loss. This is the default of lab, except with " +
      "--inventory.",
    ],
    [
      LAN.name,
      `One region, ${formatLinkSpec(LAN.link("lan", "lan"))}, like machines on one switch.`,
    ],
  ),
  heading("Which process is in which region"),
  paragraph(
    "Regions are assigned round-robin: with R regions, process i is in region i mod R. A peer " +
      "can choose its own with --region, and lab --inventory takes them from its file. All peers " +
      "of a run should have the same --topology. Without one, regions are only labels in reports.",
  ),
  heading("Topology files"),
  paragraph(
    "Any other name is a file; write ./lan for a file called lan. Each line describes one link:",
  ),
  lines(...EXAMPLE_FILE_LINES),
  paragraph(
    "A line also applies to the opposite direction, unless that direction has its own line. " +
      "Every pair of regions needs a line; within a region, the link is perfect by default. Links " +
      "are written as for --link, without spaces; # starts a comment. Regions are numbered in " +
      "order of first appearance. If the file has an error, mpcomm names the line and exits with " +
      "code 2.",
  ),
  heading("With --link and --loss"),
  paragraph(
    "Values in --link or --loss replace those of the topology, on all links: --link jitter=0ms " +
      "removes the jitter, --loss 1% adds loss. With the same seed, the n-th datagram between two " +
      "processes is always delayed or dropped in the same way. See mpcomm help faults.",
  ),
  heading("Try it"),
  examples({
    "lab --topology aws-2020 --peers 9": "around the world",
    "lab --topology lan --messages 1000": "short delays, little reordering",
    "lab --topology topology.txt --loss 1%": "your own network",
    "peer --manager 127.0.0.1:5678 --topology aws-2020 --region sa-east-1": "one peer in São Paulo",
    "simulate order --topology aws-2020 --peers 9": "the same in virtual time",
  }),
];

/** Describes the shortest and the longest round-trip time between two regions. */
function describeRoundTripRange(): string {
  const { regions } = AWS_2020;
  const regionPairs = regions.flatMap((a, index) =>
    regions.slice(index + 1).map((b) => ({ a, b, ms: AWS_2020.roundTripMs(a, b) }))
  ).sort((x, y) => x.ms - y.ms);
  const format = ({ a, b, ms }: (typeof regionPairs)[number]) =>
    `${ms.toFixed(1)} ms (${a} and ${b})`;
  return `${format(regionPairs.at(0)!)} to ${format(regionPairs.at(-1)!)}`;
}
