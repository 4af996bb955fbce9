/**
 * Deno's defaults don't leak into mpcomm, and mpcomm's don't leak into the programs that it runs.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { pause } from "../../../src/os/pause.ts";
import { IS_FROM_SOURCE, mpcommWords } from "../../cli/mpcomm.ts";
import { assertRefused, Program, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { refuses } from "../../cli/run_here.ts";
import { withFileSizeLimit } from "../../cli/small_disk.ts";
import { writeExecutable } from "../../executable_file.ts";
import { HAS_PERMISSIONS, ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { Ring } from "../../token_ring/cli/rings.ts";
import { poll } from "../../waiter.ts";

const MAIN = fileURLToPath(new URL("../../../main.ts", import.meta.url));
const IS_LINUX = Deno.build.os === "linux";

/** Deno listens for SIGUSR1 after 500 ms, and nothing shows when. */
const DENO_LISTENS_MS = 700;

async function run([command, ...args]: readonly string[], options: Deno.CommandOptions = {}) {
  const pipes = { stdin: "piped", stdout: "piped", stderr: "piped" } as const;
  const child = new Deno.Command(command, { args, ...options, ...pipes }).spawn();
  await using program = new Program(command, child);
  await program.closeInput();
  return await program.end();
}

/** Runs a shell script in which "$@" is `mpcomm tokenring ... lock`. */
function withLock(ring: Ring, script: string) {
  return run(["sh", "-c", script, "sh", ...mpcommWords(), ...ring.words("a", "lock")]);
}

ioTest("without all permissions or the configuration, one line names the flag", async () => {
  const cases: [string[], RegExp][] = [
    [[], /-A/],
    [["-RWNES", "--allow-run"], /-A/],
    [["-A", "--deny-read=/nowhere"], /--deny/],
    [["-A", "--no-config"], /--config/],
    [["-A", "--no-config", "--unstable-net"], /--config/],
  ];
  for (const [flags, line] of cases) {
    assertRefused(await run([Deno.execPath(), "run", "-q", ...flags, MAIN, "--help"]), 2, line);
  }
});

ioTest("an error that can't be reported normally still fails the program", async () => {
  const fixture = fileURLToPath(new URL("program_fixture.ts", import.meta.url));
  assertRefused(await run([Deno.execPath(), "run", "-q", fixture, "--help"]), 1, /env access/);
});

/** The TCP ports at which a process listens, in hexadecimal. */
function listeningPorts(pid: number): string[] {
  const links = Array.from(Deno.readDirSync(`/proc/${pid}/fd`), ({ name }) => {
    try {
      return Deno.readLinkSync(`/proc/${pid}/fd/${name}`);
    } catch {
      return ""; // It was closed meanwhile.
    }
  });
  return Deno.readTextFileSync(`/proc/${pid}/net/tcp`).split("\n")
    .map((line) => line.trim().split(/\s+/))
    .filter((cells) => cells[3] === "0A" && links.includes(`socket:[${cells[9]}]`))
    .map((cells) => cells[1].split(":")[1]);
}

testWith("Linux")(
  "SIGUSR1 reaches the command under a lock, and opens no port in mpcomm or its guard",
  async () => {
    await using ring = Ring.of("a");
    const script = `trap 'n=$((n + 1)); echo "got $n"' USR1; echo "guard $PPID."
    while :; do sleep 0.05; done 2>/dev/null`;
    await using lock = ring.lock("a", [], ["sh", "-c", script]);
    const guard = Number((await lock.output(/guard \d+\./)).slice(6, -1));
    await pause(DENO_LISTENS_MS);
    const before = listeningPorts(lock.pid);
    for (const count of [1, 2]) {
      lock.kill("SIGUSR1");
      await lock.output(new RegExp(`got ${count}`));
    }
    assert.deepEqual(listeningPorts(lock.pid), before);
    assert.deepEqual(listeningPorts(guard), []);
    assert.doesNotMatch((await lock.stop()).stderr, /inspector|debugger/i);
  },
);

testWith("the Linux executable", IS_LINUX && !IS_FROM_SOURCE)(
  "a daemon survives SIGUSR1 at any moment of its start",
  async () => {
    await using manager = RunningProcess.start(["manager", "--listen", "127.0.0.1:0", "--json"]);
    const isIgnoring = () => {
      const [, mask] = /^SigIgn:\s*(\w+)/m.exec(
        Deno.readTextFileSync(`/proc/${manager.pid}/status`),
      )!;
      return (BigInt(`0x${mask}`) & 1n << 9n) !== 0n;
    };
    // Nothing can protect the shell before its first command.
    await poll("ignored SIGUSR1", isIgnoring, 1);
    const signals = setInterval(() => manager.kill("SIGUSR1"), 2);
    try {
      await manager.event("listening");
      await pause(DENO_LISTENS_MS);
      assert.equal(listeningPorts(manager.pid).length, 1);
    } finally {
      clearInterval(signals);
    }
    assert.equal((await manager.stop()).code, 143);
  },
);

