import assert from "node:assert/strict";
import type { Address } from "../../../src/base/address.ts";
import {
  defaultListenAddress,
  fetchMemberList,
  forgetMember,
  sendManagerRequest,
} from "../../../src/manager/host/manager_client.ts";
import { type ManagerOptions, ManagerServer } from "../../../src/manager/host/manager_server.ts";
import type { Registrant } from "../../../src/manager/wire/manager_messages.ts";
import {
  GroupRegistration,
  type GroupRegistrationOptions,
  LOCAL_KERNEL,
} from "../../../src/multicast/host/group_registration.ts";
import { isProvenDead } from "../../../src/multicast/protocol/discovery/death_proof.ts";
import type { GroupList } from "../../../src/multicast/protocol/discovery/group_list.ts";
import { externalHosts } from "../../../src/net/own_addresses.ts";
import { TcpServer } from "../../../src/net/tcp_server.ts";
import { ownIdentity } from "../../../src/os/process_identity.ts";
import { freePort } from "../../free_ports.ts";
import { dropOneReply } from "../../manager/host/drop_one_reply.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { BOUND_MS, inTime, poll } from "../../waiter.ts";

const LOOPBACK: Address = { host: "127.0.0.1", port: 0 };

function disposable<T extends { close(): Promise<void> }>(thing: T): T & AsyncDisposable {
  return Object.assign(thing, { [Symbol.asyncDispose]: () => thing.close() });
}

async function listen(options: ManagerOptions = {}, address = LOOPBACK) {
  return disposable(await ManagerServer.listen(address, options));
}

/** Nothing is sent to these addresses. */
function udpOf(id: number): Address {
  return { host: "192.0.2.1", port: id };
}

function viewOf(number: number, members: Record<string, number>) {
  const all = Object.entries(members).map(([name, id]) => ({
    name,
    id,
    incarnation: 0,
    ...udpOf(id),
  }));
  return { group: 1, number, members: all };
}

async function open(
  manager: Address,
  name: string,
  id: number,
  options: Partial<GroupRegistrationOptions> = {},
) {
  return disposable(
    await GroupRegistration.open({
      manager,
      authenticator: undefined,
      name,
      title: "g",
      id,
      udp: udpOf(id),
      controlHost: "127.0.0.1",
      onWarning: () => {},
      ...options,
    }),
  );
}

/** Registers a process that never renews. Nobody listens at its control address. */
async function register(manager: Address, name: string, id: number, more?: Partial<Registrant>) {
  const control = { host: "127.0.0.1", port: freePort() };
  const registrant = { name: `g/${name}`, id, udp: udpOf(id), control, region: null, ...more };
  await sendManagerRequest(manager, { type: "register", ...registrant });
}

/** Waits until the manager lists these IDs as lost. */
async function untilLost(manager: Address, ids: readonly number[]): Promise<void> {
  const lost = async () =>
    (await fetchMemberList(manager, { group: "g" })).lost.map(({ id }) => id);
  await poll(`list with ${ids} as lost`, async () => String(await lost()) === String(ids), 5);
}

/** The identity of an earlier process with this one's PID. */
function exitedIdentity() {
  const own = ownIdentity()!;
  return { ...own, startTicks: own.startTicks - 1 };
}

ioTest("a superseded process is a contact until its successor has it forgotten", async () => {
  await using manager = await listen();
  await register(manager.address, "a", 1);
  await using a = await open(manager.address, "a", 2);
  const own = { name: "a", ...udpOf(2), id: 2 };
  const earlier = { name: "a", ...udpOf(1), id: 1, isSuperseded: true };
  assert.deepEqual((await a.read()).contacts, [own, earlier]);
  assert.deepEqual((await fetchMemberList(manager.address)).lost, [], "older members don't see it");
  assert.equal(await a.forget("a"), true);
  assert.equal(await a.forget("a"), false);
  assert.deepEqual((await a.read()).contacts, [own]);
});

ioTest(
  "a reported view lists its members, and shows later joiners that the group existed",
  async () => {
    await using manager = await listen();
    await using a = await open(manager.address, "a", 1);
    a.reportView(viewOf(2, { a: 1, b: 2 }));
    await untilLost(manager.address, [2]);
    assert.equal((await a.read()).hasExisted, false);
    // The last view is reported even if the member leaves at once.
    a.reportView(viewOf(3, { a: 1 }));
    a.reportView(null);
    await a.close();
    await using c = await open(manager.address, "c", 3);
    const { contacts, hasExisted } = await c.read();
    assert.deepEqual([contacts.map(({ name }) => name), hasExisted], [["c"], true]);
  },
);

ioTest("a replaced member keeps reporting, and deregisters when it exits", async () => {
  await using manager = await listen({ leaseMs: 60, now: () => 0 });
  const replaced = Promise.withResolvers<void>();
  await using a = await open(manager.address, "a", 1, {
    onWarning: (line) => line.includes("in place of") && replaced.resolve(),
  });
  await register(manager.address, "a", 2);
  await inTime(replaced.promise, "replacement");
  a.reportView(viewOf(2, { a: 1, b: 3 }));
  await untilLost(manager.address, [1, 3]);
  assert.ok((await a.read()).contacts.every(({ isSuperseded }) => !isSuperseded), "not to itself");
  await a.close();
  await untilLost(manager.address, [3]);
});

