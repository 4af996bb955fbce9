import assert from "node:assert/strict";
import { inputError, UsageError } from "../../src/cli/exit_codes.ts";
import { TransientError } from "../../src/os/transient_error.ts";

function systemError(code: string) {
  return Object.assign(new Error("It failed"), { code });
}

function reworded(cause: unknown) {
  return new Error("Cannot read the list", { cause: new Error("list.txt", { cause }) });
}

Deno.test("A failure that a retry may fix is not wrong usage, however often it was reworded", () => {
  const errnos = "ENOSPC EDQUOT EIO EROFS EMFILE ENFILE ENOMEM EADDRINUSE EADDRNOTAVAIL EAI_AGAIN";
  const causes = [
    ...errnos.split(" ").map(systemError),
    new Error("Disk quota exceeded (os error 122): writefile 'votes'"),
    new TransientError("Another process holds the store"),
  ];
  for (const cause of causes) {
    assert.ok(!(inputError(cause) instanceof UsageError), String(cause));
    assert.ok(!(inputError(inputError(reworded(cause)), "--log") instanceof UsageError));
  }
});

Deno.test("A missing, forbidden or malformed file is wrong usage", () => {
  const causes = [
    ..."ENOENT EACCES EISDIR ENOTDIR ENAMETOOLONG ERR_INVALID_URL".split(" ").map(systemError),
    new SyntaxError("list.txt:3: unknown column 'No space left on device (os error 28)'"),
    "no error object",
  ];
  for (const cause of causes) {
    assert.ok(inputError(cause) instanceof UsageError, String(cause));
    assert.ok(inputError(reworded(cause)) instanceof UsageError, String(cause));
  }
});

Deno.test("The message starts with the prefix, and the cause is kept", () => {
  const cause = systemError("ENOSPC");
  assert.equal(inputError(cause).message, "It failed");
  assert.equal(inputError(cause, "--log").message, "--log: It failed");
  assert.equal(inputError(cause, "--log", "Cannot write").message, "--log: Cannot write");
  assert.equal(inputError(cause).cause, cause);
});
