import assert from "node:assert/strict";
import { GroupNetwork } from "../../../src/multicast/wire/group_network.ts";
import type { Member } from "../../../src/multicast/protocol/views/view.ts";
import { ViewSyncGroup } from "../../../src/multicast/protocol/views/view_sync_group.ts";
import { encodeViewMessage } from "../../../src/multicast/wire/view_messages.ts";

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
