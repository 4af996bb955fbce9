/**
 * `join`, the command that always starts a participant: missed messages are either delivered or
 * reported as lost.
 */

import assert from "node:assert/strict";
import { ask } from "../../cli/nodes.ts";
import type { Program } from "../../cli/processes.ts";
import { runHere, startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { PersistentGroup, runCommands } from "../../persistent/cli/persistent_group.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

/** The reasons of the warnings so far. */
function warnings(participant: Program): unknown[] {
  return participant.events("warning").map(({ reason }) => reason);
}

/** Starts a participant with `join`; resolves when that is answered. */
async function join(group: PersistentGroup, id: string, ...more: string[]): Promise<Program> {
  const participant = group.start(id, "--exec", "join", ...more);
  const { command } = await participant.event("ok");
  assert.equal(command, "join");
  return participant;
}

ioTest(
  "join registers a new member, and delivers the missed messages to an existing one",
  async () => {
    await using group = await PersistentGroup.start();
    const mia = await join(group, "mia");
    const noa = await join(group, "noa");
    await runCommands(mia, "msend 1");
    await group.caughtUp("mia", "noa");
    await runCommands(noa, "quit");
    for (const text of ["2", "3"]) await runCommands(mia, `msend ${text}`);
    const again = await join(group, "noa");
    await runCommands(mia, "msend 4");
    await again.event("message", ({ text }) => text === "4");
    assert.deepEqual(group.texts("noa"), ["1", "2", "3", "4"]);
    assert.deepEqual(warnings(again), []);
    assert.match(String((await ask(again, "join")).reason), /^noa is already online$/);
  },
);

ioTest("register is refused while messages are waiting, with their number", async () => {
  await using group = await PersistentGroup.start();
  const [mia, noa] = await group.startAll("mia", "noa");
  await runCommands(noa!, "disconnect", "register", "disconnect");
  await runCommands(mia!, "msend 1", "msend 2", "msend 3");
  const { event, reason } = await ask(noa!, "register");
  assert.equal(event, "error");
  assert.match(String(reason), /^3 messages are waiting for noa: reconnect or join to get them/);
  await runCommands(noa!, "deregister", "register");
  assert.deepEqual(group.texts("noa"), []);
});

ioTest("a member that has lost its log is told a command that gets its messages", async () => {
  await using group = await PersistentGroup.start();
  const [mia, noa] = await group.startAll("mia", "noa");
  await runCommands(noa!, "quit");
  await noa!.end();
  await Deno.remove(`${group.folder}/noa.log`);
  await runCommands(mia!, "msend waiting");
  const recreated = group.start("noa");
  const [, command] = /type `(.+)`/.exec(String((await ask(recreated, "register")).reason))!;
  await runCommands(recreated, command);
  await recreated.event("message", ({ text }) => text === "waiting");
});

ioTest("without a coordinator, join waits, warns once, and can be stopped", async () => {
  using folder = new TemporaryFolder();
  const address = `127.0.0.1:${freePort()}`;
  const words = (id: string) => [
    "participant",
    "--id",
    id,
    "--log",
    `${folder}/${id}.log`,
    "--coordinator",
    address,
    "--json",
    "--exec",
    "join",
  ];
  await using mia = startHere(words("mia"));
  await using noa = startHere(words("noa"));
  for (const one of [mia, noa]) await one.event("warning");
  noa.kill("SIGTERM");
  assert.equal((await noa.end()).code, 143);
  await using _ = startHere([
    "coordinator",
    "--listen",
    address,
    "--td",
    "9",
    "--store",
    ":memory:",
    "--json",
  ]);
  await mia.event("ok");
  assert.equal(warnings(mia).length, 1);
  assert.match(
    String(warnings(mia)[0]),
    /^No coordinator at .* \(connection refused: .*\); trying/,
  );
});

ioTest(
  "join reports the gaps in a log that is new, truncated or older than the store",
  async () => {
    await using group = await PersistentGroup.start();
    const mia = await join(group, "mia");
    const away = async (id: string, meddle: (log: string) => void) => {
      await runCommands(await join(group, id), "quit");
      await runCommands(mia, "msend missed");
      const last = (await group.status()).lastSeq;
      meddle(group.logPath(id));
      const back = await join(group, id);
      await back.event("message", ({ seq }) => seq === last);
      assert.equal(group.log(id).at(-1)!.seq, last);
      return warnings(back);
    };
    assert.deepEqual(await away("ida", () => {}), []);
    const [fresh, ...more] = await away("noa", (log) => Deno.removeSync(log));
    assert.match(
      String(fresh),
      /noa\.log is new: the messages that noa received up to number 1 are in/,
    );
    assert.deepEqual(more, []);
    // It has received messages 2 and 3, but its log is an earlier copy.
    const old = (log: string) => {
      const text = Deno.readTextFileSync(log);
      Deno.writeTextFileSync(log, text.replace(/after \d+/, "after 1"));
    };
    assert.match(
      String(await away("kim", old)),
      /kim\.log is missing message 2: it has expired/,
    );
    const another = (log: string) =>
      Deno.writeTextFileSync(log, "# store former after 9 for pia\n");
    assert.match(String(await away("pia", another)), /the coordinator has a different store/);
  },
);

ioTest("a member that the coordinator has forgotten registers again, and reports it", async () => {
  await using group = await PersistentGroup.start();
  const mia = await join(group, "mia");
  const noa = await join(group, "noa");
  await runCommands(noa, "disconnect");
  const place = ["--coordinator", group.place];
  assert.equal((await runHere(["coordinator", "remove", "noa", ...place])).code, 0);
  const { code, stderr } = await runHere(["coordinator", "remove", "noa", ...place]);
  assert.deepEqual([code, stderr], [1, "mpcomm coordinator remove: noa is not registered\n"]);
  await runCommands(mia, "msend 1", "msend 2");
  await runCommands(noa, "join");
  assert.match(
    String(warnings(noa)),
    /^.*noa\.log is missing messages 1 to 2: noa is a new member/,
  );
  await runCommands(noa, "disconnect", "join");
  assert.equal(warnings(noa).length, 1);
  assert.match(
    (await runHere(["coordinator", "remove", "noa", ...place])).stderr,
    /noa is online at .*: only the process there can deregister it/,
  );
});

ioTest(
  "while another process has the log, join waits for it to exit and continues the log",
  async () => {
    await using group = await PersistentGroup.start();
    const first = await join(group, "noa");
    const second = group.start("noa", "--exec", "join");
    await second.complaint(/--log: Cannot use .*noa\.log: another process is using it/);
    await runCommands(first, "msend 1");
    await first.event("message");
    await runCommands(first, "quit");
    assert.equal((await second.event("ok")).after, 1);
    await runCommands(second, "msend 2");
    await second.event("message");
    assert.deepEqual(group.texts("noa"), ["1", "2"]);
  },
);

ioTest("a store restored from an older copy loses nothing that is sent from then on", async () => {
  using folder = new TemporaryFolder();
  const place = `127.0.0.1:${freePort()}`;
  const store = `${folder}/group.db`;
  const coordinator = async () => {
    const words = ["coordinator", "--listen", place, "--td", "60", "--store", store, "--json"];
    const program = startHere(words);
    await program.event("listening");
    return program;
  };
  const participant = (id: string) =>
    startHere([
      "participant",
      "--id",
      id,
      "--log",
      `${folder}/${id}.log`,
      "--coordinator",
      place,
      "--json",
      "--exec",
      "join",
    ]);
  await using mia = participant("mia");
  {
    await using _ = await coordinator();
    await mia.event("ok");
    await runCommands(mia, "msend old");
  }
  Deno.copyFileSync(store, `${folder}/copy.db`);
  {
    await using _ = await coordinator();
    await mia.event("connected");
    await runCommands(mia, "msend gone", "msend gone too");
    await mia.event("message", ({ text }) => text === "gone too");
  }
  Deno.renameSync(`${folder}/copy.db`, store);
  await using again = await coordinator();
  assert.match(
    String((await again.event("warning")).reason),
    /the store was restored from a copy: it ends at message/,
  );
  assert.deepEqual(await mia.event("restored"), { event: "restored", after: 1, upTo: 3 });
  await runCommands(mia, "msend new");
  assert.equal((await mia.event("message", ({ text }) => text === "new")).seq, 2);
  const log = await Deno.readTextFile(`${folder}/mia.log`);
  assert.match(
    log,
    /too\n# restored: the store lost all messages after 1, at least up to 3\n# store /,
  );
});

ioTest("a restore doesn't end the session of a participant that is online", async () => {
  using folder = new TemporaryFolder();
  const place = `127.0.0.1:${freePort()}`;
  const store = `${folder}/group.db`;
  const backup = `${folder}/backup.db`;
  const coordinator = async (path: string) => {
    const words = ["coordinator", "--listen", place, "--td", "60", "--store", path, "--json"];
    const program = startHere(words);
    await program.event("listening");
    return program;
  };
  const participant = (id: string) =>
    startHere([
      "participant",
      "--id",
      id,
      "--log",
      `${folder}/${id}.log`,
      "--coordinator",
      place,
      "--json",
    ]);
  await using mia = participant("mia");
  await using noa = participant("noa");
  await using ole = participant("ole");
  {
    await using _ = await coordinator(store);
    await runCommands(mia, "join", "disconnect");
    await runCommands(ole, "register");
    assert.equal((await runHere(["coordinator", "backup", backup, "--store", store])).code, 0);
    await runCommands(mia, "join");
    await runCommands(noa, "register");
    await runCommands(ole, "disconnect", "reconnect");
  }
  await using _ = await coordinator(backup);
  await runCommands(mia, "msend new");
  await runCommands(ole, "deregister");
  await runCommands(noa, "status");
  assert.deepEqual(await noa.event("restored"), { event: "restored", after: 0, upTo: 0 });
  await noa.event("message", ({ text }) => text === "new");
});

ioTest("a member's first message is stored after an undetectable restore", async () => {
  using folder = new TemporaryFolder();
  const place = `127.0.0.1:${freePort()}`;
  const store = `${folder}/group.db`;
  const coordinator = async () => {
    const words = ["coordinator", "--listen", place, "--td", "60", "--store", store, "--json"];
    const program = startHere(words);
    await program.event("listening");
    return program;
  };
  await (await coordinator())[Symbol.asyncDispose]();
  // As in a snapshot of the whole machine, the store's marker goes back too.
  const names = [...Deno.readDirSync(`${folder}`)].map(({ name }) => `${folder}/${name}`);
  const files = names.map((path) => [path, Deno.readFileSync(path)] as const);
  const words = ["participant", "--id", "mia", "--log", `${folder}/mia.log`, "--json"];
  await using mia = startHere([...words, "--coordinator", place]);
  {
    await using _ = await coordinator();
    await runCommands(mia, "join");
  }
  for (const [path, bytes] of files) Deno.writeFileSync(path, bytes);
  await using _ = await coordinator();
  await runCommands(mia, "msend first");
  await mia.event("message", ({ text }) => text === "first");
});
