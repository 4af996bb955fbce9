import assert from "node:assert/strict";
import { MAX_GROUP_SIZE } from "../../../../src/base/process.ts";
import { JoinClient } from "../../../../src/multicast/protocol/views/join_client.ts";
import type { Member } from "../../../../src/multicast/protocol/views/view.ts";
import { Scene } from "./scene.ts";

function memberOf(id: number, incarnation = 0): Member {
  return { id, incarnation, name: `p${id}`, host: "10.0.0.2", port: 1 };
}

function membersFrom(firstId: number, count: number, incarnation = 0): Member[] {
  return Array.from({ length: count }, (_, i) => memberOf(firstId + i, incarnation));
}

const ENDLESS_LISTS = {
  processes: (round: number) => membersFrom(1000 * round, MAX_GROUP_SIZE),
  incarnations: (round: number) => membersFrom(1000, MAX_GROUP_SIZE, round),
};

for (const [what, listOf] of Object.entries(ENDLESS_LISTS)) {
  Deno.test(`ever new ${what} displace neither the initial contacts nor one that has replied`, () => {
    const client = new JoinClient(memberOf(0), false);
    const [responder, ...initial] = membersFrom(1, 3 * MAX_GROUP_SIZE);
    client.start(initial);
    client.addContacts([responder], 0);
    client.recordReply(responder, 0);
    for (let round = 1; round <= 6; round++) {
      const list = listOf(round);
      client.recordReply(list[0], 0);
      client.addContacts(list, 0);
      assert.ok([...initial, responder, ...list].every((each) => client.contacts.includes(each)));
      assert.ok(client.contacts.length <= initial.length + 2 * MAX_GROUP_SIZE);
    }
  });
}

Deno.test("a joiner is admitted after more processes have replied than a request can list", () => {
  const scene = new Scene(3, "lamport");
  const joiner = scene.add();
  joiner.group.join([scene.peers[0].self]);
  for (const from of membersFrom(1000, MAX_GROUP_SIZE + 1)) {
    const body = { type: "inside", members: [from] } as const;
    joiner.group.receive({ group: 77, view: 1, from, body }, scene.now);
  }
  scene.waitForView(...scene.peers);
});

Deno.test("a full request keeps the mark of a forwarded address, and the latest responders", () => {
  const client = new JoinClient(memberOf(0), true);
  const responders = membersFrom(1, MAX_GROUP_SIZE);
  client.start([responders[0]]);
  for (const responder of responders) client.recordReply(responder, 0);
  const requests: unknown[] = [];
  client.tick(0, (_to, body) => requests.push(body));
  const heard = [0, ...responders.slice(1).map(({ id }) => id)];
  assert.deepEqual(requests, [{ type: "join", heard }]);
});

Deno.test("a joiner that stops receiving before it learns of its admission doesn't block the group", () => {
  const scene = new Scene(2, "fifo", { failureTimeoutMs: 300 });
  const [a, b] = scene.peers;
  const joiner = scene.add();
  joiner.group.join([a.self, b.self]);
  scene.waitUntilSent({ type: "freeze" });
  scene.drop({ to: joiner });
  scene.runFor(10_000);
  scene.waitForView(a, b);
  const { number } = a.group.view!;
  scene.runFor(10_000);
  assert.equal(a.group.view!.number, number);
  scene.heal();
  scene.waitForView(a, b, joiner);
});

for (const [when, isAnswered] of [["never answered", false], ["answered", true]] as const) {
  Deno.test(`a late request of a predecessor that was ${when} doesn't prove a member's death`, () => {
    const scene = new Scene(1, "lamport");
    const [a] = scene.peers;
    const predecessor = scene.add();
    const request = (heard: number[]) => {
      const body = { type: "join", heard } as const;
      a.group.receive({ group: 0, view: 0, from: predecessor.self, body }, scene.now);
    };
    if (isAnswered) request([]);
    scene.kill(predecessor.id);
    const successor = scene.restart(predecessor.id);
    scene.waitForView(a, successor);
    scene.separate(a);
    request(isAnswered ? [a.id] : []);
    scene.runFor(3000);
    assert.deepEqual(a.members, [a.id, successor.id]);
  });
}
