/** Real processes, while an operator restores a backup and then a later one. */

import assert from "node:assert/strict";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { got, PersistentGroup, runCommands } from "../../persistent/cli/persistent_group.ts";

ioTest("after two restores, each log has each message once", async () => {
  await using group = await PersistentGroup.startWithProcess();
  const operate = async (action: string, name: string, ...words: string[]) => {
    const files = [`${group.folder}/${name}.db`, "--store", `${group.folder}/messages.db`];
    const { code, stderr } = await runHere(["coordinator", action, ...files, ...words]);
    assert.equal(code, 0, stderr);
  };
  const restore = async (name: string) => {
    await group.killCoordinator();
    await operate("restore", name, "--fresh");
    await group.restartCoordinator();
  };
  const [ada, ben, cleo] = await group.startProcesses("ada", "ben", "cleo");
  await runCommands(ada, "msend a");
  await operate("backup", "earlier");
  await runCommands(ada, "msend b");
  await got(cleo, "b");
  await runCommands(cleo, "disconnect");
  await runCommands(ada, "msend c");
  await operate("backup", "later");
  await runCommands(ada, "msend d");
  await Promise.all([got(ada, "d"), got(ben, "d")]);

  await restore("earlier");
  await runCommands(cleo, "join");
  await runCommands(ada, "msend x");
  await Promise.all([ada, ben, cleo].map((one) => got(one, "x")));
  ben.kill("SIGKILL");
  await ben.end();

  await restore("later");
  const newBen = group.startProcess("ben", "--take-over", "--exec", "join");
  await runCommands(ada, "msend new");
  await Promise.all([ada, newBen, cleo].map((one) => got(one, "new")));
  const logs = { ada: "a b c d x new", ben: "a b c d x new", cleo: "a b x c new" };
  for (const [id, expected] of Object.entries(logs)) {
    assert.equal(group.texts(id).join(" "), expected);
    const { code, stderr } = await runHere(["log", group.logPath(id)]);
    assert.deepEqual([code, stderr.includes("missing")], [0, false]);
  }
});
