/**
 * What `deploy.sh` makes of its words: `mpcomm deploy` of a release, which only prints here what it is told.
 */

import assert from "node:assert/strict";
import { runToEnd } from "../cli/processes.ts";
import { writeExecutable } from "../executable_file.ts";
import { FakeHosts } from "../lab/cli/fake_hosts.ts";
import { HAS_PERMISSIONS, ioTest } from "../permissions.ts";
import { DEPLOY } from "./laptop.ts";

const ignore = Deno.build.os === "windows";

async function run(command: string, ...args: readonly string[]) {
  const { code, stdout, stderr } = await new Deno.Command(command, { args: [...args] }).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

ioTest("deploy.sh hands its words on to the program of a release", { ignore }, async () => {
  await using hosts = await FakeHosts.create("eu");
  const release = `${hosts.folder}/release`;
  const [{ name } = { name: "" }] = Deno.readDirSync(release);
  writeExecutable(`${release}/${name}`, '#!/bin/sh\nprintf "%s|" "$@"\n');
  await Deno.chmod(`${release}/${name}`, 0o644); // As a download is.
  const { inventory } = hosts;
  const cases = [
    [["-i", inventory], `deploy|--inventory|${inventory}|--executables|${release}|`],
    [[`--inventory=${inventory}`], `deploy|--inventory|${inventory}|--executables|${release}|`],
    [
      ["--inventory", inventory, "-o", "-q", "-F", "c", "-q", "--wait=5", "run", "--seed", "7"],
      `deploy|--inventory|${inventory}|--executables|${release}|--out|-q|--ssh-config|c|--quiet|` +
      "--wait=5|run|--seed|7|",
    ],
  ] as const;
  for (const [words, expected] of cases) {
    const { stdout } = await run("sh", DEPLOY, "-e", release, ...words);
    assert.equal(stdout, expected);
  }
  const help = await run("sh", DEPLOY, "-e", release, "run", "--help");
  assert.match(help.stdout, /^Usage: deploy\.sh [^]*deploy\|[^]*run\|--help\|$/);
  assert.ok(help.stdout.split("\n").slice(0, -1).every((line) => line.length <= 80));
  for (
    const [words, said] of [
      [["-o"], "-o wants a value"],
      [["-i", inventory, "-e", "none"], "see -e"],
      [["-i", "none", "up"], "none doesn't exist: .*"],
    ] as const
  ) {
    const { code, stderr } = await run("sh", DEPLOY, ...words);
    assert.equal(code, 2);
    assert.match(stderr, new RegExp(`^deploy\\.sh: [^\\n]*${said}\\n$`));
  }
});

ioTest("deploy.sh has no hosts but those that its user lists", { ignore }, async () => {
  await using hosts = await FakeHosts.create("eu");
  const release = `${hosts.folder}/release`;
  const [{ name } = { name: "" }] = Deno.readDirSync(release);
  writeExecutable(`${release}/${name}`, '#!/bin/sh\nprintf "%s|" "$@"\n');
  // As it comes, beside its example.
  const folder = `${hosts.folder}/cloud`;
  await Deno.mkdir(folder);
  for (const file of ["deploy.sh", "inventory.example.txt"]) {
    await Deno.copyFile(DEPLOY.replace("deploy.sh", file), `${folder}/${file}`);
  }
  const call = ["sh", `${folder}/deploy.sh`, "-e", release, "status"] as const;
  const { code, stdout, stderr } = await run(...call);
  assert.deepEqual([code, stdout], [2, ""]);
  assert.match(stderr, /^deploy\.sh: .*\/inventory\.txt doesn't exist: name .* with -i FILE .*\n$/);
  const own = `${folder}/inventory.txt`;
  await Deno.copyFile(hosts.inventory, own);
  assert.equal(
    (await run(...call)).stdout,
    `deploy|--inventory|${own}|--executables|${release}|status|`,
  );
});

ioTest("each verb is explained", async () => {
  const { stdout } = await runToEnd(["deploy", "--help-all"]);
  for (const verb of ["all", "up", "run", "status", "logs", "fetch", "stop", "down"]) {
    assert.match(stdout, new RegExp(`\\b${verb}: `));
  }
});

ioTest("shellcheck finds nothing in deploy.sh", {
  ignore: !HAS_PERMISSIONS || !(await run("sh", "-c", "command -v shellcheck")).stdout,
}, async () => {
  assert.equal((await run("shellcheck", "--shell=sh", DEPLOY)).stdout, "");
});
