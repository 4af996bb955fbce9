/**
 * The grading command of docs/teaching.md tells the right programs of examples/20_sockets from the
 * wrong ones: a sample with one seed here, and all with twenty in
 * `deno task campaigns sockets`.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { runToEnd } from "../../../cli/processes.ts";
import { commandLines, readPage } from "../../../docs/page.ts";
import { effort, isSampled } from "../../../effort.ts";
import { canRun, has, testWith } from "../../../requirements.ts";
import { firstSeed } from "../../../seeds.ts";

const ROOT = new URL("../../../../", import.meta.url);
const PROGRAMS = fileURLToPath(new URL("examples/20_sockets", ROOT));

const isSupported = has("user namespaces") && canRun("python3", "--version");
const test = testWith("user namespaces and Python", isSupported);

/** Runs `mpcomm ARGS` in the example's folder, and returns its exit code and its `trial` event. */
async function run(args: string) {
  const { code, events, stderr } = await runToEnd(args.split(" "), { cwd: PROGRAMS });
  const trial = events.find(({ event }) => event === "trial");
  assert.ok(trial !== undefined, stderr);
  return { code, trial, stderr };
}

/** Runs the page's command once for each seed, with `program` in place of `peer.py`. */
async function* grade(program: string) {
  const page = readPage(await Deno.readTextFile(new URL("docs/teaching.md", ROOT)));
  const line = commandLines(page).find(({ command }) => command.startsWith("mpcomm test sockets"))!;
  const args = line.command.replace("mpcomm ", "").replace("peer.py", program);
  for (let i = 0; i < effort(1); i++) {
    const seed = (firstSeed() + i) % 2 ** 32;
    yield await run(args.replace(" -- ", ` --json --seed ${seed} -- `));
  }
}

for (const [transport, flag] of [["UDP", ""], ["TCP", " --tcp"]]) {
  test(`the solution passes over ${transport}`, async () => {
    for await (const { code, stderr } of grade(`peer.py${flag}`)) assert.equal(code, 0, stderr);
  });

  for (const bug of ["NoOrdering", "NoTieBreak", "PastTheHead"]) {
    if (!isSampled((transport === "TCP") === (bug === "NoTieBreak"))) continue;
    test(`${bug} violates total order over ${transport}`, async () => {
      for await (const { code, trial, stderr } of grade(`bugs.py ${bug}${flag}`)) {
        assert.deepEqual([code, trial.property], [3, "total"], stderr);
      }
    });
  }
}

test("NoRetransmission misses deliveries, and the advice names the cause", async () => {
  for await (const { code, trial, stderr } of grade("bugs.py NoRetransmission")) {
    assert.equal(code, 3, stderr);
    // Agreement holds if all peers get stuck at the same message.
    assert.match(String(trial.property), /^(?:agreement|deliveries)$/, stderr);
    assert.match(String(trial.advice), /retransmitted/);
  }
});

testWith("user namespaces, Python and openssl", isSupported && canRun("openssl", "version"))(
  "the example scenario passes, with its stand-in for api.ipify.org",
  async () => {
    const { code, trial, stderr } = await run(
      "test sockets --scenario scenario.json5 --link delay=10ms --timeout 60s --json",
    );
    assert.deepEqual([code, trial.ending], [0, "role"], stderr);
  },
);
