/** `chat`, `gossip` and `tokenring` find their machines file, and take a name as an argument. */

import assert from "node:assert/strict";
import { findMachine } from "../../src/cli/local_node.ts";
import { freePorts } from "../free_ports.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { assertRefused, RunningProcess, runToEnd } from "./processes.ts";
import { inFolder } from "./reports.ts";
import { refuses } from "./run_here.ts";

/** Makes a process run in the folder, and keep its state there. */
function within(folder: string) {
  return { cwd: folder, env: { XDG_STATE_HOME: folder } };
}

/** Starts ada, and returns her address and the first line of her stderr. */
async function startAda(command: string, folder: string, ...args: string[]) {
  await using ada = RunningProcess.start([command, "ada", "--json", ...args], within(folder));
  const { address } = await ada.event("listening");
  await ada.complaint(/\n/);
  return { address, notice: ada.stderr.split("\n")[0] };
}

for (const command of ["chat", "gossip", "tokenring"]) {
  ioTest(
    `${command} takes --machines, or else machines.txt, or else peers.json`,
    () =>
      inFolder(async (folder) => {
        const [inJson, inText] = freePorts(2).map((port) => `127.0.0.1:${port}`);
        const withoutFile = await runToEnd([command, "ada"], within(folder));
        assertRefused(withoutFile, 2, /no machines\.txt or peers\.json in the current folder/);

        await Deno.writeTextFile(`${folder}/peers.json`, JSON.stringify({ ada: inJson }));
        assert.deepEqual(await startAda(command, folder), {
          address: inJson,
          notice: "Using peers.json",
        });

        await Deno.writeTextFile(`${folder}/machines.txt`, `ada ${inText}\n`);
        assert.deepEqual(await startAda(command, folder), {
          address: inText,
          notice: "Using machines.txt; for peers.json, add --machines peers.json",
        });
        assert.equal((await startAda(command, folder, "--machines", "peers.json")).address, inJson);
      }),
  );

  ioTest(
    `${command} refuses a missing name, an unknown one, and two different ones`,
    () =>
      inFolder(async (folder) => {
        const path = `${folder}/m.txt`;
        await Deno.writeTextFile(path, "ada 127.0.0.1:1\nben 127.0.0.1:2\ncem 127.0.0.1:3\n");
        const words = [command, "--machines", path];
        const unknown = `mpcomm ${command}: No machine "zed": choose ada, ben or cem`;
        await refuses(words, `mpcomm ${command}: NAME is missing: choose ada, ben or cem`);
        await refuses([...words, "zed"], unknown);
        await refuses([...words, "zed", "--name", "zed"], unknown);
        await refuses([...words, "ada", "--name", "ben"], /two names are given, "ada" and --name/);
      }),
  );
}

testWith("a Unix-only command")(
  "tokenring's name goes before the action",
  () =>
    inFolder(async (folder) => {
      await Deno.writeTextFile(`${folder}/machines.txt`, `ada 127.0.0.1:${freePorts(1)[0]}\n`);
      const locked = await runToEnd(
        ["tokenring", "ada", "lock", "--", "echo", "hi"],
        within(folder),
      );
      assert.deepEqual([locked.code, locked.stdout], [0, "hi\n"]);
      const wrongOrder = /the node's name goes before the action/;
      await refuses(["tokenring", "status", "ada"], wrongOrder);
      await refuses(["tokenring", "lock", "ada"], wrongOrder);
      await refuses(["tokenring", "lock", "ada", "--", "true"], wrongOrder);
      await refuses(["tokenring", "ada", "lok"], /did you mean lock/);
      await refuses(["tokenring", "ada", "lock", "--"], /COMMAND is missing/);
      await refuses(["tokenring", "ada", "lock", "x", "--", "true"], /unexpected "x" before --/);
    }),
);

Deno.test("an error message offers at most eight names", () => {
  const machines = [..."abcdefghij"].map((name) => ({ name, address: { host: name, port: 1 } }));
  assert.throws(() => findMachine("z", machines), {
    message: 'No machine "z": choose from a, b, c, d, e, f, g, h and 2 others',
  });
});
