import assert from "node:assert/strict";
import { ask } from "../../cli/nodes.ts";
import { assertRefused } from "../../cli/processes.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { got, PersistentGroup, runCommands } from "../../persistent/cli/persistent_group.ts";

ioTest("a script behind NAT is connected when join has been answered", async () => {
  await using group = await PersistentGroup.start();
  const words = group.words("ada", "--advertise", `127.0.0.1:${freePort()}`);
  const { code, stdout, stderr } = await group.run([...words, "--exec", "join; status; quit"])
    .end();
  assert.equal(code, 0, stderr);
  assert.match(stdout, /joined, receiving over an outbound connection;/);
  assert.match(stdout, /ada is online, receiving over an outbound connection;/);
  assert.equal(stderr.match(/can't connect/g)?.length, 1, stderr);
});

ioTest("--no-listen works in a closed group, and with status and remove", async () => {
  await using group = await PersistentGroup.startClosed();
  const ada = group.start("ada", "--no-listen");
  assert.match(`${(await ask(ada, "join 7001")).reason}`, /port can't be used with --no-listen/);
  await runCommands(ada, "register", "msend hello");
  await got(ada, "hello");
  const { address, outbound } = await runCommands(ada, "status");
  assert.deepEqual([address, outbound, ada.events("listening")], [null, true, []]);

  const where = ["--coordinator", group.place, "--secret-file", group.secretFile!];
  const coordinator = (...words: string[]) => group.run(["coordinator", ...words, ...where]).end();
  assert.match((await coordinator("status")).stdout, /^ada +online +outbound +yes/m);
  assert.match((await coordinator("status", "--json")).stdout, /"outbound":true/);
  assert.match((await coordinator("remove", "ada")).stderr, /online over an outbound connection/);
  await runCommands(ada, "disconnect");
  assert.equal((await coordinator("remove", "ada")).code, 0);
  assert.deepEqual(group.coordinator.events("link").map(({ state }) => state), ["connected"]);

  const both = await group.run(group.words("ben", "--no-listen", "--listen", "127.0.0.1:0")).end();
  assertRefused(both, 2, /--listen: can't be used with --no-listen/);
});
