/**
 * `deploy.sh` with the real program, on hosts that have a real sshd. What `mpcomm deploy` does besides is
 * tried with pretended ones, in `tests/lab/cli/deploy/deploy_test.ts`.
 */

import assert from "node:assert/strict";
import { IS_FROM_SOURCE } from "../cli/mpcomm.ts";
import { runToEnd } from "../cli/processes.ts";
import { runHere } from "../cli/run_here.ts";
import { ioTest } from "../permissions.ts";
import { Laptop } from "./laptop.ts";
import { output } from "./ssh_host.ts";
import { type SshHost, SshHosts, whyNoSshHosts } from "./ssh_hosts.ts";

const reason = IS_FROM_SOURCE ? "from source there is nothing to be copied" : await whyNoSshHosts();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;
const ignore = reason !== null;

ioTest(
  `three hosts in three regions, from empty to the report and back${skipped}`,
  { ignore },
  async () => {
    await using hosts = await SshHosts.create(3);
    await using laptop = await Laptop.create(hosts);
    const deploy = async (...words: readonly string[]) => {
      await using run = laptop.deploy(...words);
      const ending = await run.end();
      assert.equal(ending.code, 0, ending.stderr);
      return ending;
    };
    await deploy("--topology", "aws-2020", "up");
    await assertClosed(hosts, laptop);
    const words = ["run", "--order", "none,lamport", "--messages", "25", "--interval", "20ms"];
    {
      // The laptop is switched off in the middle of the run.
      await using run = laptop.deploy(...words, "--seed", "7");
      await run.complaint(/the run has started/);
    }
    const again = await deploy(...words, "--seed", "7");
    assert.match(again.stderr, /showing its output|the run has ended in the meantime/);
    assert.match(again.stdout, /3 processes, 25 messages each, seed 7/);
    assert.match(again.stdout, /^total order +\w+ +\* holds$/m);
    await assertJudged(`${laptop.folder}/results`, again.stdout);
    assert.match(
      (await deploy("logs", "host2")).stdout,
      /^host2: peer: .*as process \d, in a group of 3$/m,
    );
    await deploy("down");
    assert.deepEqual(await Promise.all(hosts.all.map(contentsOf)), [[], [], []]);
  },
);

/** Only a user who can log in to a host can reach the group from the laptop. */
async function assertClosed({ all, config, laptop }: SshHosts, { folder }: Laptop): Promise<void> {
  const { prefix } = laptop;
  const list = ["manager", "list", "--manager", `${all[0]!.machine.address}:5678`];
  const outsider = await runToEnd(list, { prefix });
  assert.equal(outsider.code, 1);
  assert.match(outsider.stderr, /has another secret/);
  const key = `${folder}/group.key`;
  await output([...prefix, "scp", "-F", config, "host1:mpcomm-deploy/run/manager.secret", key]);
  const { stdout, stderr } = await runToEnd([...list, "--secret-file", key], { prefix });
  assert.match(stdout, /^us-east-1 +198\./m);
  assert.equal(stderr, "");
}

/** All files and processes of a host. */
async function contentsOf(host: SshHost): Promise<string[]> {
  const processes = await host.processes();
  return [...await host.files(), ...processes.map(({ command }) => command)];
}

/** The only results are all there, and say what was printed. */
async function assertJudged(folder: string, printed: string): Promise<void> {
  const names = Array.from(Deno.readDirSync(folder), ({ name }) => name);
  assert.equal(names.length, 1);
  const results = `${folder}/${names[0]}`;
  assert.equal(await Deno.readTextFile(`${results}/table.txt`), `${printed}Report: report.html\n`);
  const report = await Deno.readTextFile(`${results}/report.html`);
  assert.match(report, /^<!DOCTYPE html>[^]*<\/html>\s*$/i);
  assert.match(
    await Deno.readTextFile(`${results}/hosts/host3.log`),
    /^peer: .*process \d, in a group of 3$/m,
  );
  const judged = await runHere(["compare", "--logs", `${results}/logs`, "--no-color"]);
  assert.equal(judged.code, 0, judged.stderr);
  assert.match(judged.stdout, /^total order +.*\* holds$/m);
}
