import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import fc from "fast-check";
import { RunningProcess } from "../../cli/processes.ts";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { PersistentGroup } from "../../persistent/cli/persistent_group.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { formatMessageLine } from "../host/message_line.ts";

const HEAD = "# store s after 0 for a\n";
const TIME = "2026-11-21T12:34:03.475Z";
const line = (seq: number, text = "hi") => `${seq}\t${TIME}\tb\t${text}\n`;
const shown = (seq: number, text = "hi") => `${seq} ${TIME} b: ${text}\n`;

/** Reads `a.log` among files with these suffixes. */
async function read(files: Readonly<Record<string, string | Uint8Array>>, ...args: string[]) {
  using folder = new TemporaryFolder();
  for (const [suffix, content] of Object.entries(files)) {
    await Deno.writeFile(`${folder}/a.log${suffix}`, Buffer.from(content));
  }
  const ending = await runHere(["log", `${folder}/a.log`, ...args]);
  return { ...ending, stderr: ending.stderr.replaceAll(`${folder}/`, "") };
}

ioTest("a log in parts reads like one in a single file", async () => {
  const end = "# deregistered\n";
  const again = "# store s after 2 for a\n";
  const whole = await read({ "": HEAD + line(1) + line(2) + end + again + line(3) }, "--json");
  assert.deepEqual(whole.events.map(({ event }) => event), [
    "store",
    "message",
    "message",
    "deregistered",
    "store",
    "message",
  ]);
  const parts = await read({
    ".2026-11-21.000001": HEAD + line(1),
    ".2026-11-22.000001": `# store s after 1 for a\n${line(2)}${end}`,
    ".1": "something else",
    "": again + end + again + line(3),
  }, "--json");
  assert.deepEqual([parts.stdout, parts.stderr], [whole.stdout, ""]);
});

ioTest("a log may be saved by an editor, torn, or have gaps", async () => {
  const text = HEAD + line(1);
  const torn = "mpcomm log: warning: a.log:3: skipped an incomplete last line\n";
  for (
    const [content, stderr] of [
      [`\ufeff${text}\n# mine\n`.replaceAll("\n", "\r\n"), ""],
      [line(1), ""],
      [text + line(2).slice(0, -2), torn],
      [
        `${text}2\t\0\0\0\n${line(3)}`,
        torn.replace(/an inc.*/, "a line with zero bytes, and everything after it"),
      ],
      [
        `${text}# store s after 4 for a\n`,
        "mpcomm log: warning: the log is missing messages 2 to 4\n",
      ],
    ]
  ) {
    const ending = await read({ "": content! });
    const code = content!.includes("\0") ? 1 : 0;
    assert.deepEqual([ending.code, ending.stdout, ending.stderr], [code, shown(1), stderr]);
  }
  assert.equal((await read({ "": "" })).code, 0);
  assert.equal((await read({ ".2026-11-21.000001": text })).stdout, shown(1));
});

ioTest("any bytes can be had back from JSON, and none controls a terminal", async () => {
  const payloads = [
    ...fc.sample(fc.uint8Array(), 200),
    Buffer.from("\ufeff\x1b[2J\u009b\u202e\\n\r"),
    new Uint8Array(200_000).fill(1),
  ];
  const lines = payloads.map((payload, i) =>
    formatMessageLine({ seq: i + 1, at: 0, sender: "b", payload })
  );
  const files = { "": HEAD + lines.join("") };
  const { events, stdout } = await read(files, "--json");
  assert.deepEqual(
    events.slice(1).map(({ text, base64 }) =>
      base64 === undefined ? Buffer.from(String(text)) : Buffer.from(String(base64), "base64")
    ),
    payloads.map((payload) => Buffer.from(payload)),
  );
  for (const text of [stdout, (await read(files)).stdout]) {
    assert.doesNotMatch(text.replaceAll("\n", ""), /[\p{Cc}\u202e]/u);
  }
});

ioTest("a wrong file gets one line with the cause", async () => {
  for (
    const [content, cause] of [
      [null, "a.log: no such file or folder"],
      ["milk\neggs\n", "a.log: it isn't the log of a participant"],
      ["milk", "a.log: it isn't the log of a participant"],
      ["# notes\n", "a.log: it isn't the log of a participant"],
      [Buffer.from(`\ufeff${HEAD}`, "utf16le"), "a.log: it was saved in UTF-16"],
      [Uint8Array.of(0x1f, 0x8b, 8, 0), "a.log: it is compressed"],
      ["SQLite format 3\0", "a.log: it is a database"],
      ["# mpcomm queue 1 for a\n", "a.log: it is the queue"],
      [`${HEAD}1 ${TIME} b hi\n`, "a.log:2: the line is damaged: expected number"],
      [Buffer.from(HEAD + line(1, "é"), "latin1"), "a.log:2: the line is damaged: it isn't UTF-8"],
      [HEAD + "1".repeat(5_000_000), "a.log:2: the line is damaged: it is too long"],
    ] as const
  ) {
    const { code, stderr } = await read(content === null ? {} : { "": content });
    assert.deepEqual([code, stderr.split("\n").length], [2, 2], stderr);
    assert.ok(stderr.startsWith(`mpcomm log: ${cause}`), stderr);
  }
});

testWith("a POSIX shell")("a closed pipe stops the command silently", async () => {
  using folder = new TemporaryFolder();
  const lines = Array.from({ length: 50_000 }, (_, i) => line(i + 1));
  await Deno.writeTextFile(`${folder}/a.log`, `${HEAD}${lines.join("")}never reached\n`);
  const prefix = ["sh", "-c", '"$@" | head -n 1', "sh"];
  await using process = RunningProcess.start(["log", `${folder}/a.log`], { prefix });
  const { stdout, stderr } = await process.end();
  assert.deepEqual([stdout, stderr], [shown(1), ""]);
});

ioTest("a participant that rotates and is killed has each message in its log once", async () => {
  await using group = await PersistentGroup.start();
  await group.start("a", "--exec", "join; quit").end();
  const [b] = await group.startAll("b");
  const texts = Array.from({ length: 400 }, (_, i) => String(i).padEnd(600, "."));
  for (const [i, count] of [3, 30, 10, 100].entries()) {
    const a = group.startProcess("a", "--rotate", "1KiB", "--take-over", "--exec", "join");
    await a.event("ok");
    await b!.type(texts.slice(100 * i, 100 * i + 100).map((text) => `msend ${text}\n`).join(""));
    await a.event("message", ({ seq }) => seq === 100 * i + count);
    a.kill("SIGKILL");
    await a.end();
  }
  const { events, stderr } = await runHere(["log", group.logPath("a"), "--json"]);
  assert.deepEqual([events.slice(1).map(({ text }) => text), stderr], [texts, ""]);
  assert.ok(group.log("a").length < texts.length);
});
