/**
 * Runs that campaigns have found: each failed before its fix. Their options are written out, so that a
 * change in what the swarm draws doesn't take their meaning away.
 */

import assert from "node:assert/strict";
import { parseOptions } from "../../../src/cli/parse_options.ts";
import {
  findMemberViolations,
  planMemberCampaign,
} from "../../../src/member/cli/member_campaign.ts";
import { command } from "../../../src/member/cli/simulate_member_command.ts";
import { finish } from "../../simulation/simulator/simulator_tests.ts";

/** What happens in each run, and its options behind `mpcomm simulate member`. */
const FOUND: Readonly<Record<string, string>> = {
  "the last member admits a joiner in the turn in which it leaves":
    "--seed 295 --discovery manager --addresses name --fixed-ports off --failure-timeout 1.5s " +
    "--interval 0ms-2.745972s --delay-min 5.86ms --delay-mean 8.669ms --partitions 1 " +
    "--partition-max 14s --replacements 1 --manager-restarts 1 --fault-period 14s",
  "a replacement changes the order of the manager's list during a bootstrap":
    "--seed 752 --discovery manager --delay-mean 39.237ms --partition-max 3s " +
    "--replacements 2",
  "a replacement finds its predecessor's entry at its own address":
    "--seed 187 --discovery manager --addresses forwarded --lease 5s --log 169 " +
    "--partitions 2 --partition-max 14s --crashes 1 --down-max 459.873ms --replacements 1 " +
    "--resizes 1 --manager-restarts 3 --fault-period 14s",
  "a working group meets a second one that has no quorum":
    "--seed 364 --interval 0ms-2.551513s --partitions 1 --partition-max 8s " +
    "--side-crashes 45.6% --removals 2 --wrong-removals 100% --fault-period 7s",
  "all members suspect each other while datagrams pass":
    "--seed 231 --delay-mean 227us --proxy-failures 1 --pauses 3 --leaves 3 " +
    "--replacements 1 --manager-restarts 1",
  "a joiner is admitted while another process still has its request":
    "--seed 150 --peers 4 --interval 0ms-1.963204s --delay-mean 746us --loss 8.9% " +
    "--duplicate 1.6% --partitions 2 --partition-max 14s --down-max 162.757ms " +
    "--replacements 2 --resizes 3 --manager-restarts 3 --fault-period 14s",
  "a removal reaches an excluded member that has an old list":
    "--seed 3584 --discovery manager --partitions 2 --mass-crashes 1 --replacements 1 " +
    "--removals 3",
  "the losing side of a split has a name that the winner still holds":
    "--seed 5048 --peers 2 --addresses name --partitions 1 --replacements 1 --removals 2 " +
    "--wrong-removals 100%",
  "the only survivor of a forgotten group isn't first in its view":
    "--seed 10030 --peers 2 --discovery manager --replace on --crashes 1 --replacements 1",
  "a leaving member gives way to a second group":
    "--seed 10032 --log 207 --partitions 2 --partition-max 3s --slow-reads 1 " +
    "--replacements 1 --removals 1 --wrong-removals 100% --fault-period 7s",
  "half of a view goes on in sequencer order":
    "--seed 12077 --peers 4 --order sequencer --partitions 2 --side-crashes 66.7% " +
    "--proxy-failures 1 --address-changes 1 --slow-reads 1 --leaves 1",
  "living members are removed within one view":
    "--seed 12699 --peers 5 --discovery manager --interval 0ms-2.59054s " +
    "--delay-min 20.938ms --partitions 2 --partition-max 6s --slow-reads 1 --removals 2 " +
    "--wrong-removals 100%",
  "two processes outside have different members files":
    "--seed 10756 --partitions 1 --partition-max 2s --resizes 1 --fault-period 5s",
  "two members keep repeating a false suspicion to each other":
    "--seed 14704 --peers 5 --per-machine 4 --discovery manager --interval 0ms-3.569179s " +
    "--delay-min 27.626ms --delay-mean 47.768ms --partitions 2 --side-crashes 29% " +
    "--link-cuts 2 --proxy-failures 2 --leaves 1 --down-max 545.353ms --fault-period 6s",
  "both members with the state leave while their joiner is cut off":
    "--seed 16907 --log 110 --state 16000 --transfer-faults 3 --fault-period 5s",
  "joiners have adopted the list of a group that has ended":
    "--seed 21711 --peers 2 --addresses name --link-cuts 3 --address-changes 2 " +
    "--crashes 2 --silent-crashes 47.6% --leaves 1 --resizes 1 --manager-restarts 1 " +
    "--fault-period 5s",
  "three groups of one name meet":
    "--seed 25192 --per-machine 3 --discovery manager --addresses forwarded " +
    "--partitions 2 --partition-max 14s --down-max 367.936ms --replacements 2 --resizes 2 " +
    "--manager-restarts 2 --manager-resets 58.4% --fault-period 14s",
  "two branches of a group admit the same joiner":
    "--seed 1000005614 --partitions 2 --partition-max 7s --side-crashes 47.4% --removals 2 " +
    "--wrong-removals 100% --fault-period 7s",
  "only the first member of a group hears of a second one":
    "--seed 1000002649 --peers 5 --per-machine 3 --discovery manager --addresses name " +
    "--partitions 1 --partition-max 14s --replacements 1 --manager-restarts 3 " +
    "--manager-resets 73.7%",
  "the winning side shrinks while the other gives way":
    "--seed 1000001986 --per-machine 2 --discovery manager --delay-min 20.593ms " +
    "--partition-max 14s --replacements 1 --resizes 2 --manager-restarts 1 --manager-resets " +
    "86% --fault-period 14s",
  "a joiner with another file gets answers only at its source":
    "--seed 1000004333 --peers 2 --addresses name --partition-max 2s --link-cuts 1 " +
    "--proxy-failures 1 --address-changes 1 --replacements 1 --resizes 1 --transfer-faults 2 " +
    "--transfer-delay 72.781ms --manager-restarts 1 --removals 2",
};

for (const [what, words] of Object.entries(FOUND)) {
  Deno.test(`nothing is violated if ${what}`, () => {
    const options = parseOptions(command, words.split(" "));
    const plan = planMemberCampaign(options);
    const result = finish(plan.simulate(plan.getRunOptions(options.seed!)));
    assert.deepEqual(findMemberViolations(result), [], `mpcomm simulate member ${words}`);
  });
}
