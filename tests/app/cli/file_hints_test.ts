import assert from "node:assert/strict";
import { refuses, runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { assertCommandLine } from "./command_lines.ts";

const MACHINES_READERS = ["chat", "tokenring", "gossip"].map((name) => `${name} ada --machines`);

/** Returns the usage error of a command line that ends with a file with this text. */
async function refusalOf(line: string, text: string): Promise<string> {
  using folder = new TemporaryFolder();
  await Deno.writeTextFile(`${folder}/given`, text);
  const { code, stderr } = await runHere([...line.split(" "), `${folder}/given`]);
  assert.equal(code, 2, stderr);
  return stderr;
}

ioTest("a coordinator's file is recognized by the other commands", async () => {
  for (const text of ["5000\r\n60\r\n", "port = 5000\ntd = 60", '{"port": 5000, "td": 60}']) {
    for (const line of ["participant", "manager", "chat", ...MACHINES_READERS]) {
      assert.match(
        await refusalOf(line, text),
        /coordinator's config file, for 'mpcomm coordinator /,
      );
    }
  }
});

ioTest("a participant's file is recognized by the other commands", async () => {
  const texts = [
    "ada\nada.log\n127.0.0.1 5000\n",
    "1001\n1001.txt\nlocalhost:5000\n",
    "id=ada\nlog=ada.log\ncoordinator=127.0.0.1:5000",
    "participant.id=ada\nparticipant.log=ada.log\ncoordinator.address=127.0.0.1:5000",
  ];
  for (const text of texts) {
    for (const line of ["coordinator", "peer", "gossip", ...MACHINES_READERS]) {
      assert.match(
        await refusalOf(line, text),
        /participant's config file, for 'mpcomm participant /,
      );
    }
  }
});

ioTest("a machines file is recognized as a config file, and without --machines", async () => {
  const texts = [
    "ada 127.0.0.1:7001\nben 127.0.0.1:7002\n",
    '{"ada": "127.0.0.1:7001", "ben": "127.0.0.1:7002"}',
  ];
  for (const text of texts) {
    assert.match(await refusalOf("coordinator", text), /a machines file.* the port, and td/);
    assert.match(await refusalOf("participant", text), /a machines file.* its ID, its log/);
    assert.match(await refusalOf("gossip ada", text), /'mpcomm gossip NAME --machines /);
    assert.match(await refusalOf("tokenring", text), /'mpcomm tokenring NAME --machines /);
  }
});

ioTest("an error in the right file isn't taken for a wrong file", async () => {
  const shared = (td: string, id: string) =>
    `coordinator.address=127.0.0.1:5000\ncoordinator.td=${td}\n` +
    `participant.id=${id}\nparticipant.log=a.log`;
  const cases = [
    ["coordinator", "5000\nsoon"],
    ["coordinator", "5000\n60\n127.0.0.1:5000"],
    ["coordinator", shared("soon", "a")],
    ["participant", shared("60", "-a")],
    ["participant", "1001\n1001.log"],
    ["participant", "coordinator 127.0.0.1:5000"],
    ["chat ada --machines", "127.0.0.1:7001\n127.0.0.1:7002\n127.0.0.1:7003"],
  ];
  for (const [line, text] of cases) {
    assert.doesNotMatch(await refusalOf(line, text), /looks like/);
  }
});

ioTest("a config file's values, given as arguments, get a command line with options", async () => {
  const participant = "participant --id ada --log ada.log --coordinator 127.0.0.1:5000";
  const suggestions = {
    "coordinator 5000 60": "coordinator --listen 0.0.0.0:5000 --td 60",
    "coordinator 127.0.0.1 5000 0.5": "coordinator --listen 127.0.0.1:5000 --td 0.5",
    "participant ada ada.log 127.0.0.1 5000": participant,
    "participant ada ada.log 127.0.0.1:5000": participant,
  };
  for (const [line, suggestion] of Object.entries(suggestions)) {
    await refuses(line.split(" "), RegExp(`: mpcomm ${RegExp.escape(suggestion)}$`, "m"));
    await assertCommandLine(`mpcomm ${suggestion}`);
  }
});

ioTest("a server that is given a port or an address suggests --listen", async () => {
  for (const command of ["manager", "coordinator"]) {
    await refuses([command, "5000"], /--listen 127\.0\.0\.1:5000$/m);
    await refuses([command, "0.0.0.0:5000"], /--listen 0\.0\.0\.0:5000$/m);
    await refuses([command, "203.0.113.1:5000"], /--advertise 203\.0\.113\.1:5000$/m);
  }
});

ioTest("arguments after an existing file aren't taken for a config file's values", async () => {
  using folder = new TemporaryFolder();
  await Deno.writeTextFile(`${folder}/a.conf`, "ada\nada.log\n127.0.0.1 5000\n");
  const { code, stderr } = await runHere(["participant", `${folder}/a.conf`, "msend", "at", "5"]);
  assert.equal(code, 2);
  assert.doesNotMatch(stderr, /--coordinator/);
});
