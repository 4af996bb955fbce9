import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { Program, RunningProcess } from "../../cli/processes.ts";
import { EPHEMERAL, MESSAGES, PROLOGUE, SECRET } from "../../codec/encryption/noise_vectors.ts";
import { HAS_PERMISSIONS, ioTest } from "../../permissions.ts";
import { got, PersistentGroup, runCommands } from "./persistent_group.ts";

/** Debian's, for which python3-msgpack and python3-cryptography are installed. */
const PYTHON = "/usr/bin/python3";

const FOLDER = fileURLToPath(new URL("../../../examples/05_persistent/", import.meta.url));
const PROGRAM = `${FOLDER}participant.py`;

/** Prints all messages of a connection with these keys and texts. */
const HANDSHAKE = `
import sys
sys.path.append(sys.argv[1])
from sealed import *
psk, prologue, a, b, *texts = map(bytes.fromhex, sys.argv[2:])
a, b = map(X25519PrivateKey.from_private_bytes, (a, b))
publics = [key.public_key().public_bytes(Encoding.Raw, PublicFormat.Raw) for key in (a, b)]
handshake = Handshake(psk, prologue)
print(handshake.message(publics[0], payload=texts[0]).hex())
print(handshake.message(publics[1], a.exchange(b.public_key()), payload=texts[1]).hex())
ciphers = [*map(Cipher, hkdf(handshake.chain, b"", 2))]
for i, text in enumerate(texts[2:]): print(ciphers[i % 2].seal(text).hex())
`;

/** Whether a Python with this module is installed. Prints a notice if not. */
async function hasModule(name: string): Promise<boolean> {
  if (!HAS_PERMISSIONS) return false;
  try {
    const { success } = await new Deno.Command(PYTHON, { args: ["-c", `import ${name}`] }).output();
    if (success) return true;
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  const why = `no python3-${name} here: tests of the participant in Python are skipped\n`;
  Deno.stderr.writeSync(new TextEncoder().encode(why));
  return false;
}

const hasMsgpack = await hasModule("msgpack");
const hasCryptography = await hasModule("cryptography");

for (const isClosed of [false, true]) {
  const where = isClosed ? "in a closed group" : "written from the protocol's page";
  const name = `a participant in Python, ${where}, registers, receives and sends`;
  ioTest(name, { ignore: !hasMsgpack || isClosed && !hasCryptography }, async () => {
    assert.ok((await Deno.readTextFile(PROGRAM)).split("\n").length <= 61, "60 lines");
    await using group = await (isClosed
      ? PersistentGroup.startWithProcess()
      : PersistentGroup.startOpen(RunningProcess.start));
    const [a] = await group.startAll("a");
    await using python = startPython(group);
    await python.output(/register is done/);
    await python.type("from Python: zażółć\n");
    await python.output(/msend is done/);
    await got(a!, "from Python: zażółć");
    // Many, in frames of many.
    for (let i = 0; i < 50; i++) {
      await a!.type(`msend ${i}\\n\n`);
    }
    await a!.event("ok", ({ seq }) =>
      seq === 51);
    // Everything is acknowledged, also after the coordinator has found it again.
    await group.caughtUp("a", "py");
    await group.killCoordinator();
    await group.restartCoordinator();
    await runCommands(a!, "msend again");
    await group.caughtUp("a", "py");
    await python[Symbol.asyncDispose]();
    await runCommands(a!, "msend while it is dead");
    await using next = startPython(group);
    await next.output(/reconnect is done/);
    await group.caughtUp("a", "py");
    await next.closeInput();
    await next.output(/disconnect is done/);
    assert.deepEqual(
      pythonLog(group).map(([seq, sender, text]) => `${seq} ${sender} ${text}`),
      group.log("a").map(({ seq, sender, text }) =>
        `${seq} ${sender} ${text.replaceAll("\\\\", "\\")}`
      ),
    );
  });
}

ioTest(
  "the participant in Python makes the handshake of the public test vectors",
  { ignore: !hasCryptography },
  async () => {
    const args = [SECRET, PROLOGUE, ...EPHEMERAL].map((bytes) => bytes.toHex());
    const { stdout } = await new Deno.Command(PYTHON, {
      args: ["-Bc", HANDSHAKE, FOLDER, ...args, ...MESSAGES.map(([text]) => text)],
    }).output();
    const made = new TextDecoder().decode(stdout).trim().split("\n");
    assert.deepEqual(made, MESSAGES.map(([, sealed]) => sealed));
  },
);

/** Starts the program. */
function startPython(group: PersistentGroup): Program {
  const { host, port } = group.address;
  const args = ["-B", PROGRAM, "py", group.logPath("py"), host, String(port)];
  // A lost coordinator is a stack trace on its stderr.
  const command = new Deno.Command(PYTHON, {
    args,
    env: group.secretFile === null ? {} : { MPCOMM_SECRET_FILE: group.secretFile },
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  });
  return new Program(`python ${args.join(" ")}`, command.spawn(), "SIGKILL");
}

/** Number, sender and text of what the program has logged. */
function pythonLog(group: PersistentGroup): string[][] {
  return Deno.readTextFileSync(group.logPath("py")).split("\n").slice(0, -1).map((line) => {
    const [, seq, sender, text] = line.split("\t");
    return [seq!, sender!, JSON.parse(text!)];
  });
}
