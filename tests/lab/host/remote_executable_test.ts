import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  isInstalled,
  readExecutable,
  uploadExecutable,
} from "../../../src/lab/host/remote_executable.ts";
import type { SshHost } from "../../../src/lab/host/ssh/ssh_host.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** A host whose scripts run on this machine. */
const HOST = {
  closeReason: null,
  // deno-lint-ignore require-await
  async run(script: string, input?: { bytes: Uint8Array }) {
    return execFileSync("sh", ["-c", script], { input: input?.bytes, stdio: "pipe" }).toString();
  },
} as unknown as SshHost;

testWith("a POSIX shell")(
  "a copy on a host is neither made nor used where others can replace it",
  async () => {
    using home = new TemporaryFolder();
    Deno.writeTextFileSync(`${home}/original`, "#!/bin/sh\n");
    const executable = await readExecutable(`${home}/original`);
    const place = { file: `${home}/.cache/mpcomm/remote/0123/mpcomm`, environment: {} };
    await uploadExecutable(HOST, executable, place, () => {});
    assert.ok(await isInstalled(HOST, executable, place));
    Deno.chmodSync(`${home}/.cache`, 0o777);
    assert.ok(!await isInstalled(HOST, executable, place));
    await assert.rejects(
      uploadExecutable(HOST, executable, place, () => {}),
      /safely: other users can write to \/.*\/\.cache\n/,
    );
  },
);
