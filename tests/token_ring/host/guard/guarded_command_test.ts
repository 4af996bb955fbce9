import assert from "node:assert/strict";
import { GuardConnection } from "../../../../src/token_ring/host/guard/guard_connection.ts";
import { GuardedCommand } from "../../../../src/token_ring/host/guard/guarded_command.ts";
import { writeExecutable } from "../../../executable_file.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { GuardedProcess, GuardedScript } from "../guarded_process.ts";
import { Lateness } from "../lateness.ts";

/** Runs until it is killed, and keeps printing the system clock. Needs Linux. */
const TICKS = "while read up idle </proc/uptime; do echo $up >&9; sleep 0.02; done";

/** The minimum time between SIGTERM and SIGKILL. */
const ASKING_MS = 100;

/** For how long a script with {@linkcode TICKS} has lived, in milliseconds. */
function lifetimeMs(ticks: string): number {
  const times = ticks.split("\n").filter((line) => /^\d/.test(line)).map(Number);
  return 1000 * (times.at(-1)! - times[0]!);
}

function test(name: string, fn: () => Promise<void>, isLinux = false): void {
  testWith(isLinux ? "Linux" : "POSIX signals")(name, fn);
}

test("the command has the fencing number, stdin, and its exit code", async () => {
  await using run = await GuardedProcess.run('read word; echo "$word $MPCOMM_FENCE"; exit 42');
  await run.type("fence\n");
  const { code, stdout, ended } = await run.end();
  assert.match(stdout, /^fence 7000000042$/m);
  assert.equal(code, 42);
  assert.deepEqual(ended, { event: "ended", code: 42, signal: null, terminatedBy: null });
});

test("neither the guard's name nor its command line contains mpcomm", async () => {
  await using run = await GuardedScript.run("cat /proc/$PPID/comm /proc/$PPID/cmdline >&9");
  await run.ended;
  assert.match(await run.witness.end(), /^lock-guard ?\nlock-guard[ \0]*$/);
}, true);

test("a command that dies of a signal has 128 and its number", async () => {
  await using run = await GuardedScript.run("kill -9 $$");
  assert.deepEqual(await run.ended, { code: 137, signal: "SIGKILL", terminatedBy: null });
});

test("each signal is forwarded to the whole group, once", async () => {
  const signals = ["TERM", "INT", "HUP"] as const;
  const trapScript = (label: string) =>
    signals.map((name) => `trap "echo ${label} ${name} >&9" ${name}; `).join("");
  // The child runs in the foreground, because a shell shields background jobs from Ctrl-C.
  const below = `${
    trapScript("below")
  }trap "exit" USR1; echo ready >&9; while :; do sleep 0.05; done`;
  await using run = await GuardedScript.run(
    `${trapScript("above")}trap : USR1; sh -c '${below}'; exit 3`,
  );
  await run.witness.matches(/ready/);
  for (const name of signals) {
    run.command.signal(`SIG${name}`);
    await run.witness.matches(new RegExp(`below ${name}`));
  }
  run.command.signal("SIGUSR1");
  assert.deepEqual(await run.ended, { code: 3, signal: null, terminatedBy: null });
  const expectedLines = ["above", "below"].flatMap((label) =>
    signals.map((name) => `${label} ${name}`)
  );
  assert.deepEqual(
    (await run.witness.end()).trimEnd().split("\n").toSorted(),
    [...expectedLines, "ready"].toSorted(),
  );
});

test("kill -9 of the parent terminates the command and its descendants, even if they ignore SIGTERM", async () => {
  const leaseMs = 120_000;
  await using run = await GuardedProcess.run(
    '(trap "" TERM; while :; do sleep 0.05; done) & ' +
      'trap "echo asked >&9; exit" TERM; echo ready >&9; while :; do sleep 0.05; done',
    { leaseMs },
  );
  await run.witness.matches(/ready/);
  await run.kill("SIGKILL");
  const killedAt = performance.now();
  assert.equal(await run.witness.end(), "ready\nasked\n");
  // They get half a second of grace. The bound is wide since this machine may be busy.
  assert.ok(performance.now() - killedAt < leaseMs / 2);
});

