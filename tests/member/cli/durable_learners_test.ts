/** A durable group with one member that doesn't keep up, with real processes. */

import assert from "node:assert/strict";
import { freePort } from "../../free_ports.ts";
import { testWith } from "../../requirements.ts";
import { DurableMembers } from "./durable_members.ts";
import { crash, delivered, Members, put, send, untilDelivered } from "./member_processes.ts";

/** No test lasts this long, so a stopped member is never taken for a crashed one. */
const PATIENT = ["--failure-timeout", "600s"];

testWith("POSIX signals")(
  "a stalled member holds nobody back, and stays in the programs' view",
  async () => {
    await using group = new DurableMembers("abc");
    await using operator = new Members(["--machines", group.file]);
    const [a, b, c] = await group.startView("abc", PATIENT);
    const viewCount = a.events("view").length;
    c.kill("SIGSTOP");
    await put(a, "without c");

    const status = await operator.untilStatus(({ health }) => health === "running");
    assert.deepEqual([status.code, status.slow, status.waitingFor], [0, ["c"], []]);
    const { stdout } = await operator.run("status", []);
    assert.match(stdout, /^Slower than the majority, and so following as learners: c$/m);

    // The largest message must fit into a request for the log.
    const texts = ["first", "x".repeat(1_000_000), "last"];
    const sent = send(c, texts[0]);
    c.kill("SIGCONT");
    await sent;
    for (const text of texts.slice(1)) await send(c, text);
    await Promise.all([a, b, c].map((member) => untilDelivered(member, "last")));
    for (const member of [a, b, c]) assert.deepEqual(delivered(member), ["without c", ...texts]);
    for (const { members } of a.events("view").slice(viewCount)) {
      assert.deepEqual(members, ["a", "b", "c"]);
    }
    assert.deepEqual(c.events("cut-off"), []);
    await operator.untilStatus(({ health, slow }) => health === "running" && slow?.length === 0);
  },
);

testWith("POSIX signals")("a learner completes the majority when a member is lost", async () => {
  await using group = new DurableMembers("abc");
  const address = `127.0.0.1:${freePort()}`;
  const [a, b] = ["a", "b"].map((name) => group.start(name, PATIENT));
  const c = group.start("c", [...PATIENT, "--metrics", address]);
  await put(c, "all");
  await a.event("view", ({ members }) => (members as string[]).length === 3);
  c.kill("SIGSTOP");
  await put(a, "only on a and b");
  await crash(a);
  c.kill("SIGCONT");
  await put(b, "on b and c");
  await untilDelivered(c, "on b and c");
  assert.deepEqual(delivered(c), ["all", "only on a and b", "on b and c"]);
  assert.match(
    await (await fetch(`http://${address}/metrics`)).text(),
    /^mpcomm_member_learner 0$/m,
  );
});
