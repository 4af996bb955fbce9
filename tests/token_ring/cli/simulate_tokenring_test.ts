import { RING_BUGS } from "../../../src/token_ring/simulator/ring_bugs.ts";
import { SimulateCommand, testCampaign } from "../../app/cli/simulations.ts";

testCampaign(new SimulateCommand("simulate", "tokenring"), {
  bugs: RING_BUGS,
  swarm: {
    line: "--swarm",
    seeds: [14, 15, 16],
    happens: ["lost", "duplicated", "cut", "crashed", "paused", "left", "grants"],
  },
  caught: "no-lease",
  replayed: [
    "fence-restarts",
    "--peers 2 --lease 800ms --pace 50ms --starters 2 --users 2 --interval 1-9ms --hold-max 20ms " +
    "--duplicate 40% --holder-crashes 3 --drift 0.5% --load 500ms",
  ],
  printed: [
    "fence-restarts",
    /^seed \d+: fencing number monotonicity was violated: node \d got the lock with fencing number [\d,]+ at [\d.]+ s, after/m,
    /^grants of the lock +[\d,]+$/m,
  ],
  uneventful: "--seed 1 --nodes 2",
  refused: [
    ["--bug start-twize", '--bug: There is no bug "start-twize": did you mean start-twice?'],
    ["--runs 0", '--runs: expected a whole number from 1 to 1000000000, or forever, got "0"'],
    ["--nodes 0", '--nodes: expected a whole number from 1 to 64, got "0"'],
    ["--delay-mean 2ms --delay-min 5ms", "--delay-mean must not be below --delay-min"],
  ],
});
