import assert from "node:assert/strict";
import { replaceDurably } from "../../src/os/durable_file.ts";
import { onSyncFallback, syncFile } from "../../src/os/file_sync.ts";
import { RunningProcess } from "../cli/processes.ts";
import { runHere } from "../cli/run_here.ts";
import { failFullSyncs } from "../failing_disk.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const test = testWith("POSIX files");
const errno = (code: string) => Object.assign(new Error(code), { code });

test("an unsupported full sync falls back to a plain one, with one warning", () => {
  using folder = new TemporaryFolder();
  for (const error of [errno("ENOTSUP"), errno("EINVAL"), new Error("No ioctl (os error 25)")]) {
    const warnings: string[] = [];
    onSyncFallback((reason) => warnings.push(reason));
    using _disk = failFullSyncs(error);
    replaceDurably(`${folder}/state`, error.message);
    assert.equal(Deno.readTextFileSync(`${folder}/state`), error.message);
    assert.equal(warnings.length, 1);
  }
});

test("a sync that fails for another reason isn't repeated", () => {
  using folder = new TemporaryFolder();
  for (const code of ["EIO", "ENOSPC"]) {
    using _disk = failFullSyncs(errno(code));
    assert.throws(() => replaceDurably(`${folder}/state`, "new"), { code });
  }
});

testWith("Linux")("a failure of the plain sync is an error that names it", async () => {
  using file = Deno.openSync("/dev/null");
  await assert.rejects(syncFile(file, "/dev/null", "data"), { code: "EINVAL", message: /^fsync/ });
});

test("a participant writes its log on a share without a full sync", async () => {
  using folder = new TemporaryFolder();
  const options = ["--listen", "127.0.0.1:0", "--td", "60", "--store", ":memory:", "--json"];
  await using coordinator = RunningProcess.start(["coordinator", ...options]);
  const { address } = await coordinator.event("listening");
  using _disk = failFullSyncs(errno("ENOTSUP"));
  const ada = ["participant", "--id", "ada", "--log", `${folder}/log`, `--coordinator=${address}`];
  const { code, stderr } = await runHere([...ada, "--exec", "join; msend hello; quit"]);
  assert.equal(code, 0, stderr);
  assert.equal(stderr.match(/doesn't support a full sync/g)?.length, 1);
  assert.match(Deno.readTextFileSync(`${folder}/log`), /hello/);
});
