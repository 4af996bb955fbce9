import assert from "node:assert/strict";
import { freePorts } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { poll } from "../../waiter.ts";
import { ask } from "../../cli/nodes.ts";
import { Gossips, heardBy, hears, untilReady, upOf } from "./gossips.ts";

ioTest("a node is ready when it has the earlier rumors, also without --add", async () => {
  await using network = Gossips.of("a", "b");
  const nodes = await network.startAll();
  for (let i = 0; i < 20; i++) await ask(nodes[0], `say ${i} ${"x".repeat(50_000)}`);
  for (const [i, name] of network.names.entries()) {
    await nodes[i].stop();
    nodes[i] = network.start(name, "--metrics", "127.0.0.1:0", "--link", "delay=40ms");
    await untilReady(nodes[i]);
    assert.equal((await ask(nodes[i], "status")).kept, 20);
  }
});

testWith("POSIX signals")("a node that can't hand its rumors over exits with 1", async () => {
  await using network = Gossips.of("a", "b");
  const [a, b] = await network.startProcesses();
  await ask(b, "say hello");
  await hears(a, "hello");
  b.kill("SIGSTOP");
  const { code, stderr } = await a.stop();
  b.kill("SIGKILL");
  assert.equal(code, 1);
  assert.match(stderr, /no other node has confirmed .*1 rumor/);
});

ioTest("networks with the same names merge at a reused address only by add", async () => {
  const [oursA, reused, theirsA] = freePorts(3).map((port) => `127.0.0.1:${port}`);
  await using ours = new Gossips(["a", "b"], [oursA, reused]);
  await using theirs = new Gossips(["a", "b"], [theirsA, reused]);
  const a = ours.start("a", "--add", "b");
  const formerB = ours.start("b");
  await ask(a, "say ours");
  await hears(formerB, "ours");
  await formerB.stop();
  const b = theirs.start("b", "--metrics", "127.0.0.1:0");
  await untilReady(b);
  const sentCount = async () => Number((await ask(a, "status")).messages);
  const sentBefore = await sentCount();
  await poll("two retries of b", async () => await sentCount() >= sentBefore + 2, 200);
  assert.deepEqual([upOf(a).size, upOf(b).size, heardBy(b)], [0, 0, []]);
  await ask(a, "add b");
  await hears(b, "ours");
});

ioTest("the warning about an added node that has forgotten its network advises add", async () => {
  await using network = Gossips.of("a", "b");
  await using alone = new Gossips(["a"], [network.addresses[0]!]);
  const formerA = alone.start("a");
  const b = network.start("b", "--add", "a");
  await ask(b, "say hello");
  await hears(formerA, "hello");
  await formerA.stop();
  const a = alone.start("a");
  assert.match(await b.complaint(/no answer over UDP from a .*\n/), /'add NAME'/);
  await ask(b, "add a");
  await hears(a, "hello");
});
