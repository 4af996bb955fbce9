/** Planned events that have no effect are reported. */

import assert from "node:assert/strict";
import { only, SimulateCommand } from "../../app/cli/simulations.ts";
import { inFolder, readReport } from "../../cli/reports.ts";
import { ioTest } from "../../permissions.ts";

const ORDER = new SimulateCommand("simulate", "order");
const PERSISTENT = new SimulateCommand("simulate", "persistent");

const QUIET = "--peers 3 --messages 0 --seed 1";
const NO_MAJORITY = "--crash 1,2@1s --cut 0/1,2@500ms-9s";
const CRASH_IN_PAUSE = "--stop 0@1s-3s --send 0@1.5s --crash 0@2s --restart 0@4s";
const EVERYTHING = "--send 0@1s,0@1s,1@2s,2@3s --stop 1@1.5s-2.5s --crash 2@3s --restart 2@3s";

const SCENES: [SimulateCommand, options: string, skipped: RegExp][] = [
  [ORDER, `${EVERYTHING} --drop 0/1@1s`, /^$/],
  [ORDER, `${NO_MAJORITY} --send 0@5s`, /^send 0@5000: the process had no majority/],
  [ORDER, `${NO_MAJORITY} --send 0@600ms`, /^send 0@600: .*no process delivered the message$/],
  [ORDER, CRASH_IN_PAUSE, /^send 0@1500: the process had crashed, and .* never sent$/],
  [ORDER, "--leaves 1 --fault-period 1s --send 0,1,2@5s", /^send \d@5000: the process had left.*$/],
  [ORDER, "--crash 0,1,2@1s --restart 0@2s --send 0@3s", /^send 0@3000: .*wasn't admitted.*$/],
  [ORDER, "--crashes 1 --fault-period 1s --stop 0,1,2@5s-6s", /^stop \d@5000: .*had crashed$/],
  [ORDER, "--crashes 1 --fault-period 1s --crash 0,1,2@5s", /^crash \d@5000: .*had crashed$/],
  [ORDER, "--crash 0@1s --restarts 1 --restart 0@60s", /^restart 0@60000: .*was running$/],
  [ORDER, "--crash 0@1s --drop 0/1@2s", /^drop 0@2000: .*nothing more to process 1$/],
  [PERSISTENT, `${EVERYTHING} --drop 0/3@1s --offline 0@2s-4s,0@3s-5s`, /^$/],
  [PERSISTENT, CRASH_IN_PAUSE, /^send 0@1500: the participant stopped before .*$/],
  [PERSISTENT, "--crash 3@1s --restart 3@90s --send 0@2s", /^send 0@2000: .*didn't answer.*$/],
  [PERSISTENT, "--crash 3@1s --restart 3@90s --offline 0@2s-3s", /^offline 0@2000: .*$/],
];

for (const [command, options, expected] of SCENES) {
  const name = command === ORDER ? "order" : "persistent";
  ioTest(`simulate ${name} accounts for ${options}`, async () => {
    const ending = await command.run(`${QUIET} ${options}`);
    const skipped = ending.events.filter(({ event }) => event === "skipped")
      .map(({ action, process, atMs, reason }) => `${action} ${process}@${atMs}: ${reason}`);
    assert.match(skipped.join("\n"), expected);
    assert.equal(only(ending, "simulation").skipped, skipped.length);
    assert.equal(ending.code, 0);
  });
}

ioTest("a skipped send is in the text and in the report", () =>
  inFolder(async (folder) => {
    const sentence = /planned --send of process 0 at 1.5s had no effect: /;
    const file = `${folder}/run.html`;
    for (const command of [ORDER, PERSISTENT]) {
      const line = `${QUIET} ${CRASH_IN_PAUSE} --quiet --report ${file}`;
      assert.match((await command.runForPeople(line)).stdout, sentence);
      assert.match((await readReport(file)).summary.join("\n"), sentence);
    }
  }));

ioTest("a campaign counts all skipped events, and prints those of five runs", async () => {
  const { stdout } = await ORDER.runForPeople(`${QUIET} ${CRASH_IN_PAUSE} --runs 40`);
  assert.equal(stdout.match(/^seed \d+: the planned/gm)!.length, 5);
  assert.match(stdout, /^planned events without effect +40$/m);
});

ioTest("a planned crash hits its own process, although the others wait for another", async () => {
  const ending = await ORDER.run(
    `${QUIET} --aim awaited --stop 1@1s-1.5s --send 0@1.1s,1@3s --crash 2@1.2s`,
  );
  assert.equal(only(ending, "simulation").skipped, 0);
});
