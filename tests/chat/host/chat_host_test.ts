import assert from "node:assert/strict";
import {
  type ChatEvent,
  type ChatHost,
  type ChatHostOptions,
  openChat,
} from "../../../src/chat/host/chat_host.ts";
import { listMembers, Registration } from "../../../src/manager/host/manager_client.ts";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import type { StoredGroup } from "../../../src/manager/protocol/group_record.ts";
import type { GroupSource, ListedMember } from "../../../src/multicast/host/named_group_host.ts";
import { encodeViewMessage } from "../../../src/multicast/wire/view_messages.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { freePort } from "../../free_ports.ts";
import { dropOneReply } from "../../manager/host/drop_one_reply.ts";
import { ownSecret } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { Waiter } from "../../waiter.ts";

const LOOPBACK = "127.0.0.1";

/** A member that records its events, and can wait for a condition. */
class TestMember implements AsyncDisposable {
  readonly events: ChatEvent[] = [];
  host!: ChatHost;
  readonly #changed = new Waiter(() => JSON.stringify(this.events.slice(-10)));

  static async open(options: Omit<ChatHostOptions, "onEvent">): Promise<TestMember> {
    const member = new TestMember();
    member.host = await openChat({ ...options, onEvent: (event) => member.#take(event) });
    return member;
  }

  sendLine(text: string): void {
    this.host.act((group) => group.sendLine(text));
  }

  get transcript(): string[] {
    return this.events.flatMap((event) =>
      event.type === "deliver" ? [`${event.sender}:${event.seq}:${event.text}`] : []
    );
  }

  get members(): readonly string[] {
    return this.events.flatMap((event) => event.type === "view" ? [event.members] : []).at(-1) ??
      [];
  }

  get warnings(): string[] {
    return this.events.flatMap((event) => event.type === "warning" ? [event.reason] : []);
  }

  /** Resolves as soon as an event makes it hold. */
  async until(holds: () => boolean): Promise<void> {
    await this.#changed.until(String(holds), holds);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.host.close();
  }

  #take(event: ChatEvent): void {
    this.events.push(event);
    this.#changed.notify();
  }
}

/** Addresses that are free for UDP, and for the liveness connections' TCP. */
function freeAddresses(names: readonly string[]): ListedMember[] {
  return names.map((name) => ({ name, address: { host: LOOPBACK, port: freePort() } }));
}

function staticGroup(...names: string[]): GroupSource {
  return { kind: "static", members: freeAddresses(names) };
}

ioTest("five members with 5 % loss have five identical transcripts", async () => {
  const names = ["ada", "ben", "cyd", "dot", "eve"];
  const group = staticGroup(...names);
  const link = { lossRate: 0.05, delayMs: 2, jitterMs: 2 };
  await using stack = new AsyncDisposableStack();
  const members: TestMember[] = [];
  for (const name of names.toReversed()) {
    members.push(stack.use(await TestMember.open({ name, group, link })));
  }
  await Promise.all(members.map((each) => each.until(() => each.members.length === 5)));
  const lines = 40;
  for (let i = 1; i <= lines; i++) {
    for (const [m, each] of members.entries()) each.sendLine(`line ${i} of ${m}`);
    if (i % 5 === 0) await members[0]!.until(() => members[0]!.transcript.length >= i);
  }
  const isDone = (each: TestMember) => each.transcript.length === 5 * lines;
  await Promise.all(members.map((each) => each.until(() => isDone(each))));
  for (const each of members) assert.deepEqual(each.transcript, members[0]!.transcript);
  assert.equal(new Set(members[0]!.transcript).size, 5 * lines);
  for (const each of members) assert.equal(each.host.malformedCount, 0);
});

ioTest(
  "a member reports whom it waits for, delivers its last line before leaving, and rejoins",
  async () => {
    const group = staticGroup("ada", "ben", "cyd");
    await using ada = await TestMember.open({ name: "ada", group });
    await ada.until(() => ada.events.some(({ type }) => type === "waiting"));
    assert.deepEqual(ada.events[1], {
      type: "waiting",
      names: ["ben", "cyd"],
      reason: "unreachable",
    });
    await using ben = await TestMember.open({ name: "ben", group });
    await using cyd = await TestMember.open({ name: "cyd", group });
    await Promise.all([ada, ben, cyd].map((each) => each.until(() => each.members.length === 3)));
    assert.deepEqual(ada.host.memberStatuses.map(({ name, state }) => `${name} ${state}`), [
      "ada here",
      "ben here",
      "cyd here",
    ]);
    ben.sendLine("my last word");
    await ben.host.leave();
    assert.throws(() => ben.sendLine("one more"), /leaving/);
    await ben.host.close();
    await Promise.all([ada, cyd].map((each) => each.until(() => each.members.length === 2)));
    assert.deepEqual(ben.transcript, ["ben:1:my last word"]);
    assert.deepEqual(ada.transcript, ben.transcript);
    const view = ada.events.findLast(({ type }) => type === "view");
    assert.deepEqual(view, {
      type: "view",
      number: 2,
      members: ["ada", "cyd"],
      joined: [],
      departed: [{ name: "ben", why: "left" }],
    });
    await using again = await TestMember.open({ name: "ben", group });
    await Promise.all([ada, again].map((each) => each.until(() => each.members.length === 3)));
    cyd.sendLine("welcome");
    await again.until(() => again.transcript.length === 1);
    assert.deepEqual(again.transcript, ["cyd:1:welcome"]);
  },
);

ioTest("members of a manager's chat find each other, beside a peer that is no chat", async () => {
  const manager = await ManagerServer.listen({ host: LOOPBACK, port: 0 });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => manager.close());
  const outsider = Deno.listenDatagram({ transport: "udp", hostname: LOOPBACK, port: 0 });
  stack.defer(() => outsider.close());
  const udp = { host: LOOPBACK, port: (outsider.addr as Deno.NetAddr).port };
  const peer = await Registration.open(manager.address, {
    name: "a peer",
    udp,
    control: { host: LOOPBACK, port: 9 },
    region: null,
  });
  stack.defer(() => peer.close());
  const group: GroupSource = { kind: "manager", manager: manager.address };
  const ada = stack.use(await TestMember.open({ name: "ada", group }));
  const ben = stack.use(await TestMember.open({ name: "ben", group }));
  await ben.until(() => ben.members.length === 2);
  await ada.until(() => ada.members.length === 2);
  const cyd = stack.use(await TestMember.open({ name: "cyd", group }));
  await Promise.all([ada, ben, cyd].map((each) => each.until(() => each.members.length === 3)));
  for (const each of [ada, ben, cyd]) each.sendLine("hello");
  const all = [ada, ben, cyd];
  await Promise.all(all.map((each) => each.until(() => each.transcript.length === 3)));
  assert.deepEqual(ben.transcript, ada.transcript);
  assert.deepEqual(cyd.transcript, ada.transcript);
  await cyd.host.leave();
  await cyd.host.close();
  await ada.until(() => ada.members.length === 2);
  const names = (await listMembers(manager.address)).map(({ name }) => name);
  assert.deepEqual(names, ["a peer", "ada", "ben"]);
});

