/** Each pair of commands explains different secrets on the side that has the wrong one. */

import assert from "node:assert/strict";
import { mismatchDescriber } from "../../src/cli/secret_mismatch.ts";
import { freePort } from "../free_ports.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { RunningProcess } from "./processes.ts";
import { startHere } from "./run_here.ts";

const AT_MANAGER = "--manager ADDRESS";
const AT_COORDINATOR = "--coordinator ADDRESS";
const LISTED = "--machines FOLDER/machines.txt";
const MANAGER = "manager --listen ADDRESS";
const COORDINATOR = "coordinator --listen ADDRESS --td 9 --store :memory:";

/** The group's process, the newcomer, and whether the newcomer exits. */
const PAIRS = [
  [MANAGER, `peer ${AT_MANAGER}`, true],
  [MANAGER, `compare ${AT_MANAGER} --messages 1`, true],
  [MANAGER, `manager list ${AT_MANAGER}`, true],
  [MANAGER, `chat ben ${AT_MANAGER}`, true],
  [MANAGER, `member --group g ${AT_MANAGER}`, true],
  [MANAGER, `member status --group g ${AT_MANAGER}`, true],
  [COORDINATOR, `participant --id b --log FOLDER/log ${AT_COORDINATOR} --exec join;quit`, true],
  [COORDINATOR, `coordinator status ${AT_COORDINATOR}`, true],
  [`chat ada ${LISTED}`, `chat ben ${LISTED}`, false],
  [`chat ada ${LISTED}`, `member status ${LISTED}`, true],
  [`chat ada ${LISTED}`, `member remove ada ${LISTED}`, true],
  [`gossip ada ${LISTED} --neighbors`, `gossip ben ${LISTED} --neighbors --add ada`, false],
  [`tokenring ada ${LISTED}`, `tokenring ben ${LISTED} --start`, false],
  [`tokenring ada ${LISTED}`, `tokenring ada ${LISTED} status`, true],
  [`tokenring ada ${LISTED}`, `tokenring ada ${LISTED} lock -- true`, true],
] as const;

const MISMATCHES = [
  ["another secret", {}, {}, /has another secret\./],
  ["an open group", { MPCOMM_SECRET_FILE: "none" }, {}, /has no secret/],
  ["no secret", {}, { MPCOMM_SECRET_FILE: "none" }, /has a secret, and this process has none/],
] as const;

for (const [group, newcomer, exits] of PAIRS) {
  for (const [mismatch, groupEnv, newcomerEnv, problem] of MISMATCHES) {
    testWith("a Unix-only command")(`${newcomer} explains ${mismatch}`, async () => {
      using folder = new TemporaryFolder();
      const address = `127.0.0.1:${freePort()}`;
      const machines = `ada ${address}\nben 127.0.0.1:${freePort()}\n`;
      Deno.writeTextFileSync(`${folder}/machines.txt`, machines);
      const start = (command: string, user: string, env: object) => {
        const args = command.split(" ").map((word) =>
          word.replace("ADDRESS", address).replace("FOLDER", `${folder}`)
        );
        const home = `${folder}/${user}`;
        const userEnv = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home, ...env };
        // These use the real stdin and stdout.
        return /^member --| -- /.test(command)
          ? RunningProcess.start(args, { env: userEnv })
          : startHere(args, userEnv);
      };
      await using first = start(`${group} --json`, "ada", groupEnv);
      await first.event("listening");
      await using second = start(newcomer, "ben", newcomerEnv);
      const warning = await second.complaint(new RegExp(`${problem.source}.*\n`));
      assert.match(warning, /run 'mpcomm secret show'.*paste .*mpcomm secret set/);
      if (exits) assert.equal((await second.end()).code, 1);
      assert.doesNotMatch(second.stdout, /"view"|You are in|Token \d/);
    });
  }
}

ioTest("the remedy depends on who may have the wrong secret, and on where it is from", () => {
  const mismatch = { host: "192.0.2.200", reason: "foreign", isServer: true } as const;
  const describeMismatch = (mismatch, file, sudoUser) =>
    mismatchDescriber(file, sudoUser)(mismatch);
  assert.match(describeMismatch(mismatch, undefined, ""), /show' there\. Then, here, paste /);
  assert.match(
    describeMismatch({ ...mismatch, isServer: false }, undefined, ""),
    /show' on the machine that has the group's secret/,
  );
  const open = describeMismatch({ ...mismatch, reason: "open" }, "group.key", "");
  assert.match(open, /first upgrade .* a copy of "group\.key"/);
  assert.match(describeMismatch(mismatch, "group.key", "ada"), /has the one in "group\.key"/);
  assert.match(
    describeMismatch(mismatch, undefined, "ada"),
    /add --secret-file ~ada\/\.config\/mpcomm\/secret\. If the group runs with/,
  );
});

ioTest("a newcomer that all members refuse reads the remedy once", () => {
  const describe = mismatchDescriber(undefined, "");
  const mismatch = { host: "192.0.2.200", reason: "foreign", isServer: false } as const;
  assert.match(describe(mismatch), /secret show/);
  assert.equal(describe({ ...mismatch, host: "192.0.2.201" }), "192.0.2.201 has another secret");
  assert.match(describe({ ...mismatch, reason: "open" }), /secret show/);
});
