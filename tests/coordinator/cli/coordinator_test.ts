import assert from "node:assert/strict";
import type { Address } from "../../../src/base/address.ts";
import {
  CoordinatorClient,
  newRequestId,
} from "../../../src/persistent/host/coordinator_client.ts";
import type { Reply } from "../../../src/persistent/protocol/messages.ts";
import { assertRefused, type Program, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { inFolder } from "../../cli/reports.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { CAN_MOUNT, onTmpfs } from "../../cli/small_disk.ts";
import { ownAuthenticator } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const IN_MEMORY = ["--td", "2", "--store", ":memory:"];

/** The arguments that start a coordinator. */
function words(...args: string[]): string[] {
  return ["coordinator", "--listen", "127.0.0.1:0", "--json", ...args];
}

async function addressOf(coordinator: Program): Promise<string> {
  return String((await coordinator.event("listening")).address);
}

async function clientOf(coordinator: Program): Promise<CoordinatorClient> {
  const [host, port] = (await addressOf(coordinator)).split(":");
  return new CoordinatorClient({ host: host!, port: Number(port) }, ownAuthenticator());
}

/** Nothing listens there, so the member is online but not connected. */
const NOWHERE: Address = { host: "127.0.0.1", port: 1 };

async function register(client: CoordinatorClient, id = "ada"): Promise<Reply> {
  const request = newRequestId();
  return await client.send({ type: "register", request, id, address: NOWHERE, takeOver: false });
}

async function msend(client: CoordinatorClient, sizeBytes: number): Promise<Reply> {
  const payload = new Uint8Array(sizeBytes).fill(65);
  return await client.send({ type: "msend", request: newRequestId(), id: "ada", payload });
}

ioTest(
  "a coordinator runs from its config file, and shows its members on command",
  () =>
    inFolder(async (dir) => {
      await Deno.writeTextFile(`${dir}/c.conf`, "# the original's two lines\r\n0\r\n1.5\r\n");
      const store = ["--store", `${dir}/group.db`];
      await using coordinator = startHere(["coordinator", `${dir}/c.conf`, ...store, "--json"]);
      const client = await clientOf(coordinator);
      assert.equal((await coordinator.event("listening")).td, 1.5);
      assert.equal((await register(client)).type, "ok");
      await coordinator.event(
        "member",
        ({ id, change }) => id === "ada" && change === "registered",
      );
      await coordinator.event("link", ({ state }) => state === "lost");
      await msend(client, 10);
      await coordinator.type("status\n");
      const { lastSeq, members } = await coordinator.event("status");
      assert.equal(lastSeq, 1);
      const [{ lastAckAgeMs: _, offlineMs, ...ada }] = members as [Record<string, unknown>];
      assert.deepEqual(ada, {
        id: "ada",
        address: "127.0.0.1:1",
        state: "offline",
        connected: false,
        backlog: 1,
        inFlight: 0,
        outbound: false,
      });
      assert.ok(Number(offlineMs) >= 0);
      await coordinator.type("dance\n");
      await coordinator.complaint(/unknown command "dance": status, remove ID or quit/);
      await coordinator.type("register 6001\n");
      await coordinator.complaint(/"register 6001": type it in a participant's terminal/);
      await coordinator.type("quit\n");
      assert.equal((await coordinator.end()).code, 0);
    }),
);

ioTest("coordinator status prints a table, or one event", async () => {
  await using coordinator = startHere(words(...IN_MEMORY));
  const address = await addressOf(coordinator);
  const status = ["coordinator", "status", "--coordinator", address];
  const empty = await runHere(status);
  assert.match(empty.stdout, /^td 2 s; messages: 0 so far, .+\nNo participant is registered\n$/);
  await register(await clientOf(coordinator));
  const { stdout, code } = await runHere(status);
  assert.equal(code, 0);
  assert.match(stdout, /^member +state +address +connected +backlog +in flight +heard$/m);
  assert.match(stdout, /^ada +offline +127\.0\.0\.1:1 +no +0 +0 /m);
  const json = await runHere([...status, "--json", "--quiet"]);
  assert.equal(json.stderr, "");
  assert.deepEqual(json.events.map(({ event, tdMs }) => [event, tdMs]), [["status", 2000]]);
});

testWith("POSIX signals")(
  "a signal stops a coordinator, but the end of stdin doesn't",
  async () => {
    await using coordinator = RunningProcess.start(words(...IN_MEMORY));
    const client = await clientOf(coordinator);
    await coordinator.closeInput();
    assert.equal((await register(client)).type, "ok");
    coordinator.kill("SIGTERM");
    const { code, stderr } = await coordinator.end();
    assert.equal(code, 143);
    assert.match(stderr, /nothing is stored on disk/);
  },
);

ioTest(
  "after kill -9 a coordinator resumes, unless --fresh is given",
  () =>
    inFolder(async (dir) => {
      const store = ["--td", "2", "--store", `${dir}/s.db`];
      {
        await using coordinator = RunningProcess.start(words(...store));
        const client = await clientOf(coordinator);
        await register(client);
        for (let i = 0; i < 5; i++) await msend(client, 10);
        coordinator.kill("SIGKILL");
        await coordinator.end();
      }
      {
        await using coordinator = startHere(words(...store));
        const { lastSeq, members } = await (await clientOf(coordinator)).status();
        assert.deepEqual([lastSeq, members.length], [5, 1]);
        await coordinator.complaint(/^Coordinator at .* restored 1 member \(\w+\), --fresh /);
        const complaint = /^mpcomm coordinator: --store: .*another process is using this store\n$/;
        assertRefused(await runToEnd(words(...store)), 1, complaint);
        assertRefused(await runHere(words(...store, "--fresh")), 1, complaint);
        assert.equal((await msend(await clientOf(coordinator), 10)).type, "ok");
      }
      await using coordinator = startHere(words(...store, "--fresh"));
      const { lastSeq, members } = await (await clientOf(coordinator)).status();
      assert.deepEqual([lastSeq, members.length], [0, 0]);
      assert.doesNotMatch(coordinator.stderr, /--fresh/);
    }),
);

ioTest("unusable arguments are refused with a one-line error", () =>
  inFolder(async (dir) => {
    await Deno.writeTextFile(`${dir}/notes.txt`, "not a store\n".repeat(20));
    const cases: [args: string[], line: RegExp][] = [
      [[], /--listen is missing \(or a config file\)/],
      [["--listen", "127.0.0.1:0"], /--td is missing \(or a config file\)/],
      [["--listen", "127.0.0.1:0", "--td", "2d"], /--td: expected seconds such as 60 or 0\.5/],
      [["--listen", "127.0.0.1:0", "--td", "-1"], /--td/],
      [[`${dir}/none.conf`], /none\.conf: no such file/],
      [
        ["--listen", "127.0.0.1:0", "--td", "2", "--store", `${dir}/notes.txt`],
        /--store: .*notes\.txt: not a coordinator's store/,
      ],
      [
        ["--listen", "127.0.0.1:0", "--td", "2", "--store", `${dir}/no/s.db`],
        /--store: .*s\.db: no such file or folder/,
      ],
    ];
    for (const [args, line] of cases) {
      assertRefused(await runHere(["coordinator", ...args]), 2, line);
    }
    for (
      const [text, line] of [
        ["", /c\.conf:1: expected the port/],
        ["70000\n2\n", /c\.conf:1: /],
        ["0\n", /c\.conf:2: expected td in seconds/],
        ["0\nsoon\n", /c\.conf:2: expected seconds/],
        ["0\n2\n3\n", /c\.conf:3: expected the end of the file/],
      ] as const
    ) {
      await Deno.writeTextFile(`${dir}/c.conf`, text);
      assertRefused(await runHere(["coordinator", `${dir}/c.conf`]), 2, line);
    }
    assertRefused(
      await runHere(["coordinator", "status", "--coordinator", "127.0.0.1:1"]),
      1,
      "mpcomm coordinator status: No coordinator at 127.0.0.1:1 (connection refused: is it running on this machine?)",
    );
  }));

testWith("mount namespaces", CAN_MOUNT)({
  name: "on a full disk nothing is acknowledged that isn't stored, until there is room again",
  fn: () =>
    inFolder(async (dir) => {
      await using coordinator = RunningProcess.start(
        words("--td", "2", "--store", `${dir}/s.db`),
        { prefix: onTmpfs(dir, "size=800k", 'head -c 300000 /dev/zero > "$0/ballast"') },
      );
      const client = await clientOf(coordinator);
      await register(client);
      let stored = 0;
      let reply = await msend(client, 10_000);
      for (; reply.type === "ok"; reply = await msend(client, 10_000)) stored = reply.seq;
      assert.match(reply.reason, /^Not stored: .*s\.db: the disk is full$/);
      await coordinator.event("store", ({ works }) => works === false);
      assert.equal((await client.status()).lastSeq, stored);
      await Deno.remove(`/proc/${coordinator.pid}/root${dir}/ballast`);
      const again = await msend(client, 10_000);
      assert.ok(again.type === "ok" && again.seq === stored + 1);
      await coordinator.event("store", ({ works }) => works === true);
    }),
});

ioTest("an unusable default store isn't blamed on --store", async () => {
  using folder = new TemporaryFolder();
  Deno.mkdirSync(`${folder}/coordinator.db`);
  const words = ["coordinator", "--listen", "127.0.0.1:0", "--td", "60"];
  await using coordinator = RunningProcess.start(words, { cwd: `${folder}` });
  const { code, stderr } = await coordinator.end();
  assert.match(stderr, /^mpcomm coordinator: coordinator\.db: .*For another store, add --store/);
  assert.equal(code, 2);
});
