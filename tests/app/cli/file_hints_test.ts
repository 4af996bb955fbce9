import assert from "node:assert/strict";
import { runHere } from "../../cli/run_here.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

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
