/** The one who reads the pages notices what isn't as a page says. */

import assert from "node:assert/strict";
import { MEASURED, SPEED } from "../cli/masked_output.ts";
import { writeExecutable } from "../executable_file.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { makeFolder } from "./desk.ts";
import { readPage } from "./page.ts";
import { assertShape, isSeeded, Reader } from "./reader.ts";
import { countLines } from "./transcript.ts";

const ignore = Deno.build.os === "windows";

/**
 * As much of a program as the reader has to do with: one that serves, one that can't, and one that
 * comes to its end.
 */
const PROGRAM = `#!/bin/sh
case $* in
  manager) echo "Group manager at 0.0.0.0:5678" && exec sleep 600 ;;
  tokenring*) printf 'Using machines.txt\\nMetrics at http://127.0.0.1:9464/metrics\\n'
    sleep 0.5 && echo bound > state && echo "$2 at 127.0.0.1:7001" && exec sleep 600 ;;
  "manager list") echo "No process is registered" ;;
  chat*) echo "$2 at 127.0.0.1:7001" && echo "$2 joined at 12:00:00" && while read -r line; do
    [ "$line" != /quit ] && echo "$2: $line" || exit 0; done ;;
  gossip*) [ -t 0 ] && echo "How many nodes to add?" || echo "No question"
    echo "$2 at 127.0.0.1:7001" && exec sleep 600 ;;
  participant*) echo registered && sleep 0.5 && echo gone > state ;;
  *) echo "mpcomm: $* is not an address" >&2 && exit 1 ;;
esac
`;

/** Reads a page of these commands, and of what they print. */
async function read(commands: string, output?: string): Promise<void> {
  const shown = output === undefined ? "" : `\nIt prints\n\n\`\`\`text\n${output}\n\`\`\`\n`;
  await follow(`\`\`\`sh\n${commands}\n\`\`\`\n${shown}`);
}

async function follow(page: string): Promise<void> {
  await using owned = new AsyncDisposableStack();
  const [folder, programs] = [await makeFolder(owned), await makeFolder(owned)];
  writeExecutable(`${programs}/mpcomm`, PROGRAM);
  const place = { folder, prefix: [], env: { PATH: `${programs}:/usr/bin:/bin` } };
  const exceptions = [{ start: "never", reason: "there is no such command" }];
  const reader = owned.use(new Reader(place, exceptions));
  for (const section of readPage(page)) await reader.read(section);
}

testWith("a POSIX shell")("what a page says is done line by line, in one folder", async () => {
  await read(
    [
      "never run",
      "mkdir sub    # as a remark says",
      "cd sub",
      "export GREETING=hello",
      'echo "$GREETING" | cat > file',
      "mpcomm manager",
      "mpcomm manager list",
      "cat file",
      'sh -c "exit 3"    # exit code 3',
    ].join("\n"),
    "No process is registered\nhello",
  );
});

testWith("a POSIX shell")(
  "who quits by itself has ended before the next line is typed",
  async () => {
    await read("mpcomm participant --exec 'register; quit'\ncat state", "registered\ngone");
  },
);

testWith("a POSIX shell")("a server listens before the next line is typed", async () => {
  await read("mpcomm tokenring ada\ncat state", "bound");
});

for (
  const [what, commands, output, complaint] of [
    ["a command that fails", "false", undefined, /exit code 1, line 2: false/],
    ["one that doesn't fail where it should", "true    # exit code 3", undefined, /exit code 0/],
    ["a complaint", "echo 'mpcomm lab: no' >&2", undefined, /mpcomm lab: no/],
    ["another output", "echo hello", "bye", /hello/],
    ["a server that can't serve", "mpcomm manager --listen 1", undefined, /not an address/],
  ] as const
) {
  ioTest({
    name: `${what} is noticed`,
    ignore,
    fn: async () => await assert.rejects(() => read(commands, output), complaint),
  });
}

testWith("a pseudo-terminal")("a gossip node without --add runs on a terminal", async () => {
  await follow("```console\n$ mpcomm gossip ada\nHow many nodes to add?\n```\n");
});

