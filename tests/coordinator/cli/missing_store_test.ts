/** A coordinator never serves an empty store in place of one that existed. */

import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { configFile } from "../../../src/coordinator/cli/store_location.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { NATS_SERVER, NatsCluster } from "../../persistent/nats_cluster.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** A machine with the folders `group`, which has a config file, and `elsewhere`. */
class Machine extends TemporaryFolder {
  readonly address = `127.0.0.1:${freePort()}`;
  readonly config = `${this}/group/c.conf`;
  readonly listen = ["--listen", this.address, "--td", "600"];

  constructor() {
    super();
    for (const name of ["group", "elsewhere"]) Deno.mkdirSync(`${this}/${name}`);
    Deno.writeTextFileSync(this.config, `${this.address}\n600\n`);
  }

  start(folder: string, ...words: string[]) {
    const options = { cwd: `${this}/${folder}`, env: { XDG_STATE_HOME: `${this}/state` } };
    return RunningProcess.start([...words, "--json"], options);
  }

  /** Runs a coordinator, lets a member join, and returns the IDs of all members. */
  async serve(folder: string, id: string, ...words: string[]) {
    await using coordinator = this.start(folder, "coordinator", ...words);
    await coordinator.event("listening");
    const client = ["--coordinator", this.address];
    await using member = this.start(
      ".",
      "participant",
      "--id",
      id,
      "--log",
      `${id}.log`,
      ...client,
    );
    await member.type("join\nquit\n");
    assert.equal((await member.end()).code, 0);
    await coordinator.type("status\nquit\n");
    const { members } = await coordinator.event("status");
    await coordinator.end();
    return (members as { id: string }[]).map(({ id }) => id).sort().join();
  }

  async refuses(folder: string, words: string[], reason: RegExp, expectedCode = 2) {
    await using coordinator = this.start(folder, "coordinator", ...words);
    await coordinator.type("quit\n").catch(() => {});
    const { code, stderr } = await coordinator.end();
    assert.match(stderr, reason);
    assert.equal(code, expectedCode);
  }

  remove(path: string) {
    rmSync(`${this}/${path}`, { recursive: true });
  }
}

ioTest("the default store is beside the config file, from any folder", async () => {
  using machine = new Machine();
  assert.equal(await machine.serve("elsewhere", "ada", machine.config), "ada");
  assert.equal(await machine.serve("group", "ben", "c.conf"), "ada,ben");
  assert.deepEqual([...Deno.readDirSync(`${machine}/elsewhere`)], []);
});

ioTest("a store in the working directory is never ignored", async () => {
  using machine = new Machine();
  await machine.serve("elsewhere", "ada", ...machine.listen);
  assert.equal(await machine.serve("elsewhere", "ben", machine.config), "ada,ben");
  await machine.refuses("group", ["c.conf"], /continue with --store \S*elsewhere.coordinator\.db/);
  assert.equal(await machine.serve("group", "cem", "c.conf", "--fresh"), "cem");
  await machine.refuses("elsewhere", [machine.config], /both .* are stores: choose one/);
});

ioTest("an unmounted working directory doesn't move the store beside the config file", async () => {
  using machine = new Machine();
  await machine.serve("elsewhere", "ada", ...machine.listen);
  await machine.serve("elsewhere", "ben", machine.config);
  Deno.renameSync(`${machine}/elsewhere`, `${machine}/unmounted`);
  Deno.mkdirSync(`${machine}/elsewhere`);
  for (const folder of ["elsewhere", "group"]) {
    await machine.refuses(folder, [machine.config], /elsewhere.coordinator\.db is missing/);
  }
  assert.equal(await machine.serve("elsewhere", "cem", machine.config, "--fresh"), "cem");
});

Deno.test("a config that is piped in has no folder for the store", () => {
  for (const path of ["/dev/stdin", "/dev/fd/63", "/proc/self/fd/11"]) {
    assert.equal(configFile(path), undefined);
  }
  for (const path of ["/dev/shm/c.conf", "fd/1"]) assert.equal(configFile(path), path);
});

for (const store of [[], ["--store", "group.db"]]) {
  ioTest(`a relative store isn't created again in another folder (${store})`, async () => {
    using machine = new Machine();
    const words = [...machine.listen, ...store];
    await machine.serve("group", "ada", ...words);
    await machine.refuses("elsewhere", words, /last ran on another store: .* --fresh/);
    assert.deepEqual([...Deno.readDirSync(`${machine}/elsewhere`)], []);
    assert.equal(await machine.serve("elsewhere", "ben", ...words, "--fresh"), "ben");
    assert.equal(await machine.serve("group", "cem", ...words), "ada,cem");
  });
}

ioTest("an empty mount point isn't taken for a first start", async () => {
  using machine = new Machine();
  const words = [...machine.listen, "--store", `${machine}/group/group.db`];
  await machine.serve(".", "ada", ...words);
  Deno.renameSync(`${machine}/group`, `${machine}/unmounted`);
  Deno.mkdirSync(`${machine}/group`);
  await machine.refuses(".", words, /group\.db is missing, although a coordinator has used it/);
  assert.deepEqual([...Deno.readDirSync(`${machine}/group`)], []);
  assert.equal(await machine.serve(".", "ben", ...words, "--fresh"), "ben");
});

ioTest("a marker without its store is refused, until a backup is restored", async () => {
  using machine = new Machine();
  await machine.serve("group", "ada", "c.conf");
  assert.equal((await machine.start("group", "coordinator", "backup", "saved").end()).code, 0);
  machine.remove("group/coordinator.db");
  machine.remove("state");
  await machine.refuses("group", ["c.conf"], /is missing or empty, but used to contain a store/);
  assert.ok(!existsSync(`${machine}/group/coordinator.db`));
  assert.equal((await machine.start("group", "coordinator", "restore", "saved").end()).code, 0);
  assert.equal(await machine.serve("group", "ben", "c.conf"), "ada,ben");
});

ioTest("an empty file becomes a store only with --fresh", async () => {
  using machine = new Machine();
  Deno.writeTextFileSync(`${machine}/group/coordinator.db`, "");
  await machine.refuses("group", ["c.conf"], /coordinator\.db is empty, as after a failed copy/);
  assert.equal(await machine.serve("group", "ada", "c.conf", "--fresh"), "ada");
});

ioTest("NATS servers that have lost the store are refused", { ignore: !NATS_SERVER }, async () => {
  using machine = new Machine();
  await using cluster = await NatsCluster.start({ size: 1 });
  const words = [...machine.listen, ...cluster.words()];
  await machine.serve(".", "ada", ...words);
  await cluster.killServer(0);
  rmSync(cluster.storeOf(0), { recursive: true });
  await cluster.startServer(0);
  await machine.refuses(".", words, /the store nats:\S+ is missing, although/, 1);
  assert.equal(await machine.serve(".", "ben", ...words, "--fresh"), "ben");
});
