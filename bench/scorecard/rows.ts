/** The rows of the scorecard: what is compared with what, and the targets. */

import type { Better } from "../peers/output.ts";
import type { ExperimentName, Figures } from "./experiments.ts";

/** An experiment that mpcomm is compared with. Rows that name the same one share its runs. */
export interface Reference {
  readonly experiment: ExperimentName;
  /** By default, the row's figure. */
  readonly figure?: keyof Figures;
}

/** A bound for the ratio or, in a row without a reference, for the figure itself. */
export type Target = readonly [relation: "over" | "under", bound: number];

/** A line of the table. Its ratio is mpcomm's median divided by the reference's. */
export interface Row {
  /** Its name for `--only`, which closely related rows share. */
  readonly name: string;
  readonly what: string;
  readonly figure: keyof Figures;
  readonly better: Better;
  readonly ours: ExperimentName;
  /** The one with the best median counts. */
  readonly references: readonly Reference[];
  /** Null if the row is only for information. */
  readonly target: Target | null;
}

/** What rows with different references have in common. */
type Subject = Pick<Row, "name" | "what" | "figure" | "better" | "ours">;

function rate(name: string, what: string, experiment: ExperimentName): Subject {
  return { name, what, figure: "perSecond", better: "higher", ours: experiment };
}

function regions(
  variant: "portable" | "member" | "closed" | "member-closed" | "loss1" | "loss5",
  what: string,
): Subject {
  const name = `regions-1000-${variant}` as const;
  return rate(name, `three hosts, \`aws-2020\`, 1000 B, ${what}: messages/s`, name);
}

function latency(
  name: string,
  what: string,
  experiment: ExperimentName,
  percentile: "p50" | "p99",
): Subject {
  return {
    name,
    what: `${what}: ${percentile}, µs`,
    figure: `${percentile}Us`,
    better: "lower",
    ours: experiment,
  };
}

function lastDelivery(order: string, experiment: ExperimentName): Subject {
  return {
    name: "last-delivery",
    what: `last delivery over \`aws-2020\`, six regions, ${order}: p50, ms`,
    figure: "p50Ms",
    better: "lower",
    ours: experiment,
  };
}

function warm(subject: Subject, figure: keyof Figures): Subject {
  return { ...subject, what: `warm, ${subject.what}`, figure };
}

function row(subject: Subject, target: Target | null, ...references: Reference[]): Row {
  return { ...subject, references, target };
}

/** The targets for the p99 of single messages, by the size of the group. */
const SIZE_P99_RATIOS = { 3: 1.2, 10: 3.3, 30: 2.2 } as const;

function sizeRows(members: 3 | 10 | 30): Row[] {
  const experiment = `size-${members}` as const;
  const what = `${members} members, one message at a time`;
  const single = latency("size", what, experiment, "p50");
  const cost = { ...single, what: "the same: datagrams per message" };
  const load = rate("size", `${members} members, all send 1000 B: messages/s`, experiment);
  const reference = { experiment: `${experiment}-corosync` } as const;
  const isLarge = members === 30;
  return [
    row(single, isLarge ? ["under", 1.5] : null, reference),
    row(latency("size", what, experiment, "p99"), ["under", SIZE_P99_RATIOS[members]], reference),
    row({ ...cost, figure: "datagramsPerMessage" }, null),
    row(load, members === 3 ? null : ["over", isLarge ? 0.6 : 2.5], reference),
    row(warm(load, "warmPerSecond"), isLarge ? ["over", 1.1] : null, reference),
  ];
}

const REGIONS_LARGE = rate(
  "regions-1000",
  "three hosts, `aws-2020`, 1000 B: messages/s",
  "regions-1000",
);
const REGIONS_SMALL = rate("regions-64", "three hosts, `aws-2020`, 64 B: messages/s", "regions-64");
const BRIDGE = rate("bridge", "three hosts on a bridge, 1000 B: messages/s", "bridge-1000");
const BRIDGE_P50 = latency("bridge", "the same, at full load", "bridge-1000", "p50");
const BRIDGE_MEMORY: Subject = {
  ...BRIDGE,
  what: "the same: peak memory of a peer, MiB",
  figure: "peakMiB",
  better: "lower",
};
const REGIONS_CLOSED = regions("closed", "closed group");
const REGIONS_LOSSY = regions("loss1", "1 % loss");
const CLOSED_BRIDGE = rate("closed", "closed group, 1000 B: messages/s", "bridge-1000-closed");
const CLOSED_MEMORY: Subject = { ...BRIDGE_MEMORY, name: "closed", ours: "bridge-1000-closed" };
const LOOPBACK_LARGE = rate("loopback-1000", "loopback, 3 × 1000 B: messages/s", "loopback-1000");
const LOOPBACK_SMALL = rate("loopback-64", "loopback, 6 × 64 B: messages/s", "loopback-64");
const P50 = latency("latency", "one message at a time", "latency", "p50");
const P99 = latency("latency", "one message at a time", "latency", "p99");
const LOSS = "one message at a time from each, 1 % loss";
const CLOSED_SINGLE = "closed group, one message at a time";
const CLOSED_P50 = latency("closed", CLOSED_SINGLE, "latency-closed", "p50");
const CLOSED_P99 = latency("closed", CLOSED_SINGLE, "latency-closed", "p99");
const MEMBER_SINGLE = `${CLOSED_SINGLE} through \`member\``;
const MEMBER_P50 = latency("member-latency", MEMBER_SINGLE, "latency-member-closed", "p50");
const MEMBER_P99 = latency("member-latency", MEMBER_SINGLE, "latency-member-closed", "p99");
const CLOSED_RATE = rate("closed", "closed group, 64 B: messages/s", "bridge-64-closed");
const MEMBER = rate("member", "`member` on a bridge, 1000 B: messages/s", "bridge-1000-member");
const LAST_LAMPORT = lastDelivery("`lamport`", "last-delivery");
const LAST_SEQUENCER = lastDelivery("`--sequencer auto`", "last-delivery-sequencer");
const CRASH: Subject = {
  name: "crash",
  what: "pause after kill -9 of one of five: ms",
  figure: "pauseMs",
  better: "lower",
  ours: "crash",
};
const PUTS = rate("durable", "durable store, 64 clients: puts/s", "durable");
const PUT_P50 = latency("durable", "durable store, one client's put", "durable", "p50");