const TRANSCRIPTS = [
  "```console",
  "$ mpcomm chat ada",
  "ada joined at 09:41:07",
  "$ mpcomm chat ben \\",
  "    --with ada",
  "...",
  "ben> hi",
  "ben: hi",
  "```",
  "```console ada",
  "ada> hello",
  "ada: hello",
  "ada> /quit",
  "```",
  "```console",
  "$ printf '2 seen 12 ms ago\\n\\ndone\\n'",
  "2 seen 1.5 s ago",
  "",
  "done",
  "```",
].join("\n");

testWith("a POSIX shell")("transcripts are typed into their terminals, and compared", async () => {
  await follow(TRANSCRIPTS);
  for (
    const [from, to, complaint] of [
      ["ada> /quit", "ada> /quit\nada: bye", /not printed: ada: bye/],
      ["ada> /quit", "ada> /quit\nada: hello", /not printed: ada: hello/],
      ["console ada", "console cem", /no running command names cem/],
      ["console ada", "console", /whose terminal/],
      ["\n\ndone", "", /done/],
      ["seen 1.5 s", "heard 1.5 s", /heard/],
      ["2 seen 1.5 s", "3 seen 1.5 s", /3 seen/],
    ] as const
  ) {
    await assert.rejects(() => follow(TRANSCRIPTS.replace(from, to)), complaint);
  }
});

Deno.test("outputs are the same but for what was left out", () => {
  assertShape("a 1\nb  2\n", "a  1\nb 2\n", "");
  for (const shape of ["...\nb 2\n", "a 1\n...\n", "...\nb 2\n...\n", "a 1\n...\nb 2\n", "...\n"]) {
    assertShape("a 1\nb 2\n", shape, "");
  }
  for (const shape of ["a 1\n", "b 2\na 1\n", "...\na 1\n", "b 2\n...\n", "a 1\nb 2\n...\nb 2\n"]) {
    assert.throws(() => assertShape("a 1\nb 2\n", shape, ""), shape);
  }
});

Deno.test("of what was measured the numbers may differ, and what held by luck may be violated", () => {
  const page = "rounds out of order 60 0\nlatency p50 9.1 ms\nfifo holds * holds\nlost 0";
  assertShape(page.replace("60", "59").replace("9.1", "12"), page, "");
  assertShape(page.replace("fifo holds", "fifo violated"), page, "");
  for (
    const [from, to] of [["60", "0"], [" 0\n", " 1\n"], ["* holds", "* violated"], ["t 0", "t 1"]]
  ) {
    assert.throws(() => assertShape(page.replace(from!, to!), page, ""), from);
  }
  assert.throws(() => assertShape(page, page.replace("fifo holds", "fifo violated"), ""));
  assert.throws(() => assertShape(page.replace("60", "59"), page, "", SPEED));
});

Deno.test("a transcript's times, rates, ports, seeds and epochs may differ", () => {
  for (
    const [shown, printed, command] of [
      ["rounds out of order 40 0", "rounds out of order    39    0"],
      ["19:25:41 cem: hello", "cem> \r\x1b[5C\r\x1b[J09:42:21 cem: hello\r"],
      ["1 2027-01-01T19:26:51.010Z ada: hi", "1 2028-02-03T04:05:06.789Z ada: hi"],
      ["latency p50 38.1 ms 88.2 ms", "latency p50 0.5 ms 1.2 s"],
      ["per second: 0.8 stored, 0.8 delivered", "per second: 0.3 stored, 0.0 delivered"],
      ["ben 127.0.0.1:36605 no 1 0 0.7 s ago", "ben 127.0.0.1:46357 no 1 0 11.8 s ago"],
      ["1 node, seed 175899.", "1 node, seed 7."],
      ["Token 3 (epoch 1)", "Token 1 (epoch 2)"],
      ["You have the lock (fence 1799180000412002)", "You have the lock (fence 1799190000000001)"],
      ["cem: hello (hops 1)", "cem: hello (hops 2)"],
      ["running in view 2 with a", "running in view 3 with a", "mpcomm member status --machines m"],
      ["Messages per peer (0 to quit):", "Messages per peer (0 to quit): 20"],
    ]
  ) {
    assert.equal(countLines(printed, shown, command), 1, shown);
  }
});

