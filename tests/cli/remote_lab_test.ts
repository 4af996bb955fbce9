/** A process whose lab is on another machine exits only after its output has been written. */

import assert from "node:assert/strict";
import { LAB_TERMINAL_VARIABLE } from "../../src/cli/remote_lab.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { runToEnd } from "./processes.ts";

const env = {
  [LAB_TERMINAL_VARIABLE]: JSON.stringify({ stdout: false, stderr: false, columns: 80 }),
};

ioTest("a process of a remote lab writes all its output before it exits", async () => {
  const [remote, local] = await Promise.all([
    runToEnd(["man"], { env }),
    runToEnd(["man"]),
  ]);
  assert.ok(local.stdout.length > 2 ** 16, "the page is longer than a pipe holds");
  assert.equal(remote.stdout.length, local.stdout.length);
  assert.equal(remote.code, 0, remote.stderr);
});

testWith("Linux")(
  "a process of a remote lab fails if its last output can't be written",
  async () => {
    const prefix = ["sh", "-c", 'exec "$@" >/dev/full', "sh"];
    const { code, stderr } = await runToEnd(["--version"], { env, prefix });
    assert.match(stderr, /No space left on device/);
    assert.equal(code, 1);
  },
);
