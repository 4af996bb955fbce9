import assert from "node:assert/strict";
import { GroupNetwork } from "../../../src/multicast/wire/group_network.ts";
import { FrameKind } from "../../../src/multicast/protocol/frame.ts";
import type { Member } from "../../../src/multicast/protocol/views/view.ts";
import { ViewSyncGroup } from "../../../src/multicast/protocol/views/view_sync_group.ts";
import { encodeViewMessage } from "../../../src/multicast/wire/view_messages.ts";
import { text } from "./datagram_fixture.ts";

const GROUP = 77;
const MEMBERS: readonly Member[] = [0, 1, 2].map((id) => ({
  id,
  incarnation: 0,
  name: `${id}`,
  host: "10.0.0.1",
  port: 7000 + id,
}));

/** Processes whose datagrams arrive at once, in the turn after they are sent. */
class Wire {
  readonly #sent: { readonly to: number; readonly bytes: Uint8Array }[] = [];
  readonly nodes: readonly { readonly group: ViewSyncGroup; readonly network: GroupNetwork }[];
  readonly delivered: string[][] = MEMBERS.map(() => []);
  #now = 0;

  constructor() {
    this.nodes = MEMBERS.map((self) => {
      const network = new GroupNetwork({
        order: "lamport",
        send: (to, bytes) => this.#sent.push({ to: to.id, bytes: bytes.slice() }),
      });
      const { fragmentBytes } = network;
      const group = new ViewSyncGroup(self, {
        order: "lamport",
        fragmentBytes,
        failureTimeoutMs: 1000,
      }, {
        open: (...channel) => network.open(...channel),
        close: (run) => network.close(run),
        sendViewMessage: (to, message) => network.sendViewMessage(to, message),
        onMulticast() {},
        onReceive() {},
        deliver: (sender, seq) => this.delivered[self.id]!.push(`${sender}:${seq}`),
        saveState: () => new Uint8Array(0),
        restoreState() {},
        onEvent() {},
      });
      return { group, network };
    });
  }

  runUntil(isDone: () => boolean): void {
    const end = this.#now + 10_000;
    while (!isDone()) {
      assert.ok(this.#now < end, "it takes too long");
      this.#now++;
      for (const { to, bytes } of this.#sent.splice(0)) {
        const { network, group } = this.nodes[to]!;
        network.receive(bytes, group, this.#now);
      }
      for (const { group } of this.nodes) if (group.deadline <= this.#now) group.tick(this.#now);
    }
  }

  get now(): number {
    return this.#now;
  }
}

Deno.test("a group's messages, views and states all travel in datagrams", () => {
  const wire = new Wire();
  const [first, second, third] = wire.nodes;
  for (const { group } of [first!, second!]) group.create(GROUP, MEMBERS.slice(0, 2), 0);
  wire.runUntil(() => first!.group.isWritable);
  first!.group.multicast(new Uint8Array(5000), wire.now);
  wire.runUntil(() => second!.group.deliveredCount === 1);
  third!.group.join(MEMBERS);
  wire.runUntil(() => third!.group.isWritable);
  third!.group.multicast(new Uint8Array(1), wire.now);
  wire.runUntil(() => wire.nodes.every(({ group }) => group.deliveredCount === 2));
  assert.deepEqual(wire.delivered, [["0:1", "2:1"], ["0:1", "2:1"], ["2:1"]]);
  assert.deepEqual(wire.nodes.map(({ network }) => network.malformed), [0, 0, 0]);
});

Deno.test("only undecodable datagrams count as malformed", () => {
  const wire = new Wire();
  const [{ group, network }] = wire.nodes as [(typeof wire.nodes)[number]];
  group.create(GROUP, MEMBERS, 0);
  const alive = (of: number) =>
    encodeViewMessage({ group: of, view: 1, from: MEMBERS[1]!, body: { type: "alive" } });
  network.receive(alive(GROUP), group, 0);
  network.receive(alive(GROUP - 1), group, 0); // left over from an earlier group
  assert.equal(network.malformed, 0);
  network.receive(alive(GROUP).subarray(0, 9), group, 0);
  network.receive(Uint8Array.of(1, 2, 3), group, 0);
  assert.equal(network.malformed, 2);
});

/** Opens a channel for process 0, and returns what the network makes of a datagram. */
function receiveOne(datagram: Uint8Array) {
  const network = new GroupNetwork({ order: "lamport", send: () => assert.fail("a reply") });
  network.open(GROUP, MEMBERS, 0);
  const frames: unknown[] = [];
  network.receive(datagram, {
    receive: () => assert.fail("a view message"),
    receiveFrame: (_channelId, { timestamps, kinds, payloads }) =>
      frames.push([timestamps, kinds, payloads]) > 0,
  }, 0);
  return { frames, malformed: network.malformed };
}

Deno.test("an earlier release's rate limits, side ports and probe replies are ignored", () => {
  const run = GROUP.toString(16);
  const texts = [
    `mpcomm pace ${run} 1 1500000`,
    `mpcomm ports? ${run} 1 7001`,
    `mpcomm ports ${run} 1 7001 41000 41001`,
    `mpcomm heard ${run} 108952`.padEnd(8952),
  ];
  for (const each of texts) {
    assert.deepEqual(receiveOne(text(each)), { frames: [], malformed: 0 }, each);
  }
});

Deno.test("an earlier release's padded datagram is read", () => {
  // It widens timestamps to uint 32, kinds to uint 8, 16 or 32, and payloads to bin 32.
  const header = [0x9b, 1, FrameKind.data, GROUP, 1, 0, 3, 3, 0x93, 0, 3, 0, 0x90, 1, 0xdc, 0, 9];
  const segments = [
    [0xce, 0, 0, 0, 1, 0xce, 0, 0, 0, 0, 0xc6, 0, 0, 0, 1, 0x61],
    [0xce, 0, 0, 0, 2, 0xcd, 0, 1, 0xc6, 0, 0, 0, 1, 0x62],
    [3, 0xcc, 0, 0xc4, 1, 0x63],
  ];
  assert.deepEqual(receiveOne(Uint8Array.from([...header, ...segments.flat()])), {
    frames: [[[1, 2, 3], [0, 1, 0], ["a", "b", "c"].map(text)]],
    malformed: 0,
  });
});
