/**
 * A campaign of groups of programs: its runs, how they are judged, and what is reported of them.
 *
 * @module
 */

import type { Terminal } from "../../core/cli/terminal/terminal.ts";
import { GroupNetwork } from "../../multicast/host/group_network.ts";
import { counted } from "../../report/model/formats.ts";
import type { FoundViolation } from "../../report/simulated_run.ts";
import type { CampaignPlan, KeptRun } from "../../simulation/cli/campaign_plan.ts";
import { type FinishedRun, hiddenViolations } from "../../simulation/cli/finished_run.ts";
import { serveRuns } from "../../simulation/cli/run_server.ts";
import { describeOutcome, reportCampaign } from "../../simulation/cli/simulation_document.ts";
import { judgeMembers } from "../checkers/judge_members.ts";
import { timelineOf } from "../checkers/timeline.ts";
import { MEMBER_BUGS } from "../simulator/member_bugs.ts";
import { MEMBER_COSTS } from "../simulator/member_costs.ts";
import {
  type MemberCounts,
  type MemberSimulationOptions,
  noMemberCounts,
} from "../simulator/member_options.ts";
import { MemberSimulation, type MemberSimulationResult } from "../simulator/member_simulation.ts";
import { plainMemberRun } from "../simulator/member_options.ts";
import { drawMemberRun } from "../simulator/member_swarm.ts";
import { MEMBER_KNOBS, MEMBER_SIZES, type SimulateMemberOptions } from "./member_knobs.ts";

/** A finished run of a group of programs. */
type MemberRun = FinishedRun<MemberSimulationOptions, MemberSimulationResult>;

/** What happens in every run, with or without faults. */
const ORDINARY: readonly string[] = [
  "delivered",
  "views",
  "bootstraps",
  "transfers",
  "snapshots",
] satisfies (keyof MemberCounts)[];

/** Plans a campaign as the command line asks for it. */
export function planMembers(options: SimulateMemberOptions): CampaignPlan<MemberRun> {
  const bug = MEMBER_BUGS.get(options.bug ?? "") ?? null;
  const isDefault = !MEMBER_KNOBS.isAnyTurned(options);
  const isSwarm = options.swarm || isDefault;
  return {
    protocol: "member",
    worlds: "groups of programs",
    bug,
    isSwarm,
    isDefault,
    settings: [...(isSwarm ? ["--swarm"] : []), ...MEMBER_KNOBS.formatTurned(options)],
    spelling: {
      knobs: MEMBER_KNOBS,
      sizes: MEMBER_SIZES,
      describe: ({ members }) => counted(members, "member"),
      plan: (turned) =>
        planMembers({ ...options, swarm: false, ...MEMBER_KNOBS.none(), ...turned }),
    },
    landmarks: [],
    costs: MEMBER_COSTS,
    source: { module: import.meta.url, data: options },
    run(seed) {
      const run = MEMBER_KNOBS.turn(isSwarm ? drawMemberRun(seed) : plainMemberRun(seed), options);
      return bug === null ? run : { ...run, parts: bug.parts };
    },
    simulate: (run) => new MemberSimulation(run, GroupNetwork),
    judge: (_, result) => ({ violations: findMemberViolations(result), notDemanded: [] }),
    keep,
    noCounts: noMemberCounts(),
    rows,
    isUneventful: (counts) =>
      Object.entries(counts).every(([kind, times]) => times === 0 || ORDINARY.includes(kind)),
    eventfulOptions: "--swarm or --crashes 3",
  };
}

serveRuns(planMembers);

function rows(happened: MemberCounts): [name: string, count: number][] {
  return [
    ["messages delivered", happened.delivered],
    ["views installed", happened.views],
    ["  after a state transfer", happened.transfers],
    ["  with empty state", happened.bootstraps],
    ["  with empty state, after a total loss", happened.rebootstraps],
    ["  with a minority's warning", happened.minorities],
    ["snapshots", happened.snapshots],
    ["datagrams lost", happened.lost],
    ["datagrams duplicated", happened.duplicated],
    ["datagrams reordered", happened.reordered],
    ["datagrams cut off by partitions", happened.cut],
    ["datagrams lost to full buffers", happened.overflowed],
    ["partitions", happened.partitions],
    ["  by a rejecting firewall", happened.rejecting],
    ["one-way faults", happened.oneWay],
    ["proxies that died", happened.proxyFailures],
    ["addresses that changed", happened.addressChanges],
    ["pauses", happened.paused],
    ["programs that fell behind", happened.slowReads],
    ["crashes", happened.crashed],
    ["  of a whole machine", happened.silentCrashes],
    ["suspicions from closed connections", happened.suspicions],
    ["proofs from the local kernel", happened.proofs],
    ["members that left", happened.left],
    ["leaves that reported an error", happened.failedLeaves],
    ["leaves during a state transfer", happened.leftMidTransfer],
    ["members that stopped with an error", happened.failures],
    ["members replaced while running", happened.replaced],
    ["changes of the members file", happened.fileChanges],
    ["restarts of the manager", happened.managerRestarts],
    ["  without its stored state", happened.managerResets],
    ["removals accepted", happened.removals],
    ["  of a member that was alive", happened.wrongRemovals],
  ];
}

/** Everything that was wrong with a run; empty if nothing was. */
export function findMemberViolations(result: MemberSimulationResult): FoundViolation[] {
  return [...judgeMembers(result.history), ...hiddenViolations(result)];
}

async function keep(kept: KeptRun<MemberRun>, terminal: Terminal): Promise<void> {
  const { run, campaign: { options, tally }, isShrunk } = kept;
  const { history } = run.result;
  for (const { time, at, text } of options.seconds ? timelineOf(history) : []) {
    terminal.event({ event: "timeline", atMs: at, text });
    terminal.result(`${time.padStart(10)}  ${text}`);
  }
  const withoutMessages = history.filter(({ event }) => event !== "sent" && event !== "delivered");
  await reportCampaign(kept, {
    title: ({ options: { members, seed } }) =>
      `A group of ${counted(members, "member")}, seed ${seed}`,
    part: ({ verdict: { violations } }) => ({
      story: [
        describeOutcome(tally, run, isShrunk),
        ...violations.map(({ property, witness }) => `${property} was violated: ${witness}.`),
        ...timelineOf(withoutMessages).map(({ time, text }) => `${time}: ${text}.`),
      ],
    }),
  }, terminal);
}
