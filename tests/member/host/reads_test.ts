/** The request `read` of members on real sockets. */

import assert from "node:assert/strict";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { TestProgram, withManager } from "./test_program.ts";

ioTest("a joiner's reads are answered after its catch-up, in both formats", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    a.say({ multicast: "before" });
    await a.until(() => a.texts.length === 1);
    for (const format of ["json", "msgpack"] as const) {
      await using b = await TestProgram.start({ name: format, group, format });
      if (format === "json") b.input.write('{"read":true}\n{ "read": true }\n');
      else for (let i = 0; i < 2; i++) b.input.write(encodeFrame({ read: true }));
      await b.until(() => b.of("readable").at(-1)?.count === 2);
      assert.equal(b.events[0].reads, true);
      const types = b.events.map(({ event }) => event);
      assert.ok(types.includes("deliver") && types.indexOf("deliver") < types.indexOf("readable"));
    }
    assert.deepEqual([a.texts, a.of("readable"), a.of("error")], [["before"], [], []]);
  });
});

ioTest("a leaving member answers earlier reads, and rejects later ones", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group });
    await using b = await TestProgram.start({ name: "b", group });
    for (const program of [a, b]) await program.untilTogether("a", "b");
    b.input.write('{"read":true}\n{"leave":true}\n{"read":true}\n');
    await b.member.stopRequested;
    await b.member.close();
    assert.deepEqual(b.events.slice(-3), [
      { event: "error", reason: "a member that is leaving can't read" },
      { event: "readable", count: 1 },
      { event: "left" },
    ]);
  });
});

ioTest("a member that never joins answers no read, and can still leave", async () => {
  const manager = { host: "127.0.0.1", port: freePort() };
  await using a = await TestProgram.start({ name: "a", group: { kind: "manager", manager } });
  a.input.end('{"read":true}\n');
  await a.member.stopRequested;
  await a.member.close();
  assert.deepEqual([a.of("readable"), a.events.at(-1)], [[], { event: "left" }]);
});

ioTest("a read is rejected if the order isn't total", async () => {
  await withManager(async (group) => {
    await using a = await TestProgram.start({ name: "a", group, order: "causal" });
    a.say({ read: true });
    a.say({ multicast: "next" });
    await a.until(() => a.texts.length === 1);
    assert.equal(a.events[0].reads, false);
    assert.match(String(a.of("error")[0].reason), /needs a total order.*--order causal/);
    assert.deepEqual([a.of("readable"), a.of("deliver")[0].seq], [[], 1]);
  });
});