testWith("Linux")({
  name: "a process that the kernel proves dead is forgotten, and reported with each list",
  async fn() {
    await using manager = await listen();
    await register(manager.address, "b", 2, { identity: exitedIdentity() });
    await register(manager.address, "c", 3, { identity: ownIdentity()! });
    await using a = await open(manager.address, "a", 1);
    for (let i = 0; i < 2; i++) {
      const { contacts, dead } = await a.read();
      assert.deepEqual(contacts.map(({ name }) => name), ["c", "a"]);
      assert.deepEqual(dead, [{ name: "b", ...udpOf(2), id: 2 }]);
      assert.deepEqual(manager.members().map(({ name }) => name), ["g/c", "g/a"]);
    }
    await register(manager.address, "b", 4, { udp: udpOf(2) });
    assert.equal((await a.read()).dead.length, 1, "its ID distinguishes it from a later process");
    await register(manager.address, "b", 5, { udp: udpOf(2), id: undefined });
    assert.deepEqual((await a.read()).dead, [], "an older member has its name and address");
  },
});

ioTest("without an identity, only free loopback ports prove a death", () => {
  const udp = { host: "127.0.0.1", port: freePort() };
  const entry = { name: "g/a", udp, control: udp };
  assert.equal(isProvenDead(entry, true, LOCAL_KERNEL), true);
  assert.equal(isProvenDead(entry, false, LOCAL_KERNEL), false, "it may be another machine's");
  assert.equal(isProvenDead({ ...entry, isAddressForwarded: true }, true, LOCAL_KERNEL), false);
  assert.equal(isProvenDead({ name: "g/a", udp: udpOf(1) }, true, LOCAL_KERNEL), false);
  const socket = Deno.listenDatagram({ hostname: udp.host, port: udp.port, transport: "udp" });
  assert.equal(isProvenDead(entry, true, LOCAL_KERNEL), false);
  socket.close();
  using _control = Deno.listen({ hostname: udp.host, port: udp.port });
  assert.equal(isProvenDead(entry, true, LOCAL_KERNEL), false);
});

testWith("a boot ID", Deno.build.os !== "windows")(
  "another boot ID proves a death only at an address of this machine that it had bound",
  () => {
    const identity = { scope: "another boot", pid: 1, startTicks: 1 };
    const at = (host: string, isAddressForwarded: boolean) =>
      isProvenDead(
        { name: "g/a", udp: { host, port: freePort() }, identity, isAddressForwarded },
        true,
        LOCAL_KERNEL,
      );
    assert.equal(at("203.0.113.1", false), false);
    assert.equal(at("127.0.0.1", false), true);
    const [host] = externalHosts();
    if (host === undefined || ownIdentity() === null) return;
    assert.equal(at(host, false), true);
    assert.equal(at(host, true), false);
  },
);

ioTest("an operator's request is refused for a member that still renews", async () => {
  const clock = { ms: 0 };
  await using manager = await listen({ now: () => clock.ms });
  await register(manager.address, "a", 1);
  assert.equal(await forgetMember(manager.address, "g", "b"), "unknown");
  assert.equal(await forgetMember(manager.address, "g", "a"), "heard");
  clock.ms = 5000;
  assert.equal(await forgetMember(manager.address, "g", "a"), "forgotten");
  assert.deepEqual(manager.members(), []);
});

ioTest("the first member of a view polls the list even when it isn't seeking", async () => {
  await using manager = await listen();
  await using a = await open(manager.address, "a", 1, { title: undefined });
  const group = { isSearching: false, members: viewOf(2, { a: 1, b: 2 }).members };
  const list = await inTime(
    new Promise<GroupList>((resolve) => a.watch(group, resolve)),
    "list of the group",
  );
  assert.deepEqual(list.contacts, [{ name: "a", id: 1, ...udpOf(1) }]);
});

ioTest("a member of a group of programs waits for its manager, with one warning", async () => {
  const address = { host: "127.0.0.1", port: freePort() };
  const { signal } = new AbortController();
  await assert.rejects(open(address, "a", 1), /No manager at/);
  await assert.rejects(open(address, "a", 1, { signal, title: undefined }), /No manager at/);

  const warnings: string[] = [];
  const warned = Promise.withResolvers<void>();
  const onWarning = (line: string) => {
    warnings.push(line);
    warned.resolve();
  };
  const opening = open(address, "a", 1, { signal, onWarning });
  await inTime(warned.promise, "warning");
  await using manager = await listen({}, address);
  await using _a = await opening;
  assert.equal(manager.members().length, 1);
  assert.equal(warnings.filter((line) => /^No manager at .*; trying again$/.test(line)).length, 1);
});

ioTest("a member that registers again doesn't take its own entry for another process", async () => {
  await using manager = await listen();
  await using proxy = await dropOneReply(manager.address, (type) => type === "register");
  const { signal } = new AbortController();
  await using _a = await open(proxy.address, "a", 1, { signal, udp: { host: "0.0.0.0", port: 1 } });
  assert.equal(manager.members().length, 1);
});

ioTest(
  "the wait for a manager stops at the signal, or if another program has the port",
  async () => {
    const stop = new AbortController();
    const retry = { signal: stop.signal, onWarning: () => stop.abort(new Error("stopped")) };
    await using other = disposable(
      await TcpServer.listen(LOOPBACK, async (connection) => {
        for await (const _ of connection) await connection.send({ type: "hello" });
      }, { deadlineMs: BOUND_MS }),
    );
    await assert.rejects(
      defaultListenAddress(other.address, { retry }),
      /like a manager|No manager at .* but/,
    );
    await assert.rejects(
      defaultListenAddress({ host: "127.0.0.1", port: freePort() }, { retry }),
      /stopped/,
    );
  },
);
