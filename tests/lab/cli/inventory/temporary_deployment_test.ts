/** A lab's deployment on this machine, with a shell script in the place of mpcomm. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { Terminal } from "../../../../src/cli/terminal/terminal.ts";
import { InventoryGroup } from "../../../../src/lab/cli/inventory/inventory_group.ts";
import { parseInventory } from "../../../../src/lab/cli/inventory/inventory_file.ts";
import { TemporaryDeployment } from "../../../../src/lab/cli/inventory/temporary_deployment.ts";
import { FakeStreams } from "../../../cli/fake_streams.ts";
import { writeExecutable } from "../../../executable_file.ts";
import { canRun, has, testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { inTime, poll } from "../../../waiter.ts";
import { LocalConnection } from "./local_connection.ts";

const TOOLS =
  "sh awk cat date grep head ln ls id mkdir mkfifo mv nohup ps readlink rm sleep tail tar wc";

const test = testWith("Linux with ps");

interface Setting {
  /** The script that stands for mpcomm. */
  program?: string;
  /** The only tools that the hosts have. */
  tools?: string;
  isReachable?: boolean;
  hostCount?: number;
  /** The user who logs in, if not this one. */
  uid?: number;
}

async function setUp({ program = "", tools, isReachable = true, hostCount = 1, uid }: Setting) {
  const resources = new AsyncDisposableStack();
  const [bin, tmp] = [resources.use(new TemporaryFolder()), resources.use(new TemporaryFolder())];
  writeExecutable(`${bin}/mpcomm`, `#!/bin/sh\n${program}\n`);
  if (uid !== undefined) {
    for (const path of [`${bin}`, `${bin}/mpcomm`, `${tmp}`]) Deno.chownSync(path, uid, null);
  }
  const link = `for tool in ${tools}; do ln -s "$(command -v $tool)" "${bin}"; done`;
  if (tools !== undefined) assert.ok(canRun("sh", "-c", link));
  const env = {
    HOME: `${tmp}`,
    TMPDIR: `${tmp}`,
    ...(tools === undefined ? {} : { PATH: `${bin}` }),
  };
  const inventory = await parseInventory("a eu manager,compare,peer\nb us peer", "hosts.txt");
  const hosts = inventory.hosts.slice(0, hostCount);
  const connections = hosts.map(() => new LocalConnection(env, uid));
  const stop = new AbortController();
  const labHosts = {
    stop: stop.signal,
    connect: () =>
      isReachable
        ? Promise.resolve(new LocalConnection(env, uid))
        : Promise.reject(new Error("nobody answers")),
    getReadyHost: (host) => ({
      ssh: connections[hosts.indexOf(host)],
      executable: { file: `${bin}/mpcomm` },
    }),
  };
  const terminal = new Terminal({ command: "mpcomm", streams: new FakeStreams() });
  const deployment = new TemporaryDeployment(labHosts as never, terminal, 1);
  // The watchdog of an unreachable host exits once its folder is gone.
  resources.use(deployment);
  resources.defer(() => stop.abort());
  return Object.assign(resources, {
    deployment,
    group: new InventoryGroup({ ...inventory, peers: hosts }, deployment, labHosts as never, {
      secret: "s",
      isRunInProgress: false,
    }),
    first: connections[0],
    create: () => deployment.create(hosts),
    onHost: (work) => inTime(deployment.forEachHost([hosts[0]], work), () => "end of the work"),
    files: () => readdirSync(`${tmp}`),
    bin,
    tmp,
  });
}

/** The processes whose working folder is in `folder`. */
function processesIn(folder: string) {
  const { stdout } = new Deno.Command("ps", { args: ["-Awwo", "pid=,pgid=,args="] }).outputSync();
  return new TextDecoder().decode(stdout).matchAll(/^ *(\d+) +(\d+) (.*)$/gm)
    .filter(([, pid]) => {
      try {
        return Deno.readLinkSync(`/proc/${pid}/cwd`).startsWith(folder);
      } catch {
        return false; // It has ended, or belongs to another user.
      }
    })
    .map(([, , group, args]) => ({ group: Number(group), args })).toArray();
}

