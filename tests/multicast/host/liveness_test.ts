import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import type { ProcessIdentity } from "../../../src/codec/process_identity.ts";
import { LivenessMonitor } from "../../../src/multicast/host/liveness.ts";
import type { Member } from "../../../src/multicast/protocol/views/view.ts";
import { connectTcp } from "../../../src/net/tcp_client.ts";
import { type ConnectionHandler, TcpServer } from "../../../src/net/tcp_server.ts";
import { ownIdentity } from "../../../src/os/process_identity.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { inTime, Waiter } from "../../waiter.ts";

const GROUP = 5;
const SELF: Member = { id: 0, incarnation: 0, name: "a", host: "127.0.0.1", port: 1 };

function memberAt(port: number): Member {
  return { id: 1, incarnation: 0, name: "b", host: "127.0.0.1", port };
}

/** Process 0, which watches, and what it has found out. */
class Watcher implements AsyncDisposable {
  readonly suspected: Member[] = [];
  readonly ended: Member[] = [];
  readonly changed = new Waiter();
  readonly liveness = new LivenessMonitor({
    onSuspect: (member) => this.#note(this.suspected, member),
    onExit: (member) => this.#note(this.ended, member),
  });

  watch(...members: readonly Member[]): void {
    this.liveness.watch(GROUP, SELF, [SELF, ...members]);
  }

  async untilEnded(member: Member): Promise<void> {
    await this.changed.until("death", () => this.ended.includes(member));
  }

  async untilSuspected(times: number): Promise<void> {
    await this.changed.until("suspicion", () => this.suspected.length >= times);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.liveness.close();
  }

  #note(list: Member[], member: Member): void {
    list.push(member);
    this.changed.notify();
  }
}

/** A process that is a member, and says how often it was asked. */
class MemberProcess {
  readonly #child: Deno.ChildProcess;
  readonly #changed = new Waiter(() => this.#said);
  #said = "";

  constructor({ port }: Member) {
    const script = fileURLToPath(new URL("liveness_member.ts", import.meta.url));
    const args = ["run", "--quiet", "--no-check", "--allow-all", script, `${port}`];
    this.#child = new Deno.Command(Deno.execPath(), { args, stdout: "piped" }).spawn();
    void this.#read();
  }

  async until(count: number): Promise<void> {
    await this.#changed.until(`line ${count}`, () => this.#said.split("\n").includes(`${count}`));
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#child.status;
  }

  async #read(): Promise<void> {
    for await (const text of this.#child.stdout.pipeThrough(new TextDecoderStream())) {
      this.#said += text;
      this.#changed.notify();
    }
    this.#changed.end();
  }
}

/** A scripted server that counts its connections. */
async function serve(member: Member, handler: ConnectionHandler) {
  const changed = new Waiter();
  let count = 0;
  const server = await TcpServer.listen(member, async (connection) => {
    count++;
    changed.notify();
    await handler(connection);
  });
  const untilAsked = (times: number) => changed.until(`${times} connections`, () => count >= times);
  return { untilAsked, close: () => server.close() };
}

ioTest("a killed process is proven to have exited", async () => {
  const member = memberAt(freePort());
  const process = new MemberProcess(member);
  await process.until(0);
  await using watcher = new Watcher();
  watcher.watch(member);
  await process.until(2);
  await process.kill();
  await watcher.untilEnded(member);
});

ioTest("the exit of a prospective member is proven once it is in the view", async () => {
  const member = memberAt(freePort());
  const process = new MemberProcess(member);
  await process.until(0);
  await using watcher = new Watcher();
  watcher.liveness.watchInAdvance([{ group: GROUP, member }]);
  await process.until(2);
  await process.kill();
  assert.ok(watcher.liveness.isWatchedInAdvance(member));
  assert.deepEqual(watcher.ended, []);
  watcher.watch(member);
  await watcher.untilEnded(member);
});

