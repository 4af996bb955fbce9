/**
 * A store, logs and a queue as releases have written them, with the coordinator killed at the end. Ben
 * has sent `first` and left; Ada has sent two more messages, and queued two where the release has queues.
 */

import assert from "node:assert/strict";
import { gunzipSync } from "node:zlib";
import { runHere, startHere } from "../cli/run_here.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const SENT = ["first", "second", "tab\tand \\ and é"];

for (
  const [release, queued] of [["b6ae84b", []], ["9f4620cf", ["queued one", "queued two"]]] as const
) {
  ioTest(`a group goes on from the files of ${release}, with nothing lost or doubled`, async () => {
    using folder = new TemporaryFolder();
    const files = `${import.meta.dirname}/persistent/${release}`;
    for (const { name } of Deno.readDirSync(files)) {
      const bytes = gunzipSync(Deno.readFileSync(`${files}/${name}`));
      Deno.writeFileSync(`${folder}/${name.replace(/\.gz$/, "")}`, bytes);
    }
    await using coordinator = startHere([
      "coordinator",
      "--listen=127.0.0.1:0",
      "--td=1000000000",
      `--store=${folder}/group.db`,
      "--json",
    ]);
    const { address } = await coordinator.event("listening");
    const participant = (id: string, commands: string) =>
      startHere([
        "participant",
        `--id=${id}`,
        `--log=${folder}/${id}.log`,
        `--coordinator=${address}`,
        `--exec=${commands}`,
        "--json",
      ]);
    await using ada = participant("ada", "join; msend last");
    await using ben = participant("ben", "join");

    const all = [...SENT, ...queued, "last"];
    for (const [id, member, texts] of [["ada", ada, all.slice(1)], ["ben", ben, all]] as const) {
      await member.event("message", ({ text }) => text === "last");
      const { stdout, stderr } = await runHere(["log", `${folder}/${id}.log`, "--json"]);
      const events = stdout.trimEnd().split("\n").map((line) => JSON.parse(line));
      assert.deepEqual(events.map(({ event, text }) => text ?? event), ["store", ...texts]);
      assert.equal(stderr, "");
    }
  });
}
