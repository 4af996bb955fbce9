/** What programs and operators see of the comparison of replicas. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { poll } from "../../waiter.ts";
import { DurableMembers } from "./durable_members.ts";
import { Members, put, untilView } from "./member_processes.ts";

ioTest("a difference is an event, a metric and a line in the status", async () => {
  await using group = new DurableMembers("abcd");
  await using operator = new Members(["--machines", group.file]);
  const metrics = `127.0.0.1:${freePort()}`;
  const patient = ["--failure-timeout", "20s"];
  const env = { MPCOMM_PROGRAM_FEATURES: "applied" };
  const a = group.start("a", [...patient, "--metrics", metrics], { env });
  const [b, c, d] = [..."bcd"].map((name) => group.start(name, patient));
  const members = [a, b!, c!, d!];
  for (const member of members) await untilView(member, "abcd");
  await put(a, "one");
  await a.type('{"applied":1}\n');
  const requests = await Promise.all(members.map((member) => member.event("snapshot-wanted")));
  const files = requests.map(({ file }) => String(file));

  await a.type('{"snapshot":{"x":1,"y":2}}\n');
  Deno.writeTextFileSync(files[1]!, '{"mpcomm-snapshot":1,"calls":[],"state":{"y":2.0,"x":1}}\n');
  Deno.writeTextFileSync(files[3]!, '{"mpcomm-snapshot":1,"calls":[]}\nopaque');
  for (const member of [b!, d!]) await member.type('{"snapshot-written":true}\n');
  const healthy = await operator.untilStatus(({ replicas }) => replicas?.[0]?.state === "same");
  assert.equal(healthy.code, 0);
  assert.ok(!existsSync(files[1]!));

  await c!.type('{"snapshot":{"x":1,"y":3}}\n');
  for (const member of members) {
    const event = await member.event("diverged");
    assert.deepEqual(event, { event: "diverged", members: ["c"], from: 1, to: 1 });
    await member.complaint(/snapshot of c differs from the others' since position 1\..*digest/);
  }
  const { code, stdout } = await operator.run("status", []);
  assert.equal(code, 3);
  assert.match(stdout, /equal at position 1: a and b\n.* c differs .*\nReplicas unchecked: d /);
  assert.match(stdout, /^Snapshots differ: [^]*timestamp.*list\(a_set\).*digest/m);
  assert.doesNotMatch(stdout, /diverged/);
  const text = await (await fetch(`http://${metrics}/metrics`)).text();
  assert.match(text, /^mpcomm_member_diverged\{member="b"\} 0\n.*\{member="c"\} 1$/m);
  assert.match(text, /^mpcomm_member_applied_position 1$/m);
});

ioTest("a replica with other values than the majority isn't ready until it agrees", async () => {
  await using group = new DurableMembers("abc");
  const metrics = `127.0.0.1:${freePort()}`;
  const patient = ["--failure-timeout", "20s"];
  const [a, b] = [..."ab"].map((name) => group.start(name, patient));
  const c = group.start("c", [...patient, "--metrics", metrics]);
  for (const member of [a, b, c]) await untilView(member, "abc");
  const compare = async (count: number, snapshotOfC: unknown) => {
    await put(a, `message ${count}`);
    for (const member of [a, b, c]) {
      await member.count("snapshot-wanted", count);
      const snapshot = member === c ? snapshotOfC : { tags: [1, 2] };
      await member.type(`${JSON.stringify({ snapshot })}\n`);
    }
  };
  const probe = async () => {
    const response = await fetch(`http://${metrics}/ready`);
    await response.body?.cancel();
    return response.status;
  };

  await compare(1, { tags: [1, 3] });
  await c.event("not-ready");
  assert.equal(await probe(), 503);
  await compare(2, { tags: [2, 1] });
  await poll(() => "readiness", async () => await probe() === 200);
  await c.count("ready", 2);
  assert.deepEqual([a, b].flatMap((member) => member.events("not-ready")), []);
});
