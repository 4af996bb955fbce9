import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readHiddenLine } from "../../src/cli/secret_prompt.ts";
import { parseSecret } from "../../src/codec/encryption/secret.ts";
import { ioTest } from "../permissions.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { mpcommWords } from "./mpcomm.ts";
import { refuses, runHere } from "./run_here.ts";

/** A command that needs no running group. */
const LIST = ["manager", "list", "--manager", "127.0.0.1:1"];

testWith("POSIX files")(
  "each secret is different, and only its owner can read its file",
  async () => {
    using folder = new TemporaryFolder();
    const file = `${folder}/group.key`;
    const [command, ...args] = mpcommWords();
    const words = [command!, ...args, "secret"].map((word) => `'${word}'`).join(" ");
    const { success } = await new Deno.Command("sh", {
      args: ["-c", `umask 022; ${words} >'${file}'`],
    }).output();
    assert.ok(success);
    assert.equal((await Deno.stat(file)).mode! & 0o777, 0o600);
    const { stdout } = await runHere(["secret"]);
    const [one, other] = [parseSecret(stdout), parseSecret(await Deno.readTextFile(file))];
    assert.equal(one!.length, 32);
    assert.notDeepEqual(one, other);
  },
);

ioTest("a short passphrase is refused", async () => {
  const { code, stderr } = await runHere(["secret", "--passphrase"], "too short\n");
  assert.equal(code, 2);
  assert.match(stderr, /^mpcomm secret: a passphrase needs at least 16 characters.*\n$/);
});

testWith("POSIX files")(
  "a secret file is read in common formats; other files are rejected by name",
  async () => {
    using folder = new TemporaryFolder();
    const { stdout: line } = await runHere(["secret"]);
    const utf16 = new Uint8Array(new Uint16Array([0xfeff, ...Buffer.from(line)]).buffer);
    const encode = (text: string) => new TextEncoder().encode(text);
    const fine = [encode(line), encode(`\ufeff# ours\r\n\r\n  ${line.trim()}  \r\n`), utf16];
    const file = `${folder}/group.key`;
    for (const bytes of fine) {
      await Deno.writeFile(file, bytes, { mode: 0o600 });
      await refuses([...LIST, "--secret-file", file], /No manager at 127\.0\.0\.1:1/, 1);
    }
    const wrong = [
      ["", /group\.key: this file is empty: create a secret with/],
      ["hello\n", /group\.key: this isn't a secret: create one with/],
      [line.slice(0, 40), /group\.key: this secret is incomplete: copy the file again/],
      [line + line, /group\.key: this file has more than a secret in it/],
    ] as const;
    for (const [text, message] of wrong) {
      await Deno.writeTextFile(file, text);
      await refuses([...LIST, "--secret-file", file], message);
    }
    await refuses(
      [...LIST, "--secret-file", line.trim()],
      /takes the name of a file, not the secret/,
    );
    await Deno.writeTextFile(file, line);
    for (const mode of [0o644, 0o444, 0o602]) {
      await Deno.chmod(file, mode);
      await refuses([...LIST, "--secret-file", file], /group\.key: every user .*chmod 600/);
    }
    await Deno.chmod(file, 0o440); // As systemd and Kubernetes pass it.
    await refuses([...LIST, "--secret-file", file], /No manager/, 1);
    await refuses([...LIST, "--secret-file", `${file}.old`], /group\.key\.old: no such file/);
  },
);

/** Types these pieces, and returns what was read, and whether the terminal shows text again. */
async function typeHidden(...pieces: string[]) {
  const modes: boolean[] = [];
  const line = await readHiddenLine({
    setRaw: (isRaw) => void modes.push(isRaw),
    read(buffer) {
      const piece = pieces.shift();
      if (piece === undefined) return Promise.resolve(null);
      const { written } = new TextEncoder().encodeInto(piece, buffer);
      return Promise.resolve(written);
    },
  });
  assert.deepEqual(modes, [true, false]);
  return line;
}

Deno.test("a passphrase can be edited while it is typed, and cancelled", async () => {
  assert.equal(await typeHidden("wrong\x15ho", "rsee\x7f\r"), "horse");
  assert.equal(await typeHidden("hor\x03"), null);
  assert.equal(await typeHidden("\x04"), null);
  assert.equal(await typeHidden("hor"), null);
});