async function killWatchdog(folder: string): Promise<void> {
  const { group } = processesIn(folder).find(({ args }) => args.startsWith("sh run/watchdog"))!;
  Deno.kill(-group, "SIGKILL");
  await poll(
    () => "end of the watchdog",
    () => !processesIn(folder).some((p) => p.group === group),
  );
}

test("a run's output arrives in full over two connections, and nothing is left", async () => {
  const program =
    'read -r a; echo "$WORD $a"; read -r b; echo "$b, it\'s over"; echo no >&2; exit 3';
  await using lab = await setUp({ program });
  await lab.create();
  await lab.onHost((host) =>
    host.startRun("lab", ["compare"], { secret: "s", environment: { WORD: "a b" } })
  );
  const heard = { stdout: "", stderr: "" };
  const offsets = { stdout: 0, stderr: 0 };
  await lab.onHost(async (host) => {
    await host.sendInput(heard.stdout === "" ? "one\n" : "two\n");
    const code = await host.follow((to, bytes) => {
      heard[to] += new TextDecoder().decode(bytes);
      if (heard.stdout === "a b one\n") lab.first.break();
    }, offsets);
    assert.equal(code, 3);
  });
  assert.deepEqual(heard, { stdout: "a b one\ntwo, it's over\n", stderr: "no\n" });
  await lab.deployment[Symbol.asyncDispose]();
  assert.deepEqual(lab.files(), []);
});

/** Prints its input line by line, and exits with 3 at an empty one. */
const ECHO = 'while read -r line && [ -n "$line" ]; do echo "$line"; done; exit 3';

test("input that arrives before the server has opened it is kept", async () => {
  await using lab = await setUp({ program: ECHO });
  await lab.create();
  await lab.onHost(async (host) => {
    await host.sendInput("early\n");
    await host.startRun("lab", ["compare"], { secret: null });
    await host.sendInput("\n");
    let heard = "";
    await host.follow((_to, bytes) => void (heard += new TextDecoder().decode(bytes)));
    assert.equal(heard, "early\n");
  });
});

testWith("root and ps", has("Linux with ps") && has("root"))(
  "a run is followed to its end if the ssh server belongs to another user",
  async () => {
    await using lab = await setUp({ program: ECHO, uid: 65534 });
    await lab.create();
    await lab.onHost(async (host) => {
      await host.startRun("lab", ["compare"], { secret: null });
      await host.sendInput("1\n");
      // Each line is shown in a later round of the polling than the one before.
      const answers = ["2\n", "\n"];
      const code = await host.follow(async (_to, bytes) => {
        if (bytes.length > 0) await host.sendInput(answers.shift());
      });
      assert.equal(code, 3);
    });
  },
);

test("a failure to follow a run isn't taken for the run's exit code", async () => {
  await using lab = await setUp({ program: ECHO, tools: `${TOOLS} setsid` });
  await lab.create();
  await lab.onHost((host) => host.startRun("lab", ["compare"], { secret: null }));
  Deno.removeSync(`${lab.bin}/wc`);
  writeExecutable(`${lab.bin}/wc`, "#!/bin/sh\necho 'not a number'\n");
  await assert.rejects(
    lab.onHost((host) => host.follow(() => {})),
    /a: can't read the run's output/,
  );
});

test("a peer is restarted after each planned crash, and no more often", async () => {
  const program =
    'echo >>starts; [ "$(wc -l <starts)" -lt 3 ] || echo \'"listening"\'; kill -KILL $$';
  await using lab = await setUp({ program });
  await lab.create();
  const options = { secret: null, executableHash: "", isRunInProgress: false, maxRestarts: 2 };
  await lab.onHost(async (host) => {
    // The last exit may be noticed before the line that precedes it.
    await host.startServer(["peer"], options).catch(() => {});
    await poll(() => "end of the peer", async () => !(await host.inspect()).running.has("peer"));
  });
  assert.equal(Deno.readTextFileSync(`${lab.tmp}/${lab.files()[0]}/starts`), "\n\n\n");
});