test("a parent that is stopped can't keep the command beyond its lease", async () => {
  const leaseMs = 2000;
  using lateness = new Lateness();
  await using run = await GuardedProcess.run(`trap "echo asked >&9" TERM; ${TICKS}`, {
    leaseMs,
    everyMs: 0,
  });
  await run.witness.matches(/^\d/);
  await run.kill("SIGSTOP");
  const witness = await run.witness.end();
  const { toleratedMs } = lateness;
  // A guard that wakes too late has no time left for SIGTERM.
  if (toleratedMs < ASKING_MS) assert.match(witness, /asked/);
  const latestMs = leaseMs - 50 + toleratedMs;
  assert.ok(lifetimeMs(witness) < latestMs, `${lifetimeMs(witness)} ms, of ${latestMs} ms`);
  await run.kill("SIGCONT");
  const { code, ended } = await run.end();
  assert.equal(code, 137);
  assert.deepEqual(ended, { event: "ended", code: 137, signal: "SIGKILL", terminatedBy: "lease" });
}, true);

test("a command whose lease isn't extended may exit by itself on SIGTERM", async () => {
  using lateness = new Lateness();
  await using run = await GuardedScript.run(
    'trap "echo asked >&9; exit 5" TERM; while :; do sleep 0.02; done',
    1500,
  );
  const ended = await run.ended;
  const asked = { code: 5, signal: null, terminatedBy: "lease" };
  const killed = { ...asked, code: 137, signal: "SIGKILL" };
  // If the guard or the command wakes too late, there is no time left for output.
  const isTooLate = ended.code !== 5 && lateness.toleratedMs >= ASKING_MS;
  assert.deepEqual(ended, isTooLate ? killed : asked);
  if (!isTooLate) assert.equal(await run.witness.end(), "asked\n");
});

test("a longer lease leaves the command more time after SIGTERM", async () => {
  using lateness = new Lateness();
  await using run = await GuardedScript.run(
    'trap "sleep 0.7; exit 5" TERM; sleep 60 & wait',
    20_000,
  );
  const { code, terminatedBy } = await run.ended;
  assert.equal(terminatedBy, "lease");
  // Of the 3.9 s until SIGKILL, a busy machine may spend half on listing the processes.
  if (lateness.toleratedMs < 1000) assert.equal(code, 5);
});

test("extensions keep the command alive", async () => {
  const leaseMs = 4500;
  await using run = await GuardedScript.run("sleep 5; echo done >&9", leaseMs);
  const extending = setInterval(() => run.command.extend(leaseMs), 500);
  try {
    assert.equal((await run.ended).code, 0);
  } finally {
    clearInterval(extending);
  }
  assert.equal(await run.witness.end(), "done\n");
});

test("kill -9 of the guard ends the command", async () => {
  await using run = await GuardedScript.run(
    'trap "" TERM; echo guard $PPID >&9; while :; do sleep 0.05; done',
  );
  const [, guard] = await run.witness.matches(/guard (\d+)\n/);
  Deno.kill(Number(guard), "SIGKILL");
  assert.deepEqual(await run.ended, { code: 137, signal: "SIGKILL", terminatedBy: "guard" });
  await run.witness.end();
});

async function stopGuard(): Promise<void> {
  const leaseMs = 2000;
  using lateness = new Lateness();
  await using run = await GuardedScript.run(`echo guard $PPID >&9; ${TICKS}`, leaseMs);
  const [, guard] = await run.witness.matches(/guard (\d+)\n/);
  Deno.kill(Number(guard), "SIGSTOP");
  assert.deepEqual(await run.ended, { code: 137, signal: "SIGKILL", terminatedBy: "lease" });
  const livedMs = lifetimeMs(await run.witness.end());
  const { toleratedMs } = lateness;
  assert.ok(livedMs < leaseMs + toleratedMs, `${livedMs} ms, with ${toleratedMs} ms tolerated`);
}

test("a guard that is stopped can't keep the command beyond its lease", stopGuard, true);