testWith("the Linux executable", IS_LINUX && !IS_FROM_SOURCE)(
  "a write beyond the file size limit is an error, not a fatal signal",
  async () => {
    using folder = new TemporaryFolder();
    const words = ["playground", "--out", `${folder}/page.html`];
    // Deno fills its caches without the limit.
    assert.equal((await runToEnd(words)).code, 0);
    const ending = await runToEnd(words, { prefix: withFileSizeLimit(256) });
    assertRefused(ending, 1, /page\.html: file too large/);
  },
);

/** An environment with what Deno obeys, what mpcomm sets, and what a shell drops or changes. */
function hardEnvironment(folder: string): Record<string, string> {
  return {
    PATH: "/usr/bin:/bin",
    HOME: Deno.env.get("HOME") ?? folder,
    XDG_CONFIG_HOME: Deno.env.get("XDG_CONFIG_HOME")!,
    NODE_OPTIONS: "--require dotenv/config --inspect-brk=127.0.0.1:0",
    NODE_CHANNEL_FD: "7",
    DENO_V8_FLAGS: "--no-such-flag",
    DENO_DIR: `${folder}/deno`,
    DENO_COVERAGE_DIR: `${folder}/coverage`,
    DENO_AUDIT_PERMISSIONS: `${folder}/audit`,
    DENO_PERMISSION_BROKER_PATH: `${folder}/broker`,
    DENO_NO_UPDATE_CHECK: "",
    DENO_CERT: "",
    COMPLETE: "bash",
    "a.b-c": "\uFEFF\uFFFD\n",
    IFS: "x",
    PWD: "/not/here",
    mpcomm_cache: "mine",
    LARGE: "x".repeat(100_000),
  };
}

function parseEnvironment(text: string): Record<string, string> {
  return Object.fromEntries(text.split("\0").slice(0, -1).map((it) => it.split(/=(.*)/s, 2)));
}

testWith("the Linux executable", IS_LINUX && !IS_FROM_SOURCE)(
  "a command under a lock gets exactly the user's environment, and Deno none of it",
  async () => {
    await using ring = Ring.of("a");
    using folder = new TemporaryFolder();
    const env = hardEnvironment(`${folder}`);
    const words = [...mpcommWords(), ...ring.words("a", "lock"), "--", "cat", "/proc/self/environ"];
    const { stdout, stderr } = await run(words, { env, clearEnv: true });
    assert.equal(stderr, "");
    const { MPCOMM_FENCE, ...got } = parseEnvironment(stdout);
    assert.match(MPCOMM_FENCE, /^\d+$/);
    assert.deepEqual(got, env);
    assert.deepEqual([...Deno.readDirSync(`${folder}`)], []);
  },
);

testWith("the Linux executable", IS_LINUX && !IS_FROM_SOURCE)(
  "so does a program that is graded with --no-sandbox, through a copy of mpcomm",
  async () => {
    using folder = new TemporaryFolder();
    const env = hardEnvironment(`${folder}`);
    Deno.writeTextFileSync(`${folder}/got`, "");
    Deno.writeTextFileSync(`${folder}/class`, `ada cp /proc/self/environ ${folder}/got\n`);
    const words = [...mpcommWords(), "test", "echo", "--no-sandbox", "--grade", "class"];
    const { stderr } = await run(words, { env, clearEnv: true, cwd: `${folder}` });
    const text = Deno.readTextFileSync(`${folder}/got`);
    assert.notEqual(text, "", stderr);
    const { MPCOMM_DATA, MPCOMM_NODE, ...got } = parseEnvironment(text);
    assert.ok(MPCOMM_DATA && MPCOMM_NODE);
    assert.deepEqual(got, env);
  },
);

