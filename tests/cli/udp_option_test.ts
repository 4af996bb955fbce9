import assert from "node:assert/strict";
import { describeUdp } from "../../src/cli/udp_option.ts";
import type { UdpStatus } from "../../src/codec/udp_status.ts";
import { Group } from "../compare/cli/group.ts";
import { Members, put, untilDelivered, untilView } from "../member/cli/member_processes.ts";
import { HAS_BATCHING } from "../net/udp/datagrams.ts";
import { ioTest } from "../permissions.ts";
import { Ring } from "../token_ring/cli/rings.ts";
import { assertRefused, runsOf, runToEnd } from "./processes.ts";
import { refuses, runHere, startHere } from "./run_here.ts";

const AUTO_MODE = HAS_BATCHING ? "batched" : "portable";
const PORTABLE = ["--udp", "portable"];
const PORTABLE_STATUS = { mode: "portable", fallbackReason: null, receiveBufferBytes: null };

function modeOf(event: object): string {
  return (event as { udp: UdpStatus }).udp.mode;
}

Deno.test("a status names the buffer's size or the reason for a fallback", () => {
  assert.equal(
    describeUdp({ mode: "batched", fallbackReason: null, receiveBufferBytes: 425_984 }),
    "batched, receive buffer 416 KiB",
  );
  assert.equal(describeUdp({ ...PORTABLE_STATUS, fallbackReason: "why" }), "portable (why)");
});

ioTest("an unknown UDP mode is refused, in the option and in the variable", async () => {
  for (
    const command of [
      "peer",
      "lab",
      "deploy --inventory hosts.txt",
      "chat",
      "member --manager 127.0.0.1:1 --group g",
      "tokenring",
      "gossip",
    ]
  ) {
    await refuses(
      [...command.split(" "), "--udp", "quickest"],
      /--udp.*no UDP mode "quickest": use auto, portable/,
    );
  }
  for (const command of ["peer", "lab"]) {
    await using program = startHere([command], { MPCOMM_UDP: "portabel" });
    assertRefused(await program.end(), 2, /MPCOMM_UDP: .*did you mean portable/);
  }
});

ioTest("peers report their modes, and run together", async () => {
  await using group = await Group.start([], PORTABLE);
  const events = await Promise.all(group.peers.map((peer) => peer.event("listening")));
  assert.deepEqual(events.map(modeOf), [AUTO_MODE, "portable"]);
  const ending = await group.compare("--peers", "2", "--messages", "200", "--interval", "0ms");
  assert.equal(ending.code, 0);
});

ioTest("a lab runs in the portable mode, with loss", async () => {
  const ending = await runToEnd([
    ..."lab --peers 3 --messages 200 --interval 0ms --order lamport --link loss=2%".split(" "),
    ...PORTABLE,
    "--json",
  ]);
  assert.equal(ending.code, 0, ending.stderr);
  assert.equal(runsOf(ending)[0]!.properties.total, "holds");
});

ioTest("members in both modes form a group, and the option overrides the variable", async () => {
  await using members = new Members();
  await members.startManager("127.0.0.1");
  const env = { MPCOMM_UDP: "portable" };
  const a = members.start("a", [], { env });
  await untilView(a, "a");
  const b = members.start("b", ["--udp", "auto"], { env });
  await untilView(b, "ab");
  await put(a, "hello");
  await untilDelivered(b, "hello");
  assert.deepEqual((await members.status()).members.map(modeOf), ["portable", AUTO_MODE]);
  assert.match((await members.run("status", [])).stdout, /^UDP at a: portable$/m);
});

ioTest("a ring runs in the portable mode, and its status says so", async () => {
  await using ring = Ring.of("a", "b");
  await ring.meet([
    ring.startProcess("a", "--start", ...PORTABLE),
    ring.startProcess("b", ...PORTABLE),
  ]);
  const { events } = await runHere(ring.words("a", "status", "--json"));
  assert.deepEqual(events[0]!.udp, PORTABLE_STATUS);
  assert.match((await runHere(ring.words("b", "status"))).stdout, /^UDP: portable$/m);
});
