/** A program with any of the three clients learns why its member doesn't start. */

import assert from "node:assert/strict";
import { ProgramFolder } from "../../app/cli/program_folder.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { isInstalled, LANGUAGES, prepare, Replica } from "./replicas.ts";

const OPTIONS = { name: "a", isDurable: false, variant: "count" };

for (const language of LANGUAGES) {
  ioTest(`a refused start in ${language}`, { ignore: !isInstalled(language) }, async (t) => {
    await using folder = await ProgramFolder.create();
    const command = await prepare(language, folder);
    Deno.writeTextFileSync(`${folder.path}/members.txt`, `a 127.0.0.1:${freePort()}\n`);
    Deno.renameSync(`${folder.path}/mpcomm`, `${folder.path}/real`);

    await t.step("a member that exits at once makes joining fail", async () => {
      folder.add("mpcomm", "echo 'mpcomm member: a.data has no data' >&2; exit 2");
      await using replica = new Replica(command, folder, OPTIONS);
      const { code, stderr } = await replica.end();
      assert.notEqual(code, 0);
      assert.match(stderr, /a.data has no data/);
      if (language !== "TypeScript") assert.match(stderr, /2: it couldn't start/);
    });

    await t.step("a later refusal is in the program's error, and on stderr", async () => {
      folder.add("mpcomm", 'exec real "$@" --bootstrap never');
      await using replica = new Replica(command, folder, OPTIONS);
      assert.match(String((await replica.event("failed")).reason), /--bootstrap/);
      await replica.complaint(/--bootstrap/);
    });
  });
}