ioTest("with a manager, a live member's name can't be taken, even if it is alone", async () => {
  const manager = await ManagerServer.listen({ host: LOOPBACK, port: 0 });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => manager.close());
  const group: GroupSource = { kind: "manager", manager: manager.address };
  const ada = stack.use(await TestMember.open({ name: "ada", group }));
  const [listed] = await listMembers(manager.address);
  await assert.rejects(
    TestMember.open({ name: "ada", group }),
    /^Error: ada is already in the chat; choose another name$/,
  );
  assert.deepEqual((await listMembers(manager.address)).map(({ udp }) => udp), [listed!.udp]);
  await ada.until(() => ada.warnings.length > 0);
  assert.deepEqual(ada.warnings, ["another process called ada tried to join, and was refused"]);
  const ben = stack.use(await TestMember.open({ name: "ben", group }));
  await Promise.all([ada, ben].map((each) => each.until(() => each.members.length === 2)));
});

ioTest(
  "a member whose crash the manager missed gets its name back at another address",
  async () => {
    const manager = await ManagerServer.listen({ host: LOOPBACK, port: 0 });
    await using stack = new AsyncDisposableStack();
    stack.defer(() => manager.close());
    const [was] = freeAddresses(["ada"]);
    const former = await Registration.open(manager.address, {
      name: "ada",
      udp: was!.address,
      control: was!.address,
      region: null,
      lasting: true,
    });
    stack.defer(() => former.close());
    const group: GroupSource = { kind: "manager", manager: manager.address };
    const ada = stack.use(await TestMember.open({ name: "ada", group }));
    await ada.until(() => ada.members.length === 1);
  },
);

