import assert from "node:assert/strict";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { DeliveryPrinter } from "../../../src/peer/cli/delivery_printer.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";
import { ON_TERMINAL } from "../../cli/on_terminal.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { Group } from "../../compare/cli/group.ts";
import { testWith } from "../../requirements.ts";

function printed(count, intervalMs) {
  const streams = new FakeStreams();
  const printer = new DeliveryPrinter(new Terminal({ command: "m", streams }));
  for (let seq = 1; seq <= count; seq++) {
    printer.print({ sender: 1, senderName: "b", seq, stamp: undefined, at: seq * intervalMs });
  }
  return streams.out;
}

Deno.test("slow deliveries are all printed, and fast ones at a limited rate, with one notice", () => {
  assert.equal(printed(200, 250).match(/ from process 1 \(b\)\n/g)?.length, 200);
  const fast = printed(10_100, 1);
  assert.equal(fast.match(/ delivery /g)?.length, 60 + 10 * 5);
  assert.equal(fast.match(/are shown/g)?.length, 1);
});

testWith("a pseudo-terminal")("a peer prints its deliveries only on a terminal", async () => {
  await using group = await Group.start();
  const words = ["peer", "--manager", group.address, "--name"];
  await using ada = RunningProcess.start([...words, "ada"], ON_TERMINAL);
  await using ben = RunningProcess.start([...words, "ben"]);
  await group.comparesCleanly(4, "--names", "ada,ben", "--messages", "2");
  await ada.output(/delivery \d: message 2 from process 1 \(ben\), timestamp \d+/);
  assert.match(ada.stdout, /delivery 1: message 1 .*, timestamp 1\b/); // Ada's own clock is later.
  await ben.output(/delivered everything/);
  assert.doesNotMatch(ben.stdout, /delivery/);
});
