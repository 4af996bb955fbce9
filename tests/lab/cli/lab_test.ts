import assert from "node:assert/strict";
import { lastScreen, ON_TERMINAL } from "../../cli/on_terminal.ts";
import { assertRefused, ProcessTag, RunningProcess, runToEnd } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";

ioTest(
  "a lab runs all orders by default, prints the results, and leaves no process behind",
  async () => {
    const tag = new ProcessTag();
    const { code, stdout, stderr } = await runToEnd(
      ["lab", "--peers", "3", "--messages", "20", "--loss", "10%"],
      { env: tag.env },
    );
    if (Deno.build.os === "linux") assert.deepEqual(await tag.processes(), []);
    const [first] = stdout.split("\n");
    assert.equal(
      first,
      "Starting 3 processes on this machine, with the network of aws-2020 between them: us-east-1, " +
        "us-west-2 and sa-east-1 (every link: loss=10%).",
    );
    const row = (name: string) =>
      stdout.match(new RegExp(`^${name} +(.*)$`, "m"))?.[1]?.split(/ {2,}/) ?? [];
    assert.match(stdout, /^ +none +fifo +causal +lamport +sequencer$/m);
    assert.deepEqual(row("rounds").slice(1), Array(4).fill("60"));
    const [none, ...reliable] = row("lost").map(Number);
    assert.ok(none! > 0, "a tenth of the datagrams doesn't come");
    assert.deepEqual(reliable, Array(4).fill(0));
    for (const property of ["integrity", "validity"]) {
      assert.deepEqual(row(property), Array(5).fill("* holds"));
    }
    assert.deepEqual(row("FIFO order").slice(1), Array(4).fill("* holds"));
    assert.deepEqual(row("causal order").slice(2), Array(3).fill("* holds"));
    assert.deepEqual(row("total order"), [
      ...Array(3).fill("violated"),
      ...Array(2).fill("* holds"),
    ]);
    for (const name of ["latency p50", "latency p99"]) {
      assert.equal(row(name).length, 5);
      for (const cell of row(name)) assert.match(cell, /^\d+\.\d ms$/);
    }
    for (const cell of row("datagrams per message")) assert.match(cell, /^\d+\.\d$/);
    for (const cell of row("bytes per message")) assert.match(cell, /^\d+$/);
    const [table, conclusion, witness] = [/^total order /m, / disagreed in /, / was violated /]
      .map((pattern) => stdout.search(pattern));
    assert.ok(table < conclusion && conclusion < witness, stdout);
    assert.match(stdout, /mpcomm playground\n$/);
    assert.match(
      stdout,
      /With lamport and sequencer, all 3 processes delivered the same 60 messages/,
    );
    assert.equal(stderr, "");
    assert.equal(code, 0);
  },
);

ioTest("an --out that can't be written is refused before anything runs", async () => {
  const file = await Deno.makeTempFile();
  try {
    const out = `${file}/logs`;
    assertRefused(
      await runHere(["lab", "--peers", "1", "--messages", "1", "--json", "--quiet", "--out", out]),
      2,
      new RegExp(`--out: .*${RegExp.escape(out)}`),
    );
  } finally {
    await Deno.remove(file);
  }
});

testWith("POSIX files")("a lab reads a secret from a pipe once for all its processes", async () => {
  const stdin = (await runHere(["secret"])).stdout;
  const words = ["lab", "--peers", "2", "--messages", "1", "--order", "fifo", "--quiet"];
  const { code, stderr } = await runToEnd([...words, "--secret-file", "/dev/stdin"], { stdin });
  assert.deepEqual([code, stderr], [0, ""]);
  assertRefused(await runHere([...words, "--topology", "/dev/stdin"]), 2, /save it to a file/);
});

for (
  const [options, header, verdict] of [
    [
      "--peers 3 --messages 10",
      /^ +none +fifo +causal +lamport +sequencer$/m,
      /^With none.* disagreed .*\nWith .*sequencer, all 3 processes .*\n.*order\.\n.*playground$/m,
    ],
    [
      "--peers 3 --topology lan --crash 2@500ms --restart 2@1s",
      /^ +lamport$/m,
      /process 2 crashed[^]*^With lamport, .* the same order\.$/m,
    ],
  ] as const
) {
  testWith("a pseudo-terminal")(
    `the last screen of lab ${options} has table and verdict`,
    async () => {
      await using lab = RunningProcess.start(["lab", ...options.split(" ")], ON_TERMINAL);
      const { code, stdout } = await lab.end();
      // Whether this warning appears depends on the machine's load.
      const screen = lastScreen(stdout.replace(/^.*The latencies of [^]*?network\..*\r?\n/m, ""));
      assert.match(screen, header);
      assert.match(screen, verdict);
      assert.match(stdout, /\* promised by the order/);
      assert.equal(code, 0);
    },
  );
}