test("nor can one that is stopped before it says that the command has started", async () => {
  // That window is too short to hit, so the report is dropped instead.
  const { open } = GuardConnection;
  GuardConnection.open = async (place) =>
    Object.defineProperty(await open(place), "pid", { get: () => null, set() {} });
  try {
    await stopGuard();
  } finally {
    GuardConnection.open = open;
  }
}, true);

test("a command that kills its whole group also kills the guard, and is reported as ended", async () => {
  await using run = await GuardedScript.run("kill -9 0");
  assert.equal((await run.ended).code, 137);
  await run.witness.end();
});

test("the guard outlives what a command sends to its group", async () => {
  await using run = await GuardedScript.run(
    'trap "" HUP INT QUIT TERM USR1; for each in HUP INT QUIT TERM USR1; do kill -$each 0; done; exit 6',
  );
  assert.deepEqual(await run.ended, { code: 6, signal: null, terminatedBy: null });
});

/** Background work that ignores signals. It says when the command has exited, and never ends. */
const STUBBORN = '(trap "" INT TERM; while kill -0 $$ 2>/dev/null; do sleep 0.02; done; ' +
  "echo alone >&9; exec sleep 1000) &";

const LONG_WAIT = { backgroundWaitMs: 1_000_000 };

test("a command's background work finishes under the lock, without a warning", async () => {
  await using run = await GuardedScript.run(
    "(while kill -0 $$ 2>/dev/null; do sleep 0.02; done; sleep 0.6; echo done >&9) & exit 7",
    undefined,
    { ...LONG_WAIT, warn: assert.fail },
  );
  assert.deepEqual(await run.ended, { code: 7, signal: null, terminatedBy: null });
  assert.equal(await run.witness.end(), "done\n");
});

test("background work that takes too long is killed and named, and the job fails", async () => {
  const warnings: string[] = [];
  await using run = await GuardedScript.run(
    'trap "" TERM; sleep 1000 & until [ $(cat /proc/$!/comm) = sleep ]; do :; done; echo $! >&9',
    undefined,
    { backgroundWaitMs: 100, warn: (reason) => warnings.push(reason) },
  );
  assert.equal((await run.ended).code, 1);
  const pid = parseInt(await run.witness.end());
  assert.match(warnings.join("\n"), new RegExp(`^killed the .*: sleep \\(PID ${pid}\\)\\. .*$`));
}, true);

test("a zombie in the command's group isn't background work", async () => {
  // Its parent leaves the group, and never reaps it.
  await using run = await GuardedScript.run(
    "(true & exec setsid sleep 1000 9>&-) & echo $! >&9",
    undefined,
    LONG_WAIT,
  );
  const [parent] = await run.witness.matches(/\d+(?=\n)/);
  try {
    assert.equal((await run.ended).code, 0);
  } finally {
    Deno.kill(Number(parent), "SIGKILL");
  }
}, true);

test("a signal, a lost lock or the guard's death ends background work at once", async () => {
  const ends = [
    (run) => run.command.signal("SIGINT"),
    (run) => run.command.handleLockLost(),
    (run) => run.command.extend(0),
    (_run, guard) => Deno.kill(guard, "SIGKILL"),
  ];
  for (const end of ends) {
    await using run = await GuardedScript.run(`echo $PPID >&9; ${STUBBORN}`, undefined, LONG_WAIT);
    const [, guard] = await run.witness.matches(/(\d+)\nalone/);
    end(run, Number(guard));
    const { code, terminatedBy } = await run.ended;
    assert.ok(code > 128 || terminatedBy === "lease", `${end} gave ${code}`);
    await run.witness.end();
  }
});

test("a signal just after the command's exit fails the job", async () => {
  // The guard takes a while to list so many processes, and the signal arrives meanwhile.
  await using run = await GuardedScript.run(
    `for i in $(seq 200); do sleep 1000 & done; ${STUBBORN.replace("sleep 0.02", ":")}`,
    undefined,
    LONG_WAIT,
  );
  await run.witness.matches(/alone/);
  run.command.signal("SIGINT");
  assert.deepEqual(await run.ended, { code: 130, signal: "SIGINT", terminatedBy: null });
});

