/** Programs in three languages share request IDs and snapshots in a real durable group. */

import assert from "node:assert/strict";
import { ProgramFolder } from "../../app/cli/program_folder.ts";
import { freePorts } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { isInstalled, LANGUAGES, prepare, Replica } from "./replicas.ts";

/** A large message that leaves the count at 2. */
const FILLER = `set 2${" ".repeat(900_000)}`;

/** Enough filler for every member to ask for a snapshot. */
const FILLER_COUNT = 16;

for (const usesFiles of [false, true]) {
  const kind = usesFiles ? "the programs' own format" : "JSON";
  ioTest(`a retry takes effect once across languages, restarts and snapshots in ${kind}`, {
    ignore: !LANGUAGES.every(isInstalled),
  }, async () => {
    await using folder = await ProgramFolder.create();
    const names = ["a", "b", "c"];
    const lines = freePorts(3).map((port, i) => `${names[i]} 127.0.0.1:${port}\n`);
    Deno.writeTextFileSync(`${folder.path}/members.txt`, lines.join(""));
    const commands = await Promise.all(LANGUAGES.map((language) => prepare(language, folder)));
    // Each member records its process ID, so that the test can kill it.
    Deno.renameSync(`${folder.path}/mpcomm`, `${folder.path}/real`);
    folder.add("mpcomm", 'echo $$ >>pids\nexec real "$@"');

    let first: unknown;
    for (const round of [0, 1, 2]) {
      await using running = new AsyncDisposableStack();
      // In each round, a member's snapshot is read by another language.
      const replicas = names.map((name, i) => {
        const options = { name, isDurable: true, usesFiles };
        return running.use(new Replica(commands[(i + round) % 3]!, folder, options));
      });
      running.defer(() => {
        const pids = Deno.readTextFileSync(`${folder.path}/pids`).trim().split("\n");
        Deno.removeSync(`${folder.path}/pids`);
        for (const pid of pids) Deno.kill(Number(pid), "SIGKILL");
      });
      await Promise.all(replicas.map((replica) => replica.count("ready", 1)));
      first ??= await replicas[0]!.call("é", "first");
      for (const replica of replicas) {
        assert.deepEqual(await replica.call("é", "first"), first);
        assert.deepEqual(await replica.call("other", "first"), { code: "id-reused" });
      }
      const { result } = await replicas[0]!.call("add") as { result: [number, string, number] };
      assert.equal(result[0], round + 2);
      assert.ok(result[2] > 7 * (round + 1), "the position counts all messages");
      if (round > 0) continue;
      for (let i = 0; i < FILLER_COUNT; i++) await replicas[0]!.call(FILLER);
      for (const name of names) {
        const files = [...Deno.readDirSync(`${folder.path}/${name}.data`)].map((file) => file.name);
        assert.match(files.join(), /snapshot/);
      }
    }
  });
}