Deno.test("a transcript's other numbers must be the same, in whole lines", () => {
  for (
    const [shown, printed, command] of [
      ["rounds out of order 40 40", "rounds out of order 40 0"],
      ["rounds out of order 0 0", "rounds out of order 40 0"],
      ["rounds 40 4", "rounds 40 40"],
      ["1 ada: hello", "11 ada: hello"],
      ["delivered per second 0", "delivered per second 14,480"],
      ["ada 127.0.0.1:40321 no 0 0 0.2 s ago", "ada 127.0.0.1:40321 no 1 0 0.2 s ago"],
      ["Coordinator at 127.0.0.1:5100, td 6 s", "Coordinator at 127.0.0.1:5100, td 60 s"],
      ["listening at 127.0.0.1:6001", "listening at 127.0.0.1:6002"],
      ["You have the lock (fence 1)", "You have the lock (fence 1799180000412002)"],
      ["running in view 1 with a", "running in view 3 with a", "mpcomm member status --machines m"],
      ['{"event":"view","number":3}', '{"event":"view","number":2}', "mpcomm member --group g"],
      ["cem: hello (hops 0)", "cem: hello (hops 1)"],
      ["ada: hello (hops 1)", "ada: hello (hops 2)", "mpcomm gossip cem --neighbors"],
    ]
  ) {
    assert.equal(countLines(printed, shown, command), 0, shown);
  }
});

/** Pages with errors that must be detected. */
const ERRORS: readonly (readonly [page: string, from: RegExp, to: string])[] = [
  ["README.md", /(?<=^rounds +300 .*)300$/m, "299"],
  ["README.md", /(?<=^rounds out of order.* )0(?= +0$)/m, "300"],
  ["README.md", /(?<=^rounds out of order +)300/m, "0"],
  ["README.md", /(?<=^causal order +violated +violated +)\* holds/m, "* violated"],
  ["README.md", /(?<=^causal order +violated +violated +)\* holds/m, "holds"],
  ["README.md", /(?<=^total order +violated +)violated/m, "holds"],
  ["README.md", /(?<=^lost +)0/m, "17"],
  ["docs/lesson/handout.md", /2 processes, 1 message/, "9 processes, 1 message"],
  ["docs/lesson/handout.md", /of 30 rounds/, "of 99 rounds"],
  ["docs/lesson/handout.md", /disagreed in 30/, "disagreed in 0"],
  ["docs/lesson/handout.md", /(?<=^total order +violated +violated +)violated/m, "holds"],
  ["docs/lesson/handout.md", /the same 60 messages/, "the same 6 messages"],
  ["docs/lesson/handout.md", /smallest of \d+/, "smallest of 9999"],
  ["docs/lesson/handout.md", /delivered \d:\d before/, "delivered 9:9 before"],
  ["docs/lesson/handout.md", /10 messages each, seed/, "11 messages each, seed"],
  ["docs/lesson/options.md", /2\tin time/, "9\tin time"],
];

ioTest("an error in a page's output is detected", async () => {
  for (const [path, from, to] of ERRORS) {
    const page = readPage(await Deno.readTextFile(new URL(`../../${path}`, import.meta.url)));
    let noticed = 0;
    for (const { steps } of page) {
      for (const [i, step] of steps.entries()) {
        const above = steps[i - 1];
        if (step.type !== "output" || above?.type !== "run" || !from.test(step.text)) continue;
        const varying = isSeeded(above.lines[0]!.command) ? SPEED : MEASURED;
        const wrong = step.text.replace(from, to);
        assert.throws(() => assertShape(step.text, wrong, "", varying), `${path}: ${from}`);
        noticed++;
      }
    }
    assert.ok(noticed > 0, `${path} shows nothing like ${from}`);
  }
});
