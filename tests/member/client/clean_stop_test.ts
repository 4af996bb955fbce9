/** Each client gives its durable member a last snapshot when it leaves. */

import assert from "node:assert/strict";
import { ProgramFolder } from "../../app/cli/program_folder.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { isInstalled, LANGUAGES, prepare, Replica } from "./replicas.ts";

for (const language of LANGUAGES) {
  const options = { ignore: !isInstalled(language) };
  ioTest(`${language}: a leave stores a snapshot of all that is applied`, options, async () => {
    await using folder = await ProgramFolder.create();
    Deno.writeTextFileSync(`${folder.path}/members.txt`, `a 127.0.0.1:${freePort()}\n`);
    const command = await prepare(language, folder);
    await using replica = new Replica(command, folder, {
      name: "a",
      isDurable: true,
      variant: "count",
    });
    await replica.count("ready", 1);
    for (const id of ["x", "y", "z"]) await replica.call("add", id);
    assert.deepEqual(await replica.leave(), { result: null });
    const names = Array.from(Deno.readDirSync(`${folder.path}/a.data`), ({ name }) => name);
    assert.ok(names.some((name) => name.startsWith("snapshot-3-")), names.join());
  });
}