ioTest("a broken connection proves nothing while the port is still open", async () => {
  const member = memberAt(freePort());
  const { untilAsked, close } = await serve(member, async (connection) => {
    await connection.receive();
    await connection.send({ type: "here" });
  });
  await using watcher = new Watcher();
  watcher.watch(member);
  await untilAsked(3);
  assert.deepEqual(watcher.suspected, []);
  await close();
  await watcher.untilSuspected(1);
  assert.deepEqual(watcher.ended, []);
});

const UNPROVEN: Record<string, (own: ProcessIdentity) => ProcessIdentity | null> = {
  "a live process on this machine": (own) => own,
  "a process on another machine": (own) => ({ ...own, scope: "elsewhere", pid: 2 ** 31 - 1 }),
  "a process on a clone of this machine": (own) => ({ ...own, pid: 2 ** 31 - 1 }),
  "a process without an identity": () => null,
};

for (const [what, identityOf] of Object.entries(UNPROVEN)) {
  ioTest(`${what} is only suspected when its proxy stops, and is watched further`, async () => {
    const member = memberAt(freePort());
    await using watcher = new Watcher();
    watcher.watch(member);
    for (const round of [1, 2]) {
      const answered = Promise.withResolvers<void>();
      const proxy = await serve(member, async (connection) => {
        await connection.receive();
        await connection.send({ type: "here", identity: identityOf(ownIdentity()!) });
        answered.resolve();
        await connection.receive();
      });
      await inTime(answered.promise, "answer");
      await proxy.close();
      await watcher.untilSuspected(round);
    }
    assert.deepEqual(watcher.ended, []);
  });
}

ioTest(
  "another program at the port proves nothing, nor does a port that was never open",
  async () => {
    const other = memberAt(freePort());
    const { untilAsked, close } = await serve(other, async (connection) => {
      await connection.receive();
      await connection.send({ type: "error", reason: "What?" });
    });
    const absent: Member = { ...memberAt(freePort()), id: 2 };
    const last: Member = { ...memberAt(freePort()), id: 3 };
    const process = new MemberProcess(last);
    await process.until(0);
    await using watcher = new Watcher();
    watcher.watch(other, absent, last);
    await untilAsked(2);
    await close();
    await process.until(2);
    await process.kill();
    await watcher.untilEnded(last);
    assert.deepEqual(watcher.ended, [last]);
  },
);

ioTest("a process answers a watcher once it is the requested member", async () => {
  const member = memberAt(freePort());
  await using watched = new Watcher();
  await watched.liveness.listen(member);
  const ask = async (group: number) => {
    const connection = await connectTcp("member", member);
    void connection.send({ type: "watch", group, id: member.id });
    return connection;
  };
  using early = await ask(GROUP);
  watched.liveness.watch(GROUP + 1, member, [member]);
  using other = await ask(GROUP + 1);
  const here = { type: "here", identity: ownIdentity() };
  assert.deepEqual(await other.receive(), here);
  let isMeant = false;
  const answer = early.receive().then((message) => ({ message, isMeant }));
  isMeant = true;
  watched.liveness.watch(GROUP, member, [member]);
  assert.deepEqual(await answer, { message: here, isMeant: true });
  using confused = await connectTcp("member", member);
  void confused.send({ type: "start" });
  const reason = "Field type must be one of watch";
  assert.deepEqual(await confused.receive(), { type: "error", reason });
});

ioTest("a process whose port number another program has on TCP works without it", async () => {
  const handler = { receive() {}, endTurn() {} };
  const address = { host: "127.0.0.1", port: freePort() };
  const other = Deno.listen({ hostname: address.host, port: address.port });
  await using watcher = new Watcher();
  const socket = await watcher.liveness.open(address, handler);
  assert.deepEqual(socket.address, address);
  await socket.close();
  other.close();
  const any = await watcher.liveness.open({ ...address, port: 0 }, handler);
  using _connection = await connectTcp("process", any.address);
  await any.close();
});