test("a command that a signal has ended gets no time for background work", async () => {
  await using run = await GuardedScript.run(
    '(trap "" TERM; echo ready >&9; exec sleep 1000) & wait',
    undefined,
    LONG_WAIT,
  );
  await run.witness.matches(/ready/);
  run.command.signal("SIGTERM");
  assert.equal((await run.ended).code, 143);
  await run.witness.end();
});

test("a child in its own session is terminated with the command that waits for it", async () => {
  await using run = await GuardedProcess.run(
    "setsid sh -c 'echo ready >&9; while :; do sleep 0.05; done'; echo survived >&9",
  );
  await run.witness.matches(/ready/);
  await run.kill("SIGKILL");
  assert.equal(await run.witness.end(), "ready\n");
}, true);

test("that child is also terminated when listing the processes is slow", async () => {
  await using run = await GuardedProcess.run(
    "setsid sh -c 'echo ready >&9; while :; do sleep 0.05; done'; echo survived >&9",
    { tools: { cat: 'sleep 0.4; exec /bin/cat "$@"' } },
  );
  await run.witness.matches(/ready/);
  await run.kill("SIGKILL");
  assert.equal(await run.witness.end(), "ready\n");
}, true);

test("a missing or non-executable command is reported before the lock is requested", async () => {
  using folder = new TemporaryFolder();
  const missing = `${folder}/missing`;
  const cases = [
    ["no-such-command-anywhere", 127, /^Command not found: no-such-command-anywhere$/],
    [missing, 127, /^Command not found: /],
    [`${folder}`, 126, /it is a folder$/],
  ] as const;
  for (const [command, exitCode, message] of cases) {
    const expected = { name: "CommandError", exitCode, message };
    await assert.rejects(GuardedCommand.prepare({ command, args: [] }), expected);
  }
});

test("a command whose interpreter is missing could not be started", async () => {
  using folder = new TemporaryFolder();
  const command = `${folder}/script`;
  writeExecutable(command, "#!/no/such/interpreter\n");
  const guarded = await GuardedCommand.prepare({ command, args: [] });
  guarded.start({ fence: 1, leaseMs: 10_000, remainingMs: 10_000 });
  await assert.rejects(guarded.exited, { name: "CommandError", exitCode: 127 });
});

test("a command that is not needed any more leaves no guard behind", async () => {
  const guarded = await GuardedCommand.prepare({ command: "sh", args: ["-c", "exit 1"] });
  guarded.signal("SIGTERM"); // There is no process yet that it could reach.
  await guarded.close();
});

test("a command that is abandoned while it runs is ended", async () => {
  const guarded = await GuardedCommand.prepare({ command: "sleep", args: ["1000"] });
  guarded.start({ fence: 1, leaseMs: 60_000, remainingMs: 60_000 });
  await guarded.close();
  assert.notEqual((await guarded.exited).code, 0);
});

test("a lease that has expired when the grant arrives runs nothing", async () => {
  using folder = new TemporaryFolder();
  const args = ["-c", `touch ${folder}/ran`];
  const guarded = await GuardedCommand.prepare({ command: "sh", args });
  const countedFrom = performance.now() - 1500;
  guarded.start({ fence: 1, leaseMs: 1400, remainingMs: 1400, countedFrom });
  assert.equal((await guarded.exited).terminatedBy, "lease");
  await assert.rejects(Deno.stat(`${folder}/ran`), Deno.errors.NotFound);
});

test("a lock that is lost as soon as it is granted runs nothing, until it is granted again", async () => {
  using folder = new TemporaryFolder();
  const args = ["-c", `echo $MPCOMM_FENCE >>${folder}/ran`];
  const guarded = await GuardedCommand.prepare({ command: "sh", args });
  guarded.start({ fence: 1, leaseMs: 60_000, remainingMs: 60_000 });
  guarded.handleLockLost();
  const { launched } = guarded;
  await guarded.exited;
  assert.equal(await launched, false);
  guarded.start({ fence: 2, leaseMs: 60_000, remainingMs: 60_000 });
  assert.equal((await guarded.exited).code, 0);
  assert.equal(await Deno.readTextFile(`${folder}/ran`), "2\n");
});

