import assert from "node:assert/strict";
import { SshHost } from "../../../../src/lab/host/ssh/ssh_host.ts";
import { HAS_PERMISSIONS, ioTest } from "../../../permissions.ts";

const hasSsh = HAS_PERMISSIONS &&
  await new Deno.Command("ssh", { args: ["-V"], stderr: "null" }).output()
    .then(() => true, () => false);

/** Tries to connect to a host that is a command in place of a network. */
async function connect(command: string, failureTimeoutMs: number): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-" });
  const config = `${folder}/config`;
  await Deno.writeTextFile(config, `Host *\n  ProxyCommand ${command}\n`);
  const options = { config, acceptNewHostKeys: false, folder, loginTimeoutMs: failureTimeoutMs };
  try {
    await SshHost.connect("somewhere", 0, options, new AbortController().signal);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

ioTest(`a host whose shell doesn't get on is given up${hasSsh ? "" : " (skipped: no ssh)"}`, {
  ignore: !hasSsh || Deno.build.os === "windows",
}, async () => {
  await assert.rejects(
    connect(`sh -c 'while read line; do :; done'`, 100),
    /^Error: its shell doesn't respond: .* 0\.1 s$/,
  );
});

ioTest(`what ssh says is the reason${hasSsh ? "" : " (skipped: no ssh)"}`, {
  ignore: !hasSsh || Deno.build.os === "windows",
}, async () => {
  // One that reads nothing could end ssh by a SIGPIPE, which says nothing.
  await assert.rejects(
    connect(`sh -c 'read line'`, 60_000),
    /^Error: .*[Cc]onnection closed/,
  );
});