ioTest(
  "a member displaced by a duplicate name registers again once that process is gone",
  async () => {
    const manager = await ManagerServer.listen({ host: LOOPBACK, port: 0 }, { leaseMs: 3000 });
    await using stack = new AsyncDisposableStack();
    stack.defer(() => manager.close());
    const group: GroupSource = { kind: "manager", manager: manager.address };
    const ada = stack.use(await TestMember.open({ name: "ada", group }));
    const [other] = freeAddresses(["ada"]);
    const { address } = other!;
    const registrant = { name: "ada", udp: address, control: address, region: null };
    const duplicate = await Registration.open(manager.address, registrant);
    await ada.until(() => ada.warnings.length > 0);
    await duplicate.close();
    const ben = stack.use(await TestMember.open({ name: "ben", group }));
    await Promise.all([ada, ben].map((each) => each.until(() => each.members.length === 2)));
    assert.deepEqual(ada.warnings, ["another ada has registered in place of this process"]);
  },
);

ioTest("a newcomer waits for the chat that its manager knew under another secret", async () => {
  let groups: readonly StoredGroup[] = [];
  const store = { load: () => groups, save: (saved) => Boolean(groups = saved) };
  const first = await ManagerServer.listen({ host: LOOPBACK, port: 0 }, { store });
  const group: GroupSource = { kind: "manager", manager: first.address };
  await using ada = await TestMember.open({ name: "ada", group });
  await ada.until(() => ada.members.length === 1);
  await first.close();

  const second = await ManagerServer.listen(group.manager, { store, ...ownSecret() });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => second.close());
  const ben = stack.use(await TestMember.open({ name: "ben", group, ...ownSecret() }));
  await ben.until(() => ben.events.some(({ type }) => type === "waiting"));
  assert.deepEqual([ben.host.group.unreachableNames(performance.now()), ben.members], [
    ["ada"],
    [],
  ]);
  assert.deepEqual(await ben.host.removeUnreachable(), []);
  await ben.until(() => ben.members.length === 1);
});

ioTest("an unreachable member isn't given up while the manager hears from it", async () => {
  const manager = await ManagerServer.listen({ host: LOOPBACK, port: 0 }, { leaseMs: 3000 });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => manager.close());
  const group: GroupSource = { kind: "manager", manager: manager.address };
  const ada = stack.use(await TestMember.open({ name: "ada", group, link: { lossRate: 1 } }));
  await ada.until(() => ada.members.length === 1);
  const ben = stack.use(await TestMember.open({ name: "ben", group }));
  await ben.until(() => ben.events.some(({ type }) => type === "waiting"));
  assert.deepEqual(await ben.host.removeUnreachable(), ["ada"]);
  assert.deepEqual(ben.host.group.unreachableNames(performance.now()), ["ada"]);
});

ioTest("a chat member refuses a comparison server's run", async () => {
  const manager = await ManagerServer.listen({ host: LOOPBACK, port: 0 });
  await using stack = new AsyncDisposableStack();
  stack.defer(() => manager.close());
  const group: GroupSource = { kind: "manager", manager: manager.address };
  stack.use(await TestMember.open({ name: "ada", group }));
  const [member] = await listMembers(manager.address);
  assert.equal(member!.lasting, true, "others can go on without it");
  const connection = await connectTcp("peer", member!.control, { timeoutMs: 5000 });
  void connection.send({ type: "quit" });
  const reply = await connection.receive();
  assert.deepEqual(reply, {
    type: "refused",
    reason: "ada is in a chat, and can't take part in a run",
  });
  connection.close();
});

ioTest(
  "a failed bind, an unlisted name and a missing manager are reported in one line",
  async () => {
    const taken = Deno.listenDatagram({ transport: "udp", hostname: LOOPBACK, port: 0 });
    const { port } = taken.addr as Deno.NetAddr;
    const onEvent = () => {};
    const address = { host: LOOPBACK, port };
    const members = [{ name: "ada", address }];
    await assert.rejects(
      openChat({ name: "ada", group: { kind: "static", members }, onEvent }),
      new RegExp(`^Error: Port ${port} on 127.0.0.1 is already in use$`),
    );
    await assert.rejects(
      openChat({ name: "ben", group: { kind: "static", members }, onEvent }),
      /^RangeError: ben is not among the members$/,
    );
    await assert.rejects(
      openChat({ name: "ada", group: { kind: "manager", manager: address }, onEvent }),
      new RegExp(
        `^Error: No manager at 127.0.0.1:${port} \\(connection refused: is it running on this machine\\?\\)$`,
      ),
    );
    taken.close();
  },
);

