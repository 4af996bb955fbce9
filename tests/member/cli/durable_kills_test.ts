import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { effort } from "../../effort.ts";
import { OPEN } from "../../own_secret.ts";
import { HAS_PERMISSIONS, ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { isInstalled, LANGUAGES } from "../client/replicas.ts";
import { DurableMembers } from "./durable_members.ts";
import { assertClean, storm } from "./durable_storm.ts";
import { put, untilDelivered, untilView } from "./member_processes.ts";

for (const language of LANGUAGES) {
  ioTest(`a durable store in ${language} keeps every answered operation through kills`, {
    ignore: !isInstalled(language),
  }, async () => {
    using folder = new TemporaryFolder();
    assertClean(await storm(`${folder}`, 1, 3, effort(2, 2), language));
  });
}

const CAN_TRACE = HAS_PERMISSIONS && spawnSync("strace", ["-o", "/dev/null", "true"]).status === 0;

/** Matches `stored` for index 1: version, code, process ID, view, 1, a flag and `compareAt`. */
// deno-lint-ignore no-control-regex
const STORED_FIRST_ENTRY = /\x97\x01\x70[^]{1,5}[\x01-\x7f]\x01[\xc2\xc3][\x00\x01]"/;

ioTest(
  "a member syncs a message before it acknowledges or delivers it",
  { ignore: !CAN_TRACE },
  async () => {
    await using group = new DurableMembers("ab");
    const trace = `${group.folder}/trace`;
    const calls = "pwrite64,fsync,fdatasync,write,writev,sendto,sendmsg";
    const prefix = [
      "strace",
      "-f",
      "-y",
      "-xx",
      "-s",
      "70000",
      "-e",
      `trace=${calls}`,
      "-o",
      trace,
    ];
    const words = ["--udp", "portable", "--failure-timeout", "30s", ...OPEN];
    const a = group.start("a", words, { prefix });
    const b = group.start("b", words);
    await Promise.all([untilView(a, "ab"), untilView(b, "ab")]);
    await put(b, "precious");
    await untilDelivered(a, "precious");
    await a.closeInput();
    assert.equal((await a.end()).code, 0);

    const lines = Deno.readTextFileSync(trace).split("\n").map((line) =>
      line.replaceAll(/\\x(..)/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
    );
    const written = lines.findIndex((line) => /pwrite64\(\d+<[^>]*-wal>[^]*precious/.test(line));
    const synced = lines.findIndex((line, i) => i > written && /sync\(\d+<[^>]*-wal>/.test(line));
    const acknowledged = lines.findIndex((line) =>
      /send/.test(line) && STORED_FIRST_ENTRY.test(line)
    );
    const delivered = lines.findIndex((line) => /"event":"deliver".*precious/.test(line));
    assert.ok(
      written >= 0 && written < synced && synced < acknowledged && synced < delivered,
      JSON.stringify({ written, synced, acknowledged, delivered }),
    );
  },
);
