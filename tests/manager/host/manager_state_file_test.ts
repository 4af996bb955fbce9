import assert from "node:assert/strict";
import { fetchMemberList, sendManagerRequest } from "../../../src/manager/host/manager_client.ts";
import { ManagerServer } from "../../../src/manager/host/manager_server.ts";
import {
  ManagerStateFile,
  type StateFileOptions,
} from "../../../src/manager/host/manager_state_file.ts";
import { ownBootId } from "../../../src/os/process_identity.ts";
import { ioTest } from "../../permissions.ts";
import { powerCutTest } from "../../power_cut.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { STATE_FORMAT_1 } from "./manager_state_fixture.ts";

const LOOPBACK = { host: "127.0.0.1", port: 0 };

function stateFile(path: string | null, options: Partial<StateFileOptions> = {}) {
  const onWarning = (reason: string) => assert.fail(reason);
  return new ManagerStateFile({ path, isExplicit: false, isFresh: false, onWarning, ...options });
}

async function listen(store: ManagerStateFile) {
  const manager = await ManagerServer.listen(LOOPBACK, { store });
  return Object.assign(manager, { [Symbol.asyncDispose]: () => manager.close() });
}

async function register({ address }: ManagerServer, name: string, id: number) {
  const udp = { host: "192.0.2.1", port: id };
  const reply = await sendManagerRequest(address, {
    type: "register",
    name,
    ...(name !== "peer" && { id }),
    udp,
    control: udp,
    region: null,
  });
  assert.equal(reply.type, "registered");
  return reply;
}

ioTest("a registration is on disk when it is answered, and lost after a restart", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/new/state.json`;
  await using first = await listen(stateFile(path));
  await register(first, "peer", 1);
  assert.deepEqual([...Deno.readDirSync(`${folder}`)], [], "nothing is stored for peers");
  const { lease } = await register(first, "g/a", 2);

  await using second = await listen(stateFile(path));
  const { members, lost } = await fetchMemberList(second.address, { group: "g" });
  assert.deepEqual([members, lost.map(({ name, id }) => [name, id])], [[], [["g/a", 2]]]);

  await sendManagerRequest(first.address, { type: "deregister", name: "g/a", lease });
  assert.deepEqual(stateFile(path).load(), []);
});

ioTest("the file is written for a new view, but not for a repeated one or a peer", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/state.json`;
  await using manager = await listen(stateFile(path));
  const { lease } = await register(manager, "g/a", 2);
  const view = { group: 1, number: 1, members: [] };
  const renew = () =>
    sendManagerRequest(manager.address, { type: "renew", name: "g/a", lease, view });
  await renew();
  assert.deepEqual(stateFile(path).load()[0]!.views, [view]);
  Deno.removeSync(path);
  await renew();
  await register(manager, "peer", 1);
  assert.deepEqual([...Deno.readDirSync(`${folder}`)], []);
});

ioTest("a file of format 1 opens whole, and loses its loopback entries after a reboot", () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/state.json`;
  Deno.writeTextFileSync(path, STATE_FORMAT_1.replace('"BOOT"', JSON.stringify(ownBootId())));
  assert.deepEqual(stateFile(path).load(), JSON.parse(STATE_FORMAT_1).groups);
  if (ownBootId() === null) return;
  Deno.writeTextFileSync(path, STATE_FORMAT_1);
  const { processes, views } = stateFile(path).load()[0]!;
  assert.deepEqual(processes.map(({ name }) => name), ["g/a"]);
  assert.deepEqual(views[0]!.members.map(({ name }) => name), ["g/a"]);
});

ioTest("a damaged file is an error that names --fresh, which replaces it", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/state.json`;
  for (const text of ["", STATE_FORMAT_1.slice(0, 99), STATE_FORMAT_1.replace("er 1", "er 2")]) {
    Deno.writeTextFileSync(path, text);
    await assert.rejects(listen(stateFile(path)), /state\.json: damaged.*--fresh/);
    assert.equal(Deno.readTextFileSync(path), text);
    assert.deepEqual(stateFile(path, { isFresh: true }).load(), []);
    assert.deepEqual(stateFile(path).load(), []);
  }
});

testWith("POSIX files")(
  "a chosen file must be a regular one that can be written, and may be a link",
  () => {
    using folder = new TemporaryFolder();
    const load = (path: string) => stateFile(path, { isExplicit: true, isFresh: true }).load();
    Deno.writeTextFileSync(`${folder}/file`, "");
    assert.throws(() => load(`${folder}`), /not a regular file/);
    assert.throws(() => load(`${folder}/file/state.json`), /Cannot write .*: not a folder/);
    Deno.symlinkSync(`${folder}/file`, `${folder}/link`);
    load(`${folder}/link`);
    assert.match(Deno.readTextFileSync(`${folder}/file`), /mpcomm manager 1/);
  },
);

ioTest("while writes fail, only a group's newcomers are refused", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/volume/state.json`;
  const warnings: string[] = [];
  await using manager = await listen(stateFile(path, { onWarning: (line) => warnings.push(line) }));
  const { lease } = await register(manager, "g/a", 1);
  Deno.removeSync(`${folder}/volume`, { recursive: true });
  Deno.writeTextFileSync(`${folder}/volume`, "");
  for (const name of ["g/b", "h/a"]) {
    await assert.rejects(register(manager, name, 2), /refused: It can't write its state file/);
  }
  assert.match(warnings.join("\n"), /^Cannot write .*admits no new member.*XDG_STATE_HOME.*$/);
  assert.equal(manager.stats.isUnsaved, true);
  assert.deepEqual(manager.members().map(({ name }) => name), ["g/a"]);
  const renewal = await sendManagerRequest(manager.address, { type: "renew", name: "g/a", lease });
  assert.equal(renewal.type, "renewed");

  Deno.removeSync(`${folder}/volume`);
  await register(manager, "g/b", 2);
  assert.equal(manager.stats.isUnsaved, false);
  assert.equal(stateFile(path).load()[0]!.processes.length, 2);
});

ioTest("without a home, the first group of programs is refused", async () => {
  const warnings: string[] = [];
  await using manager = await listen(stateFile(null, { onWarning: (line) => warnings.push(line) }));
  await register(manager, "peer", 1);
  assert.equal(warnings.length, 0);
  await assert.rejects(register(manager, "g/a", 2), /can't write its state file/);
  assert.match(warnings[0]!, /^HOME isn't set/);
});

powerCutTest("a state file in a new folder survives a power cut", async (folder, disk) => {
  await using manager = await listen(stateFile(`${folder}/new/state.json`));
  await register(manager, "g/a", 2);
  assert.equal(disk.fileSyncs.length, 1);
  disk.assertDurable();
});