testWith("Linux")("bytes that aren't UTF-8 are passed on or refused, never changed", async () => {
  await using ring = Ring.of("a");
  const bad = `"$(printf 'caf\\351')"`;
  const dump = `sh -c 'printf %s "$0$X" | od -An -tx1'`;
  const passed = await withLock(ring, `X=${bad} "$@" -- ${dump} \uFFFD`);
  assert.equal(passed.stdout.trim(), "ef bf bd 63 61 66 e9");
  assertRefused(
    await withLock(ring, `"$@" -- echo \uFFFD ${bad}`),
    2,
    /"caf\uFFFD" isn't valid UTF-8/,
  );
  assertRefused(await withLock(ring, `env a.b=${bad} "$@" -- true`), 2, /"a\.b" isn't valid UTF-8/);
  const test = ["sh", "-c", `env a.b=${bad} "$@" test echo -- cat`, "sh", ...mpcommWords()];
  assertRefused(await run(test), 2, /"a\.b" isn't valid UTF-8/);
});

/** A node of the workload echo, which first saves its variable X in the file `got`. */
const ECHO_NODE = `printf %s "$X" >got
exec sed -uE 's/"src"/"SRC"/; s/"dest"/"src"/; s/"SRC"/"dest"/
  s/"type": ?"([a-z]+)"/"type":"\\1_ok"/; s/"msg_id"/"in_reply_to"/'`;

testWith("Linux")("a program under test gets a variable that isn't UTF-8", async () => {
  using folder = new TemporaryFolder();
  const script = `X="$(printf 'caf\\351')" exec "$@"`;
  const words = ["sh", "-c", script, "sh", ...mpcommWords(), "test", "echo", "--nodes", "1"];
  const test = (...command: string[]) =>
    run([...words, "--time", "1s", "--", ...command], { cwd: `${folder}` });
  const passed = await test("sh", "-c", ECHO_NODE);
  assert.equal(passed.code, 0, passed.stdout + passed.stderr);
  assert.equal(Deno.readFileSync(`${folder}/got`).toHex(), "636166e9");
  const ended = await test("sh", "-c", "echo last words >&2; exit 7");
  assert.equal(ended.code, 3);
  assert.match(ended.stdout + ended.stderr, /exited with code 7.*last words/s);
  writeExecutable(`${folder}/broken`, "#!/no/such/interpreter\n");
  const broken = await test("./broken");
  assert.match(broken.stdout + broken.stderr, /interpreter/);
});

testWith("the Linux executable", IS_LINUX && !IS_FROM_SOURCE)(
  "a lock passes on an environment of 1 MB",
  async () => {
    await using ring = Ring.of("a");
    using folder = new TemporaryFolder();
    const env: Record<string, string> = hardEnvironment(`${folder}`);
    for (let i = 0; i < 9; i++) env[`LARGE_${i}`] = `${i}\né`.repeat(25_000);
    env.NODE_LARGE = env["a.large"] = env.PS1 = "y".repeat(1000);
    const words = [...mpcommWords(), ...ring.words("a", "lock"), "--", "cat", "/proc/self/environ"];
    const { stdout, stderr } = await run(words, { env, clearEnv: true });
    assert.equal(stderr, "");
    const { MPCOMM_FENCE: _, ...got } = parseEnvironment(stdout);
    assert.deepEqual(got, env);
  },
);

const HAS_MOUNT_NAMESPACE = HAS_PERMISSIONS &&
  await run(["unshare", "-rm", "true"]).then(({ code }) => code === 0, () => false);

testWith("mount namespaces", HAS_MOUNT_NAMESPACE)(
  "a lock uses a TMPDIR with unusual characters, so /tmp may be read-only",
  async () => {
    await using ring = Ring.of("a");
    const script = `mount -t tmpfs none /mnt && mkdir "/mnt/t@1 %é" &&
    mount --bind "${ring.folder}" "${ring.folder}" &&
    mount --rbind /tmp /tmp && mount -o remount,bind,ro /tmp &&
    TMPDIR="/mnt/t@1 %é" exec "$@" -- echo ran`;
    const lock = [...mpcommWords(), ...ring.words("a", "lock")];
    const { code, stdout, stderr } = await run([
      "unshare",
      "-rm",
      "sh",
      "-c",
      script,
      "sh",
      ...lock,
    ]);
    assert.deepEqual([code, stdout, stderr], [0, "ran\n", ""]);
  },
);

testWith("a Unix-only command")(
  "a lock works with a long TMPDIR, and a secret on a pipe",
  async () => {
    await using ring = Ring.of("a");
    const long = `${ring.folder}/${"x".repeat(120)}`;
    Deno.mkdirSync(long);
    const { stdout: secret } = await runToEnd(["secret"]);
    const script =
      `echo ${secret.trim()} | TMPDIR=${long} "$@" --secret-file /dev/fd/3 -- echo ran 3<&0`;
    const { code, stdout, stderr } = await withLock(ring, script);
    assert.deepEqual([code, stdout, stderr], [0, "ran\n", ""]);
  },
);

const PID_NAMESPACE = ["unshare", "-rpf", "--mount-proc", "--kill-child"];
const HAS_PID_NAMESPACE = HAS_PERMISSIONS &&
  await run([...PID_NAMESPACE, "true"]).then(({ code }) => code === 0, () => false);

testWith("PID namespaces", HAS_PID_NAMESPACE)(
  "as process 1, mpcomm reaps orphans and keeps the command's exit code",
  async () => {
    await using ring = Ring.of("a");
    const script = `for pid in $(for i in 1 2 3 4 5; do sleep 0.05 & echo $!; done); do
    while [ -e /proc/$pid ]; do sleep 0.02; done
  done; exit 7`;
    const words = [...ring.words("a", "lock"), "--", "sh", "-c", script];
    assert.equal((await runToEnd(words, { prefix: PID_NAMESPACE })).code, 7);
  },
);

testWith("a Unix-only command")("a word before -- is refused, not run as the command", async () => {
  await using ring = Ring.of("a");
  await refuses(
    ring.words("a", "lock", "backup", "--", "true"),
    /"backup" before --.*machines file/,
  );
  await refuses(ring.words("a", "lock", "backup", "--"), /"backup" before --/);
  await refuses(["test", "echo", "mine", "--", "cat"], /"mine" before --/);
  assert.equal((await runToEnd(ring.words("a", "lock", "echo", "ran"))).stdout, "ran\n");
});
