import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { dirname } from "node:path";
import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { findCommand } from "../../../../src/os/find_command.ts";
import { CopyPlan } from "../../../../src/tester/host/sockets/copy_plan.ts";
import { canRun, has, testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { inTime } from "../../../waiter.ts";
import { runRoles } from "./run_roles.ts";

const test = testWith(
  "user namespaces and Python",
  has("user namespaces") && canRun("python3", "--version"),
);

function shell(script, fields = {}) {
  return { name: "p", command: ["sh", "-c", script], ...fields };
}

function python(lines, fields = {}) {
  const code = ["import socket, time", ...lines].join("\n");
  return {
    name: "p",
    command: ["python3", "-c", code],
    environment: { PYTHONUNBUFFERED: "" },
    ...fields,
  };
}

async function run(roles, settings = {}, hooks = {}) {
  using folder = new TemporaryFolder();
  return await runRoles(folder, roles, settings, hooks);
}

/** Runs roles in another process, which `wrapper` starts. */
async function runWrapped([command, ...wrapper]: string[], folder, roles) {
  const tester = [Deno.execPath(), "run", "-qA", `${import.meta.dirname}/run_roles.ts`];
  const args = [...wrapper, ...tester, `${folder}`, JSON.stringify(roles)];
  const { stdout, stderr } = await new Deno.Command(command, { args }).output();
  return new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
}

function writeFiles(folder, files: Record<string, string>) {
  for (const [path, text] of Object.entries(files)) {
    Deno.mkdirSync(dirname(`${folder}/${path}`), { recursive: true });
    Deno.writeTextFileSync(`${folder}/${path}`, text, { mode: 0o755 });
  }
}

test("arguments arrive unchanged, and an exited program's last line counts", async () => {
  const { logs, ending, hosts } = await run([{
    name: "p",
    command: ["printf", "%s|", "$HOME; *", "", "{name}\n"],
  }]);
  assert.deepEqual(logs, ["$HOME; *||p\n|"]);
  assert.deepEqual([ending, hosts[0].log!.lineTimes!.length], ["exited", 2]);
});

test("no output is lost when programs exit at once", async () => {
  const { logs } = await run([shell("seq 30000", { copies: 6 })]);
  const expected = Array.from({ length: 30_000 }, (_, i) => `${i + 1}\n`).join("");
  assert.ok(logs.every((log) => log === expected));
});

test("more input than a terminal buffers arrives, or may stay unread", async () => {
  const input = Array(200).fill("x".repeat(999));
  const { logs } = await run([
    shell("true", { name: "deaf", input }),
    shell("sleep 0.2; head -200 | wc -c", { input }),
  ]);
  assert.deepEqual(logs, ["", "200000\n"]);
});

test("a killed program keeps the lines that it didn't flush, but not a partial one", async () => {
  const { logs, ending, hosts } = await run([
    python(["print('a')", "time.sleep(999)"]),
    shell("printf 'a\\nb' >&2; cat", { name: "q", log: "stderr" }),
    shell("exec >log; printf 'a\\nb'; cat", { name: "open", log: { file: "log" } }),
    shell("printf '[a]' >log; cat", { name: "closed", log: { file: "log" } }),
  ], { deliveries: 1 });
  assert.deepEqual([ending, logs], ["deliveries", ["a\n", "a\n", "a\n", "[a]"]]);
  assert.deepEqual(hosts.map(({ log }) => log!.warning !== null), [false, true, true, false]);
});

test("a silent manager, peers and a server on the manager's host run in order", async () => {
  const udp = "s = socket.socket(type=socket.SOCK_DGRAM)";
  const { logs, transcript } = await run([
    python(["time.sleep(0.5)", "s = socket.create_server(('', 5680))", "time.sleep(999)"], {
      name: "manager",
      addresses: ["192.0.2.7"],
      ready: { port: 5680 },
      log: "none",
    }),
    python([
      "socket.create_connection(('192.0.2.7', 5680))",
      udp,
      "s.bind(('', 5000))",
      "input('Ready? ')",
      "data, (sender, _) = s.recvfrom(9)",
      "open('log7.txt', 'w').write(f'{int(data)} {sender}')",
    ], { copies: 2, ready: "Ready? ", input: [""], log: { file: "log*.txt" } }),
    python([udp, "for p in 'p0', 'p1': s.sendto(input().encode(), (p, 5000))"], {
      name: "server",
      hostsOf: "manager",
      input: ["10", "0"],
      log: "none",
    }),
  ]);
  assert.deepEqual(logs, ["10 192.0.2.7", "0 192.0.2.7"]);
  assert.ok(transcript.flights.length > 0);
});

test("a build step prepares another role's folders, and a role's exit ends the run", async () => {
  const { logs, ending } = await run([
    shell("echo 'cat {machines} -' >peer; chmod +x peer", {
      name: "build",
      hostsOf: "p",
      ready: { exit: 0 },
      log: "none",
    }),
    { name: "p", command: "./peer", ready: "5000\n" },
    shell("touch {shared}/x", { name: "last", log: "none", endsRun: true }),
  ]);
  assert.deepEqual([ending, logs], ["role", ["p 10.0.0.1:5000\n"]]);
});

test("hosts write to their own copies, and a stale log is neither read nor changed", async () => {
  using folder = new TemporaryFolder();
  writeFiles(folder, { "lab/logs/old.txt": "stale", "lab/a/state": "s", "x/peer": "cat a/state" });
  Deno.symlinkSync(`${folder}/lab/a/state`, `${folder}/lab/alias`);
  const log = { file: "logs/*.txt" };
  const { logs, hosts, notes } = await runRoles(`${folder}/lab`, [
    shell("echo {name} >>alias; echo >../x/peer; ../x/peer >logs/out.txt", { copies: 2, log }),
    shell("true", { name: "idle", log }),
  ]);
  assert.deepEqual([logs, notes], [["sp0\n", "sp1\n", ""], []]);
  assert.match(hosts[2].log!.warning!, /^idle wrote no readable file/);
  assert.deepEqual(readdirSync(`${folder}/lab/logs`), ["old.txt"]);
  assert.equal(Deno.readTextFileSync(`${folder}/lab/a/state`), "s");
});

test("what is too large to copy is shared read-only, with a note", async () => {
  using folder = new TemporaryFolder();
  for (let i = 0; i < 600; i++) writeFiles(folder, { [`many/${i}`]: `${i}` });
  writeFiles(folder, { large: "", "out/x": "" });
  Deno.truncateSync(`${folder}/large`, 2 ** 30);
  Deno.symlinkSync("loop", `${folder}/loop`);
  using _socket = Deno.listen({ transport: "unix", path: `${folder}/socket` });
  const { logs, notes } = await runRoles(folder, [
    shell("echo >large; echo >many/7; echo >out/x && cat many/7"),
  ]);
  assert.deepEqual(logs, ["7"]);
  assert.match(notes[0], /share 2 files or folders read-only/);
  assert.equal(Deno.statSync(`${folder}/large`).size, 2 ** 30);
});

test("a file whose name isn't UTF-8 is left out, with a note", async () => {
  using folder = new TemporaryFolder();
  await runRoles(folder, [shell("touch {scenario}/$(printf 'caf\\351')")]);
  const { notes } = await runRoles(folder, [shell("true")]);
  assert.match(notes[0], /lack 1 file .* "caf/);
});

test("links from the programs' folder to other files are read-only", async () => {
  using folder = new TemporaryFolder();
  writeFiles(folder, { "lab/.git/kept": "a", "other/kept": "b" });
  Deno.symlinkSync(`${folder}/other/kept`, `${folder}/lab/file`);
  Deno.symlinkSync("../other", `${folder}/lab/folder`);
  const { logs } = await runRoles(`${folder}/lab`, [
    shell("echo >file; rm folder/kept .git/kept; cat .git/kept file"),
  ]);
  assert.deepEqual([logs, Deno.readTextFileSync(`${folder}/other/kept`)], [["ab"], "b"]);
});

test("a folder with too many entries is refused", async () => {
  using folder = new TemporaryFolder();
  for (let i = 0; i <= 5000; i++) Deno.writeTextFileSync(`${folder}/${i}`, "");
  await assert.rejects(runRoles(folder, [shell("cat 999")]), /more than 5,000 entries/);
});

test("the kernel's folders are never copied", () => {
  const { steps } = new CopyPlan({ source: "/", args: ["sys"], logs: [] });
  assert.deepEqual(steps.filter(({ path }) => /^(dev|proc|sys)\//.test(path)), []);
});

test("a TMPDIR in which programs can't run is refused", async () => {
  using folder = new TemporaryFolder();
  const script = 'mount -t tmpfs -o noexec none "$0" && TMPDIR=$0 "$@"';
  const wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, `${folder}`];
  assert.match(await runWrapped(wrapper, folder, [shell("true")]), /noexec: set TMPDIR/);
});

test("the clean-up needs no PATH, and changes nothing that a program has linked to", async () => {
  using folder = new TemporaryFolder();
  using temporary = new TemporaryFolder();
  Deno.writeTextFileSync(`${folder}/kept`, "", { mode: 0o400 });
  for (const tool of ["unshare", "nsenter"]) {
    Deno.symlinkSync(await findCommand(tool), `${folder}/${tool}`);
  }
  const script = "mkdir a && ln {scenario}/kept a && ln -s {scenario} a && chmod 0 a && echo done";
  // Root could remove the folder without changing any mode.
  const asUser = ["unshare", "--map-user=1", "--map-group=1"];
  const wrapper = [...asUser, "env", `PATH=${folder}`, `TMPDIR=${temporary}`];
  const role = shell(script, { environment: { PATH: "/usr/bin:/bin" } });
  assert.equal(await runWrapped(wrapper, folder, [role]), "done\n");
  assert.deepEqual(readdirSync(`${temporary}`), []);
  assert.equal(Deno.statSync(`${folder}/kept`).mode! & 0o777, 0o400);
});

test("packets in flight at the end of a run find no closed port", async () => {
  const udp = "s = socket.socket(type=socket.SOCK_DGRAM)";
  const { network } = await run([
    python([udp, "s.bind(('', 7))", "print(s.recv(1))", "input()"], { ready: { port: 7 } }),
    python([udp, "while True: s.sendto(b'x', ('p', 7)); time.sleep(0.001)"], {
      name: "q",
      log: "none",
    }),
  ], { deliveries: 1 });
  assert.deepEqual(network.closedPorts, []);
});

test("a crash kills a program, and a pause delays one", async () => {
  const plan = {
    ...EMPTY_FAULT_PLAN,
    crashes: [{ process: 0, atMs: 0 }],
    stops: [{ process: 1, fromMs: 0, untilMs: 1500 }],
  };
  const { hosts, record } = await run([shell("sleep 1; echo a", { copies: 2 })], { plan });
  assert.deepEqual(hosts.map(({ end }) => end), ["crashed", "exited"]);
  assert.ok(hosts[1].log!.lineTimes![0] >= 1500);
  assert.deepEqual(record.plan, plan);
});

test("a program that fails or exceeds a limit ends the run", async () => {
  const file = { log: { file: "log*" } };
  const cases: [object, RegExp][] = [
    [shell("echo why >&2; exit 4"), /^p exited with code 4: why$/],
    [shell("kill -9 $$"), /killed by SIGKILL/],
    [shell("head -c 20000000 /dev/zero"), /more than 16 MiB/],
    [shell("seq 1100000 | cat"), /more than 1,000,000 lines/],
    [shell("head -c 300000000 /dev/zero >&2"), /printed more than 256 MiB/],
    [shell("truncate -s 1G log; cat", file), /more than 16 MiB/],
    [shell("mkfifo log; cat", file), /isn't a regular file/],
    [shell("ln -s /dev/zero log", file), /isn't a regular file/],
    [shell("touch log1 log2", file), /more than one log/],
    [python(["x = b'x' * 2**27", "time.sleep(999)"]), /MiB of memory/],
  ];
  for (const [role, message] of cases) {
    const { record, ending, hosts: [host] } = await run([role], { memoryBytes: 2 ** 26 });
    assert.deepEqual([ending, host.end], ["error", "failed"], message.source);
    assert.match(`${record.nodeError!.sentence}: ${host.stderrTail}`, message);
  }
});

test("a scenario's files replace or extend the copies, and never the originals", async () => {
  using folder = new TemporaryFolder();
  writeFiles(folder, { "lab/own": "a", "other": "b" });
  Deno.symlinkSync(`${folder}/other`, `${folder}/lab/link`);
  const files = { own: { append: ["{id}"] }, link: ["c"], "new/{name}": ["d", "e"] };
  const { logs } = await runRoles(`${folder}/lab`, [
    shell("cat own link new/*", { copies: 2, files, placeholders: { id: ["7", "8"] } }),
  ]);
  assert.deepEqual(logs, ["a\n7\nc\nd\ne\n", "a\n8\nc\nd\ne\n"]);
  assert.equal(Deno.readTextFileSync(`${folder}/lab/own`), "a");
  assert.equal(Deno.readTextFileSync(`${folder}/other`), "b");
});

test("programs on one host share localhost, and each must bind a port of its own", async () => {
  const udp = "s = socket.socket(type=socket.SOCK_DGRAM)";
  const ready = { port: "any" };
  const { logs, network } = await run([
    python([udp, "s.bind(('127.0.0.1', 7))", "input()"], { ready }),
    python([udp, "time.sleep(1)", "s.bind(('127.0.0.1', 8))", "print(s.recv(9))"], {
      name: "slow",
      hostsOf: "p",
      ready,
    }),
    python([udp, "s.sendto(b'x', ('localhost', 8))", "print(socket.gethostbyname('slow'))"], {
      name: "last",
      hostsOf: "p",
      endsRun: true,
    }),
  ], { deliveries: null });
  assert.deepEqual(logs, ["", "b'x'\n", "10.0.0.1\n"]);
  assert.deepEqual(network.loopbackPackets.map(Boolean), [true, false, false]);
});

test("a script sees prompts and stderr, and knows which lines were read", async () => {
  const { script } = await run({
    roles: [shell('read a; printf "got $a> "; echo oops >&2; sleep 999')],
    script: [
      { host: "p", type: "one" },
      { check: "log", host: "p", has: ["got one> "], lacks: ["oops"] },
      { check: "output", host: "p", of: "output", has: ["got one> ", "oops"] },
      { host: "p", type: "two" },
    ],
  }, { comparesLogs: false, timeoutMs: 3000 });
  assert.deepEqual(script.outcomes.map(({ mismatches }) => mismatches), [[], []]);
  assert.deepEqual(script.typed.map(({ wasRead }) => wasRead), [true, false]);
});

testWith("user namespaces and root", has("user namespaces") && has("root"))(
  "root's programs keep their access to other users' folders",
  async () => {
    using folder = new TemporaryFolder();
    writeFiles(folder, { "home/file": "secret" });
    Deno.chownSync(`${folder}/home`, 1000, 1000);
    Deno.chmodSync(`${folder}/home`, 0o700);
    const { logs } = await runRoles(`${folder}/home`, [shell("cat {scenario}/file")]);
    assert.deepEqual(logs, ["secret"]);
  },
);

test("a missing command is no verdict, and neither is a stopped run", async () => {
  await assert.rejects(run([{ name: "p", command: "./missing" }]), /Command not found/);
  const stop = new AbortController();
  await assert.rejects(
    run([shell("echo; cat")], {}, { stop: stop.signal, onStdout: () => stop.abort() }),
    /stopped/,
  );
});

test("programs get no proxy, and their folders vanish even after kill -9", async () => {
  using folder = new TemporaryFolder();
  using temporary = new TemporaryFolder();
  const roles = [shell('mkdir -p a/b; chmod 0 a; echo "[$HTTPS_PROXY] $TERM"; sleep 999')];
  await using tester = new Deno.Command(Deno.execPath(), {
    args: ["run", "-qA", `${import.meta.dirname}/run_roles.ts`, `${folder}`, JSON.stringify(roles)],
    env: { TMPDIR: `${temporary}`, HTTPS_PROXY: "http://127.0.0.1:9" },
    stdout: "piped",
  }).spawn();
  const output = tester.stdout.getReader();
  assert.equal(new TextDecoder().decode((await output.read()).value), "[] dumb\n");
  using watcher = Deno.watchFs(`${temporary}`, { recursive: false });
  tester.kill("SIGKILL");
  await output.cancel();
  const untilEmpty = async () => {
    for await (const { kind } of watcher) {
      if (kind === "remove" && readdirSync(`${temporary}`).length === 0) return;
    }
  };
  await inTime(untilEmpty(), () => "the removal of the working folders");
});
