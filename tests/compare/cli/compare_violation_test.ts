import assert from "node:assert/strict";
import { Registration } from "../../../src/manager/host/manager_client.ts";
import { lastScreen, ON_TERMINAL } from "../../cli/on_terminal.ts";
import { RunningProcess, runsOf } from "../../cli/processes.ts";
import { startHere } from "../../cli/run_here.ts";
import { ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { ACCEPTED, END, FakePeer, handOver } from "../host/fake_peer.ts";
import { Group } from "./group.ts";

/** The forged peers never finish a run with this order. */
const ENDLESS_ORDER = "causal";

/** A group of two peers of which each delivers its own message first, whatever the order. */
async function withForgedPeers(test: (group: Group) => Promise<void>): Promise<void> {
  await using group = await Group.start();
  await using peers = new AsyncDisposableStack();
  for (const name of ["a", "b"]) {
    const peer = peers.use(
      await FakePeer.open(
        name,
        async (say, { process, order }) => {
          const at = Date.now();
          await say(ACCEPTED);
          if (order === ENDLESS_ORDER) return;
          const chunks = handOver(process, (journal) => {
            journal.multicast(1, 1, at, 4);
            journal.receive(1 - process, 1, 2, at + 1);
            journal.deliver(process, 1, NaN, at + 2);
            journal.deliver(1 - process, 1, NaN, at + 3);
          });
          for (const chunk of chunks) await say(chunk);
          await say(END);
        },
        {},
        ownSecret(),
      ),
    );
    const { ageMs: _, ...registrant } = peer.member;
    const registration = await Registration.open(group.manager.address, registrant, ownSecret());
    peers.defer(() => registration.close());
  }
  await test(group);
}

const COMPARE = ["--peers", "2", "--messages", "1"];

ioTest("a violated order makes compare exit with code 3", () =>
  withForgedPeers(async (group) => {
    const broken = await group.startCompare(...COMPARE, "--order", "lamport,fifo").end();
    assert.deepEqual(runsOf(broken).map(({ properties }) => properties.total), [
      "violated",
      "violated",
    ]);
    assert.match(broken.stderr, /lamport/);
    assert.equal(broken.code, 3);
    // What isn't promised isn't broken.
    assert.equal((await group.compare(...COMPARE, "--order", "fifo")).code, 0);
  }));

testWith("a pseudo-terminal")(
  "the last screen has the table, and the witness of a broken promise only",
  () =>
    withForgedPeers(async ({ address }) => {
      const args = ["compare", "--manager", address, ...COMPARE, "--order", "lamport,fifo"];
      await using compare = RunningProcess.start(args, ON_TERMINAL);
      const { code, stdout } = await compare.end();
      const screen = lastScreen(stdout);
      assert.match(screen, /^ +lamport +fifo$/m);
      assert.match(screen, /^With lamport, a promised property was violated: total order\.$/m);
      assert.match(screen, /^lamport: total order was violated \(although promised\): process/m);
      assert.doesNotMatch(stdout, /not promised/);
      assert.equal(code, 3);
    }),
);

ioTest(
  "a witness follows the table, even if a later run is interrupted",
  () =>
    withForgedPeers(async (group) => {
      const compare = group.startCompare(...COMPARE, "--order", `lamport,${ENDLESS_ORDER}`);
      await compare.event("run");
      compare.kill("SIGINT");
      const { stderr } = await compare.end();
      assert.match(stderr, /^total order .*violated[^]*^lamport: total order .* delivered /m);
    }),
);

ioTest(
  "a violated order makes compare exit with code 3 with a live viewer too",
  () =>
    withForgedPeers(async ({ address }) => {
      const compare = startHere(["compare", "--manager", address, ...COMPARE, "--live", "--json"]);
      const url = String((await compare.event("live"))["url"]);
      const printed = await (await fetch(new URL("events", url))).text();
      assert.match(printed, /"type":"verdict".*"total":"violated"/);
      assert.match(printed, /"type":"report"/);
      assert.equal((await compare.end()).code, 3);
    }),
);
