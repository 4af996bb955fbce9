import assert from "node:assert/strict";
import { defaultOptions, remoteCommand } from "../../../../src/lab/host/ssh/ssh_args.ts";
import { ioTest } from "../../../permissions.ts";

/** Login shells that people have. */
const SHELLS = ["sh", "bash", "fish", "tcsh", "zsh", "busybox"];
const WORDS = [
  "it's",
  "''",
  "\\",
  "\\\\",
  "\\'",
  "\\n",
  "!x",
  "a\nb",
  "$HOME",
  "`x`",
  "%s",
  "ü 日本",
];

for (const shell of SHELLS) {
  const isMissing = await isNotThere(shell);
  ioTest({
    name: `a script gets through ${shell}, and has its input${
      isMissing ? " (skipped: it needs that shell)" : ""
    }`,
    ignore: isMissing,
    async fn() {
      const quoted = WORDS.map((word) => `'${word.replaceAll("'", `'\\''`)}'`);
      const script = `trap 'printf %s end' EXIT\nprintf '%s\\0' ${quoted.join(" ")}\ncat`;
      const args = [...(shell === "busybox" ? ["sh"] : []), "-c", remoteCommand(script)];
      const child = new Deno.Command(shell, { args, stdin: "piped", stdout: "piped" }).spawn();
      const writer = child.stdin.getWriter();
      await writer.write(new TextEncoder().encode("input "));
      await writer.close();
      const { stdout, code } = await child.output();
      assert.equal(new TextDecoder().decode(stdout), `\n${[...WORDS, "input end"].join("\0")}`);
      assert.equal(code, 0);
    },
  });
}

Deno.test("a remote command has no characters that shells interpret differently", () => {
  const all = String.fromCharCode(...Array.from({ length: 127 }, (_, i) => i + 1));
  // csh takes no line breaks and sees history in "!", fish takes \\ and \' in quotes.
  assert.match(
    remoteCommand(all),
    /^exec sh -c 'echo; eval "\$\(printf %b "([A-Za-z0-9 _.,:=+\/-]|\\0[0-7]{3})*"\)"'$/,
  );
});

async function isNotThere(shell: string): Promise<boolean> {
  if (Deno.build.os === "windows") return true;
  try {
    const quiet = { stdin: "null", stdout: "null", stderr: "null" } as const;
    await new Deno.Command(shell, { args: ["-c", "exit"], ...quiet }).output();
    return false;
  } catch {
    return true;
  }
}

Deno.test("harmful user options are overridden if ssh supports them", () => {
  const known = ["OpenSSH_9.2p1 Debian-2, OpenSSL 3.0.19", "OpenSSH_8.7p1", "OpenSSH_10.0p2"];
  for (const version of [...known, "OpenSSH_for_Windows_9.5p1"]) {
    assert.ok(defaultOptions(version).includes("StdinNull=no"), version);
  }
  for (const version of ["OpenSSH_8.6p1", "OpenSSH_7.9p1", "Sun_SSH_1.1", ""]) {
    assert.deepEqual(defaultOptions(version), [], version);
  }
});
