import assert from "node:assert/strict";
import { LogFile } from "../../../src/participant/host/log_file.ts";
import { asWindows } from "../../as_windows.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const HEADER = "# store s after 0 for ada\n";
const line = (seq: number) => `${seq}\t2026-01-01T00:00:00.000Z\tben\thello\n`;

ioTest("on Windows, a torn line is truncated, and the log stays readable", async () => {
  using _system = asWindows();
  using folder = new TemporaryFolder();
  const path = `${folder}/a.log`;
  Deno.writeTextFileSync(path, `${HEADER}${line(1)}2\t20`);
  const { file, tail } = await LogFile.open(path, "ada");
  using cleanup = new DisposableStack();
  cleanup.defer(() => file.close());
  await file.append(new TextEncoder().encode(line(2)), tail.state);
  assert.equal(Deno.readTextFileSync(path), HEADER + line(1) + line(2));
  using reader = Deno.openSync(path);
  assert.ok(reader.tryLockSync(false), "a lock on the log itself would be mandatory");
});