for (const isRestarted of [true, false]) {
  test(`a peer that can't be restarted is reported, and no other: ${isRestarted}`, async () => {
    const failure = isRestarted
      ? ""
      : '[ ! -f crash ] || { echo "mpcomm peer: no port" >&2; exit 1; }';
    const program = `${failure}\necho '"listening"'; until [ -f crash ]; do sleep 0.1; done`;
    await using lab = await setUp({ program });
    await lab.create();
    const errors: string[] = [];
    const terminal = { error: (text) => errors.push(text) } as never;
    await lab.onHost(async (host) => {
      const options = { secret: null, executableHash: "", isRunInProgress: false, maxRestarts: 1 };
      await host.startServer(["peer"], options);
      Deno.writeTextFileSync(`${lab.tmp}/${lab.files()[0]}/crash`, "");
      await poll(() => "end of the peer", async () => !(await host.inspect()).running.has("peer"));
    });
    await lab.group.reportFailedRestarts({ countCrashes: () => 1 } as never, terminal);
    assert.deepEqual(errors, isRestarted ? [] : ["eu can't be restarted: no port"]);
  });
}

test("a folder whose watchdog was killed is removed at the end", async () => {
  await using lab = await setUp({});
  await lab.create();
  await killWatchdog(`${lab.tmp}`);
  await lab.deployment[Symbol.asyncDispose]();
  assert.deepEqual(lab.files(), []);
});

test("a lab gives up if only its compare host is unreachable", async () => {
  await using lab = await setUp({ isReachable: false, hostCount: 2 });
  await lab.create();
  lab.first.break();
  await assert.rejects(lab.onHost((host) => host.inspect()), { message: "a: nobody answers" });
});

test("a deployment that is gone after a reconnect is reported", async () => {
  await using lab = await setUp({});
  await lab.create();
  Deno.removeSync(`${lab.tmp}/${lab.files()[0]}`, { recursive: true });
  lab.first.break();
  await assert.rejects(
    lab.onHost((host) => host.inspect()),
    /a: the lab's processes .* have stopped/,
  );
});

test("a folder that has outlived its watchdog is removed after a reconnect", async () => {
  await using lab = await setUp({});
  await lab.create();
  await killWatchdog(`${lab.tmp}`);
  lab.first.break();
  await assert.rejects(lab.onHost((host) => host.inspect()), /have stopped/);
  assert.deepEqual(lab.files(), []);
});

test("a session ends with its watchdog, even if it was slow to start watching it", async () => {
  await using lab = await setUp({ tools: `${TOOLS.replace(" cat", "")} setsid` });
  const isHeld = `[ /proc/$$/fd/1 -ef /dev/null ] && [ ! -e "${lab.bin}/go" ]`;
  writeExecutable(
    `${lab.bin}/cat`,
    `#!/bin/sh\nwhile ${isHeld}; do sleep 0.1; done\nexec /bin/cat "$@"\n`,
  );
  await lab.create();
  await killWatchdog(`${lab.tmp}`);
  Deno.writeTextFileSync(`${lab.bin}/go`, "");
  await poll(() => "end of the session", () => processesIn(`${lab.tmp}`).length === 0);
});

testWith("ps and bash", has("Linux with ps") && canRun("bash", "--version"))(
  "without setsid, a deployment outlives its connection",
  async () => {
    await using lab = await setUp({ tools: `${TOOLS} bash` });
    await lab.create();
    lab.first.break();
    await lab.onHost(async (host) => assert.notEqual(await host.inspect(), null));
  },
);

for (
  const [tools, message] of [
    [TOOLS, /setsid or bash/],
    [TOOLS.replace(" ps", ""), /install procps/],
    [TOOLS.replace(" tar", ""), /tar isn't installed/],
  ] as const
) {
  test(`a host that lacks a tool is refused, and left clean: ${message.source}`, async () => {
    await using lab = await setUp({ tools });
    await assert.rejects(lab.create(), message);
    assert.deepEqual(lab.files(), []);
  });
}
