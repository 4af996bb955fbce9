/** The user's own secret: its creation, `secret show` and `secret set`. */

import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { normalize } from "node:path";
import { parseChatInput } from "../../src/chat/cli/chat_input.ts";
import { createSecretFile, newSecret, storeSecret } from "../../src/net/secret_file.ts";
import { shellQuote } from "../../src/os/shell_quote.ts";
import { writeExecutable } from "../executable_file.ts";
import { ioTest } from "../permissions.ts";
import { powerCutTest } from "../power_cut.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";
import { mpcommWords } from "./mpcomm.ts";
import { assertRefused, runToEnd } from "./processes.ts";
import { startHere } from "./run_here.ts";

/** A user with an empty home folder. */
class User extends TemporaryFolder {
  readonly file = `${this}/.config/mpcomm/secret`;
  readonly env = { HOME: `${this}`, XDG_CONFIG_HOME: "" };

  get secret(): string {
    return Deno.readTextFileSync(this.file).trim();
  }

  async run(args: string[], input = "", env = {}) {
    const program = startHere(args, { ...this.env, ...env });
    await program.type(input);
    await program.closeInput();
    return await program.end();
  }
}

const LIST = ["manager", "list", "--manager", "127.0.0.1:1"];

testWith("POSIX files")("processes that start at once create one private secret", async () => {
  using user = new User();
  const env = { XDG_CONFIG_HOME: `${user}/.config` };
  const endings = await Promise.all(
    Array.from({ length: 6 }, () => runToEnd(["secret", "show"], { env })),
  );
  for (const { stdout } of endings) assert.ok(stdout.includes(user.secret), stdout);
  assert.deepEqual(readdirSync(`${user}/.config/mpcomm`), ["secret"]);
  assert.equal(Deno.statSync(user.file).mode! & 0o777, 0o600);
  assert.equal(Deno.statSync(`${user}/.config/mpcomm`).mode! & 0o777, 0o700);
});

ioTest("the process that loses the race to create the secret leaves it alone", () => {
  using user = new User();
  const first = newSecret(null);
  assert.ok(createSecretFile(user.file, first));
  assert.ok(!createSecretFile(user.file, newSecret(null)));
  assert.equal(user.secret, first);
});

ioTest("only none opens a group, and then no secret is created", async () => {
  using user = new User();
  await using manager = startHere(["manager", "--listen", "127.0.0.1:0", "--json"], {
    ...user.env,
    MPCOMM_SECRET_FILE: "none",
  });
  const list = ["manager", "list", "--manager", `${(await manager.event("listening")).address}`];
  assert.equal((await user.run([...list, "--secret-file", "none"])).code, 0);
  assert.ok(!existsSync(user.file));
  const { code, stderr } = await user.run(list, "", { MPCOMM_SECRET_FILE: "" });
  assert.match(stderr, /rejected the connection: it has no secret/);
  assert.equal(code, 1);
  assert.ok(existsSync(user.file));
});