for (const step of ["registration", "first list as a member"]) {
  ioTest(`a member tries again if its ${step} gets no reply`, async () => {
    const manager = await ManagerServer.listen({ host: LOOPBACK, port: 0 });
    await using _manager = { [Symbol.asyncDispose]: () => manager.close() };
    await using proxy = await dropOneReply(
      manager.address,
      (type) =>
        step === "registration"
          ? type === "register"
          : manager.members().length > 0 && type === "list",
    );
    await using ada = await TestMember.open({
      name: "ada",
      group: { kind: "manager", manager: proxy.address },
      signal: new AbortController().signal,
    });
    assert.match(ada.warnings.join("\n"), /^The manager at .* didn't answer .*; trying again$/);
    await ada.until(() => ada.members.length === 1);
  });
}

ioTest("an unresolvable host keeps the others waiting, and crashes no member", async () => {
  const [ada] = freeAddresses(["ada"]);
  const ben = { name: "ben", address: { host: "nobody.invalid", port: 9 } };
  await using member = await TestMember.open({
    name: "ada",
    group: { kind: "static", members: [ada!, ben] },
  });
  await member.until(() => member.events.length >= 2);
  assert.deepEqual(member.events[1], { type: "waiting", names: ["ben"], reason: "unreachable" });
  await member.host.leave();
});

ioTest("malformed datagrams are counted and change nothing", async () => {
  const group = staticGroup("ada", "ben");
  await using ada = await TestMember.open({ name: "ada", group });
  const sender = Deno.listenDatagram({ transport: "udp", hostname: LOOPBACK, port: 0 });
  const { host: hostname, port } = ada.host.address;
  const to: Deno.NetAddr = { transport: "udp", hostname, port };
  for (const hex of ["", "00", "99013001", "9a0138", "9a0138000001"]) {
    await sender.send(Uint8Array.fromHex(hex), to);
  }
  // The last one is well-formed: a ben who has other members in his list.
  const from = { name: "ben", id: 1, incarnation: 0, host: LOOPBACK, port: 9 };
  const join = encodeViewMessage({ group: 1, view: 0, from, body: { type: "join", heard: [] } });
  const timer = setInterval(() => sender.send(join, to), 100);
  await ada.until(() => ada.warnings.length > 0).finally(() => clearInterval(timer));
  sender.close();
  assert.match(ada.warnings.join("\n"), /^ben has a different list of members.*: restart .*$/);
  assert.equal(ada.host.malformedCount, 3);
  assert.deepEqual(ada.members, []);
});

ioTest("a chat refuses a manager that doesn't list its members, like that of 0.2.0", async () => {
  const manager = await TcpServer.listen({ host: LOOPBACK, port: 0 }, async (connection) => {
    for await (const request of connection) {
      await connection.send(
        Object(request).type === "list"
          ? { type: "members", members: [], group: "/" }
          : { type: "registered", lease: "L", leaseMs: 60_000 },
      );
    }
  }, ownSecret());
  await using _closer = { [Symbol.asyncDispose]: () => manager.close() };
  const group: GroupSource = { kind: "manager", manager: manager.address };
  await assert.rejects(
    TestMember.open({ name: "ada", group, ...ownSecret() }),
    /a chat's members: upgrade it/,
  );
});

// Both run in this process, so no kernel proves the crash.
for (const [survivor, victim] of [["ada", "ben"], ["ben", "ada"]]) {
  ioTest(`${survivor} can give up ${victim}, who crashes just as their chat forms`, async () => {
    const group = staticGroup("ada", "ben");
    await using first = await TestMember.open({ name: survivor, group });
    await using second = await TestMember.open({ name: victim, group });
    await first.until(() => first.members.length === 2);
    await second.host.close();
    first.sendLine("anybody?");
    await first.until(() => first.events.some(({ type }) => type === "blocked"));
    await first.host.removeUnreachable();
    await first.until(() => first.transcript.length === 1);
  });
}
