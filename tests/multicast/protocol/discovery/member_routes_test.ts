import assert from "node:assert/strict";
import { MemberRoutes } from "../../../../src/multicast/protocol/discovery/member_routes.ts";
import type { Member, View } from "../../../../src/multicast/protocol/views/view.ts";
import type { ViewMessage } from "../../../../src/multicast/protocol/views/view_messages.ts";

const OLD: Member = { id: 1, incarnation: 0, name: "b", host: "pod-b", port: 7000 };
const NEW: Member = { ...OLD, id: 2 };
const VIEW: View = { group: 1, number: 1, members: [OLD], joiners: [] };
const INSIDE: ViewMessage = {
  group: 1,
  view: 1,
  from: OLD,
  body: { type: "inside", members: [OLD] },
};

function join(from: Member, heard: number[] = []): ViewMessage {
  return { group: 1, view: 0, from, body: { type: "join", heard } };
}

function source(host: string) {
  return { host, port: 7000 };
}

Deno.test("a joiner behind a host name gets a copy at its source, which doesn't admit it", () => {
  const routes = new MemberRoutes([OLD]);
  for (const from of [OLD, NEW]) {
    routes.recordSource(join(from), source(`192.0.2.${from.id}`), VIEW);
  }
  assert.deepEqual(routes.extraCopy(INSIDE, NEW, VIEW), {
    message: { ...INSIDE, view: 0 },
    address: { host: "192.0.2.2", port: 7000 },
  });
  assert.equal(routes.extraCopy(INSIDE, OLD, VIEW), null, "a member");
  assert.equal(routes.extraCopy({ ...INSIDE, body: { type: "alive" } }, NEW, VIEW), null);
});

Deno.test("a second group behind the same host names is answered at its source", () => {
  for (const view of [0, 1]) {
    const routes = new MemberRoutes([OLD]);
    const body = { type: "inside", members: [NEW] } as const;
    routes.recordSource({ group: 2, view, from: NEW, body }, source("192.0.2.2"), VIEW);
    assert.equal(routes.extraCopy(INSIDE, NEW, VIEW)?.message, INSIDE);
  }
});

Deno.test("a second group with another members file gets this group's settings at its source", () => {
  const routes = new MemberRoutes([OLD]);
  const announcement = { type: "inside", members: [NEW] } as const;
  routes.recordSource(
    { group: 2, view: 0, from: NEW, body: announcement },
    source("192.0.2.2"),
    VIEW,
  );
  const body = { type: "settings", settingsHash: 7, members: [OLD] } as const;
  const message = { ...INSIDE, view: 0, body };
  assert.deepEqual(routes.extraCopy(message, NEW, VIEW), { message, address: source("192.0.2.2") });
});

Deno.test("a joiner that sends from the address that it advertises is reached there", () => {
  const listed = { name: "b", host: "192.0.2.1", port: 7000 };
  const moved = { ...NEW, host: "192.0.2.2" };
  const hostAfter = (message: ViewMessage, from: string) => {
    const routes = new MemberRoutes([listed]);
    routes.recordSource(message, source(from), null);
    const view = { ...VIEW, members: [moved] };
    for (let id = 10; id < 300; id++) routes.recordSource(join({ ...OLD, id }), source(from), view);
    return routes.addressOf(moved).host;
  };
  assert.equal(hostAfter(join(moved), "192.0.2.2"), moved.host);
  assert.equal(hostAfter(join(moved), "198.51.100.7"), listed.host, "behind NAT");
  assert.equal(hostAfter(join(moved, [moved.id]), "192.0.2.2"), listed.host, "behind a proxy");
});

Deno.test("a member that is silent at its listed address is asked where it advertises", () => {
  const member = { ...OLD, host: "192.0.2.1" };
  const routes = new MemberRoutes([{ name: "b", host: "192.0.2.2", port: 7000 }]);
  const answer = { ...INSIDE, from: member };
  routes.recordSource(answer, source(member.host), null);
  assert.equal(routes.addressOf(member).host, "192.0.2.2", "a proxy may be listed");
  const copies = Array.from({ length: 7 }, () => routes.extraCopy(join(NEW), member, null));
  assert.deepEqual(copies.map((copy) => copy?.address.host).filter(Boolean), [member.host]);
  routes.recordSource(answer, source(member.host), null);
  assert.equal(routes.addressOf(member).host, member.host);
});
