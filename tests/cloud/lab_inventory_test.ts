import assert from "node:assert/strict";
import { IS_FROM_SOURCE } from "../cli/mpcomm.ts";
import { assertClean, runsOf } from "../cli/processes.ts";
import { readReport } from "../cli/reports.ts";
import { runHere } from "../cli/run_here.ts";
import { ioTest } from "../permissions.ts";
import { assertClear, getShared, Laptop, REGIONS } from "./laptop.ts";
import { type SshHost, SshHosts, whyNoSshHosts } from "./ssh_hosts.ts";

const reason = IS_FROM_SOURCE ? "from source there is nothing to be copied" : await whyNoSshHosts();
const skipped = reason === null ? "" : ` (skipped: ${reason})`;

const LONG = ["--messages", "100000", "--interval", "100ms", "--order", "lamport", "--json"];

ioTest(
  `an experiment in three regions, on hosts that ssh leads to, from the first run on${skipped}`,
  { ignore: reason !== null },
  async (t) => {
    await using hosts = await SshHosts.create(3);
    await using lab = await Laptop.create(hosts);
    const [first, , third] = hosts.all;

    await t.step("killed, it leaves nothing behind there", async () => {
      await using long = lab.start(LONG);
      await long.complaint(/3 processes, 100,000 messages each/);
      long.kill("SIGKILL");
      await long.end();
      await assertClear(hosts.all);
    });

    await t.step("hosts that ssh doesn't know are refused, and said so", async () => {
      const { code, stderr } = await lab.runToEnd([...LONG, "--quiet"], lab.ignorant);
      const known =
        /^mpcomm lab: host\d: ssh doesn't know its host key: .*--accept-new-host-keys$/gm;
      assert.equal(stderr.match(known)?.length, 3, stderr);
      assert.equal(code, 1);
    });

    await t.step("who looks on from here starts it, and its results are here", async () => {
      const copies = await Promise.all(hosts.all.map(copyOn));
      const [out, report] = [`${lab.folder}/logs`, `${lab.folder}/report.html`];
      const words = ["--messages", "10", "--order", "none,lamport", "--topology", "aws-2020"];
      const files = ["--out", out, "--report", report, "--accept-new-host-keys"];
      await using live = lab.start([...words, ...files, "--live", "--json"], lab.ignorant);
      const { url } = await live.event("live");
      const page = await lab.fetch(String(url));
      assert.match(page, /^<!DOCTYPE html>/);
      await assert.rejects(Deno.lstat(lab.ownForward), Deno.errors.NotFound);
      // The page alone is nobody who looks on.
      const seen = await lab.fetch(`${url}events`);
      assert.match(seen, /"type":"members","members":\[\]/);
      assert.match(seen, /"type":"verdict"/);
      const ending = await live.end();
      assert.equal(ending.code, 0, ending.stderr);
      const lamport = runsOf(ending).find(({ order }) => order === "lamport");
      assertClean(lamport, 30);
      assert.ok(lamport.latencyMs!.p50 > 200, `${lamport.latencyMs!.p50} ms around the world`);
      const { runs } = await readReport(report);
      const regions = runs[1]!.processes.map(({ region }) => region).toSorted();
      assert.deepEqual(regions, REGIONS.toSorted());
      assertClean(runsOf(await runHere(["compare", "--logs", out, "--json"])).at(-1), 30);
      assert.deepEqual(await Promise.all(hosts.all.map(copyOn)), copies, "nothing is copied again");
      await assertClear(hosts.all);
    });

    // Here the executable itself is no matter any more.
    await getShared(first!);

    await t.step("the others go on without a host that vanishes, and are judged", async () => {
      await using long = lab.start(LONG);
      await long.complaint(/3 processes, 100,000 messages each/);
      await third!.powerOff();
      await long.complaint(/the group continues without process \d \(ap-northeast-1\)/);
      long.kill("SIGINT");
      const ending = await long.end();
      assert.match(ending.stderr, /lamport: process \d \(ap-northeast-1\) is gone/);
      assert.equal(runsOf(ending).length, 1);
      assert.equal(ending.code, 130);
      await assertClear(hosts.all.slice(0, 2));
    });

    await t.step("a host that is off is named, and nothing is begun", async () => {
      const { code, stdout, stderr } = await lab.runToEnd([...LONG, "--quiet"]);
      assert.match(
        stderr,
        /^mpcomm lab: host3: connect to host \S+ port 22: Connection refused\n$/,
      );
      assert.equal(stdout, "");
      assert.equal(code, 1);
      await assertClear(hosts.all.slice(0, 2));
    });

    await t.step("the host of the comparison server is named too", async () => {
      await lab.inventory(hosts.all.slice(0, 2));
      await using long = lab.start(LONG);
      await long.complaint(/2 processes, 100,000 messages each/);
      await first!.powerOff();
      await long.complaint(/^mpcomm lab: warning: host1: the connection was lost, .*\d\d:\d\d$/m);
      long.kill("SIGINT");
      const { code, stderr } = await long.end();
      assert.match(stderr, /^mpcomm lab: host1: .+$/m);
      assert.equal(code, 130);
      await assertClear(hosts.all.slice(1, 2));
    });
  },
);

/** What tells one copy of the executable on a host from another. */
async function copyOn(host: SshHost): Promise<string> {
  return await host.run("sh", "-c", "ls -i ~/.cache/mpcomm/remote/*/mpcomm");
}