/** No worse than the reference. Ratios between 0.9 and 1.1 are ties, because runs vary that much. */
const NO_LOWER: Target = ["over", 0.9];
const NO_HIGHER: Target = ["under", 1.1];

/** All rows. */
export const ROWS: readonly Row[] = [
  row(REGIONS_LARGE, ["over", 0.85], { experiment: "regions-tcp" }),
  row(REGIONS_LARGE, ["over", 3.5], { experiment: "regions-corosync" }),
  row(REGIONS_LARGE, null, { experiment: "regions-jgroups" }),
  row(regions("portable", "`--udp portable`"), ["over", 0.8], { experiment: "regions-1000" }),
  row(regions("member", "through `member`"), ["over", 1.5], { experiment: "regions-corosync" }),
  row(REGIONS_CLOSED, ["over", 0.75], { experiment: "regions-1000" }),
  row(REGIONS_CLOSED, ["over", 2.5], { experiment: "regions-corosync-closed" }),
  row(REGIONS_CLOSED, NO_LOWER, { experiment: "regions-1000-closed-release" }),
  row(regions("member-closed", "closed group through `member`"), ["over", 1.5], {
    experiment: "regions-corosync-closed",
  }),
  row(REGIONS_LOSSY, ["over", 0.4], { experiment: "regions-1000" }),
  row(REGIONS_LOSSY, null, { experiment: "regions-tcp-loss1" }),
  row(REGIONS_LOSSY, null, { experiment: "regions-tcp-loss1-bbr" }),
  row(REGIONS_LOSSY, NO_LOWER, { experiment: "regions-1000-loss1-release" }),
  row(regions("loss5", "5 % loss"), NO_LOWER, { experiment: "regions-1000-loss5-release" }),
  row(REGIONS_SMALL, NO_LOWER, { experiment: "regions-64-release" }),
  row(REGIONS_SMALL, null, { experiment: "regions-tcp", figure: "smallPerSecond" }),
  row(BRIDGE, NO_LOWER, { experiment: "bridge-1000-release" }),
  row(BRIDGE_P50, ["under", 25_000]),
  row(BRIDGE_MEMORY, ["under", 160]),
  row(BRIDGE_MEMORY, NO_HIGHER, { experiment: "bridge-1000-release" }),
  row(BRIDGE, null, { experiment: "bridge-1000-jgroups" }),
  row(warm(BRIDGE, "warmPerSecond"), null, { experiment: "bridge-1000-jgroups" }),
  row(MEMBER, null, { experiment: "bridge-1000" }),
  row(
    LOOPBACK_LARGE,
    ["over", 2],
    { experiment: "loopback-1000-corosync" },
    { experiment: "loopback-1000-corosync-windows" },
  ),
  row(
    LOOPBACK_SMALL,
    null,
    { experiment: "loopback-64-corosync" },
    { experiment: "loopback-64-corosync-windows" },
  ),
  row(P50, NO_HIGHER, { experiment: "latency-release" }),
  row(P99, NO_HIGHER, { experiment: "latency-release" }),
  row(P50, null, { experiment: "latency-corosync" }),
  row(P99, null, { experiment: "latency-corosync" }),
  row(P50, null, { experiment: "latency-jgroups" }),
  row(P99, null, { experiment: "latency-jgroups" }),
  row(warm(P50, "warmP50Us"), null, { experiment: "latency-jgroups" }),
  row(warm(P99, "warmP99Us"), null, { experiment: "latency-jgroups" }),
  row(latency("loss", LOSS, "loss", "p50"), null, { experiment: "loss-corosync" }),
  row(latency("loss", LOSS, "loss", "p99"), null, { experiment: "loss-corosync" }),
  row(rate("loss", `${LOSS}: messages/s`, "loss"), null, { experiment: "loss-corosync" }),
  row(CRASH, NO_HIGHER, { experiment: "crash-release" }),
  row(PUTS, NO_LOWER, { experiment: "durable-release" }),
  row(PUT_P50, NO_HIGHER, { experiment: "durable-release" }),
  row(CLOSED_P50, null, { experiment: "latency" }),
  row(CLOSED_P50, NO_HIGHER, { experiment: "latency-closed-release" }),
  row(CLOSED_P99, NO_HIGHER, { experiment: "latency-closed-release" }),
  row(CLOSED_RATE, null, { experiment: "bridge-64" }),
  row(CLOSED_BRIDGE, NO_LOWER, { experiment: "bridge-1000-closed-release" }),
  row(CLOSED_MEMORY, NO_HIGHER, { experiment: "bridge-1000-closed-release" }),
  row(warm(MEMBER_P50, "warmP50Us"), null, { experiment: "latency-corosync-closed" }),
  row(warm(MEMBER_P99, "warmP99Us"), null, { experiment: "latency-corosync-closed" }),
  ...sizeRows(3),
  ...sizeRows(10),
  ...sizeRows(30),
  row(LAST_LAMPORT, null),
  row(LAST_SEQUENCER, null),
];