testWith("POSIX files")("without a usable config folder, a command says so", async () => {
  using user = new User();
  assertRefused(await user.run(LIST, "", { HOME: "" }), 2, /HOME isn't set.*--secret-file/);
  Deno.writeTextFileSync(`${user}/.config`, "");
  assertRefused(await user.run(LIST), 2, /can't create the secret .*not a folder.*XDG_CONFIG_HOME/);
});

ioTest("a damaged secret is reported, and not replaced", async () => {
  using user = new User();
  createSecretFile(user.file, "mpcomm-secret-1-short");
  assertRefused(await user.run(LIST), 2, /secret: this secret is incomplete/);
  assert.equal(user.secret, "mpcomm-secret-1-short");
});

testWith("POSIX files")("the line of secret show gives a shell's user the secret", async () => {
  using ada = new User();
  using ben = new User();
  const { stdout: line } = await ada.run(["secret", "show"]);
  writeExecutable(
    `${ben}/mpcomm`,
    `#!/bin/sh\nexec ${mpcommWords().map(shellQuote).join(" ")} "$@"`,
  );
  const env = { XDG_CONFIG_HOME: `${ben}/.config`, PATH: `${ben}:${Deno.env.get("PATH")}` };
  const { success } = await new Deno.Command("sh", { args: ["-c", line], env }).output();
  assert.ok(success);
  assert.equal(ben.secret, ada.secret);
  assert.equal(Deno.statSync(ben.file).mode! & 0o777, 0o600);
});

ioTest("secret set keeps each secret that it replaces, and prints none", async () => {
  using user = new User();
  const [a, b, c] = [newSecret(null), newSecret(null), newSecret(null)];
  const inputs = [a, `# ours\r\n${b}\r\n`, `${b}\n`, ` echo ${c} | mpcomm secret set\n`];
  const copies: unknown[] = [];
  for (const input of inputs) {
    const { events, stdout, stderr } = await user.run(["secret", "set", "--json"], input);
    assert.doesNotMatch(stdout + stderr, /mpcomm-secret/);
    copies.push(events[0].saved && Deno.readTextFileSync(`${events[0].saved}`).trim());
  }
  assert.deepEqual(copies, [null, a, null, b]);
  assert.equal(user.secret, c);
  const { stdout, stderr } = await user.run(["secret", "show", "--json"]);
  assert.doesNotMatch(stdout + stderr, /mpcomm-secret/);
});

ioTest("secret set derives the secret from a passphrase", async () => {
  using user = new User();
  await user.run(["secret", "set", "--passphrase"], "correct horse battery staple\n");
  assert.equal(user.secret, "mpcomm-secret-1-GesM4DD9Zj8oeraWTFYzKxa0z-9eP-e2TTkuFGCOK_A");
});

ioTest("secret set changes nothing unless it gets one whole secret that will be used", async () => {
  using user = new User();
  const [old, secret] = [newSecret(null), newSecret(null)];
  createSecretFile(user.file, old);
  for (const input of ["", "a passphrase", secret.slice(0, -5), `${secret}\n${old}`]) {
    assertRefused(await user.run(["secret", "set"], input), 2, /isn't one complete secret/);
  }
  assertRefused(await user.run(["secret", "set", secret]), 2, /"mpcomm-secret-…": give .* stdin/);
  const ignored = await user.run(["secret", "set"], secret, { MPCOMM_SECRET_FILE: "group.key" });
  assertRefused(ignored, 2, /while MPCOMM_SECRET_FILE is set/);
  assert.equal(user.secret, old);
});

ioTest("a secret that is given in the wrong place isn't repeated", async () => {
  using user = new User();
  const secret = newSecret(null);
  const participant = ["participant", "--id", "a", "--log", `${user}/log`, "--json"];
  for (
    const [args, input] of [
      [[...LIST, "--secret-file", ` echo ${secret} | mpcomm secret set`]],
      [["coordinator", secret]],
      [[...participant, "--coordinator", "127.0.0.1:1"], `${secret}\n`],
      [["secret", "set", "--passphrase"], secret],
    ] as const
  ) {
    const { stdout, stderr } = await user.run([...args], input);
    assert.match(stderr, /secret/);
    assert.ok(!(stdout + stderr).includes(secret.slice(-20)), stdout + stderr);
  }
  assert.equal(parseChatInput(` echo ${secret} | mpcomm secret set`).type, "invalid");
});

ioTest("a relative XDG_CONFIG_HOME is ignored", async () => {
  using user = new User();
  const { events } = await user.run(["secret", "show", "--json"], "", { XDG_CONFIG_HOME: "etc" });
  assert.equal(events[0].file, normalize(user.file));
});

ioTest("a lab's variable with something else than a secret gives no key", async () => {
  using user = new User();
  for (const MPCOMM_LAB_SECRET of ["none", "x"]) {
    assertRefused(await user.run(LIST, "", { MPCOMM_LAB_SECRET }), 1, /isn't a secret/);
  }
});

powerCutTest("a secret and its copy are on disk before they are reported", (folder, disk) => {
  const file = `${folder}/mpcomm/secret`;
  createSecretFile(file, newSecret(null));
  disk.assertDurable();
  storeSecret(file, newSecret(null));
  disk.assertDurable();
});