test("a signal that comes with the grant reaches the command", async () => {
  const guarded = await GuardedCommand.prepare({ command: "sleep", args: ["1000"] });
  guarded.start({ fence: 1, leaseMs: 60_000, remainingMs: 60_000 });
  guarded.signal("SIGTERM");
  assert.deepEqual(await guarded.exited, { code: 143, signal: "SIGTERM", terminatedBy: null });
});

const onTerminal = { onTerminal: true, leaseMs: 10_000, everyMs: 1000 };

test(
  "on a terminal the command is in the foreground, reads, and gets Ctrl-C once; Ctrl-Z doesn't stop it",
  async () => {
    await using run = await GuardedProcess.run(
      'read stat </proc/$$/stat; set -- $stat; echo "$5 $8" >&9; ' +
        "trap 'echo interrupted >&9' INT; trap 'echo continued >&9' CONT; echo ready >&9; " +
        'until read word; do :; done; echo "got $word"; exit 8',
      onTerminal,
    );
    const [, group, foreground] = await run.witness.matches(/(\d+) (\d+)\nready\n/);
    assert.equal(group, foreground);
    await run.type("\x03");
    await run.witness.matches(/interrupted/);
    await run.type("\x1a");
    await run.witness.matches(/continued/);
    await run.type("something\n");
    const { code, stdout } = await run.end();
    assert.equal(code, 8);
    assert.match(stdout, /got something/);
    assert.match(await run.witness.end(), /\nready\ninterrupted\n(?:continued\n)+$/);
  },
  true,
);

test("in a pipeline, the command and then a pager can read the terminal", async () => {
  const pager = 'while read line; do case $line in first*) break;; esac; done; echo "$line"; ' +
    'read word </dev/tty; echo "second $word"; cat';
  await using run = await GuardedProcess.run(
    'read word </dev/tty; echo "first $word"; echo $$ >&9; sleep 1000 & ' +
      'trap "kill $!; exit 0" USR2; echo ready >&9; wait',
    { shellLine: `"$@" | { ${pager}; }; echo "status \${PIPESTATUS[*]}"` },
  );
  await run.type("one\n");
  await run.stdout.matches(/first one/);
  await run.type("two\n");
  await run.stdout.matches(/second two/);
  const [, pid] = await run.witness.matches(/(\d+)\nready/);
  Deno.kill(Number(pid), "SIGUSR2");
  assert.match((await run.end()).stdout, /status 0 0/);
}, true);

test("Ctrl-Z doesn't stop a pipeline, and a command that stops its own group goes on", async () => {
  await using run = await GuardedProcess.run(
    'echo ready >&9; read word; kill -STOP 0; echo "got $word"',
    { shellLine: '"$@" | cat; echo "status ${PIPESTATUS[*]}"' },
  );
  await run.witness.matches(/ready/);
  await run.type("\x1a");
  await run.stdout.matches(/\^Z/);
  await run.type("something\n");
  assert.match((await run.end()).stdout, /got something.*status 0 0/s);
}, true);

test(
  "a background job reads nothing from the terminal, rather than stop with the lock",
  async () => {
    await using run = await GuardedProcess.run("read word; echo read $?", {
      shellLine: '"$@" & wait',
    });
    assert.match((await run.end()).stdout, /read 1/);
  },
  true,
);

test("an exit code of 130 without Ctrl-C doesn't interrupt the calling script", async () => {
  await using run = await GuardedProcess.run("exit 130", {
    shellLine: `sh -c '"$@"; echo "after $?"' sh "$@"`,
  });
  assert.match((await run.end()).stdout, /after 130/);
}, true);

test("kill -9 of the parent ends an interactive shell and what runs in it", async () => {
  await using run = await GuardedProcess.run("exec bash --norc --noprofile -i", onTerminal);
  await run.type("(trap '' TERM; echo ready >&9; while :; do sleep 0.05; done)\n");
  await run.witness.matches(/ready/);
  await run.kill("SIGKILL");
  assert.equal(await run.witness.end(), "ready\n");
}, true);
