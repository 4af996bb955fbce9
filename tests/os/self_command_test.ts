import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import config from "../../deno.json" with { type: "json" };
import { BUNDLE_FLAGS, PEER_FLAGS, selfCommand } from "../../src/os/self_command.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

Deno.test("the source tree starts its own main.ts with its configuration", () => {
  const root = new URL("../../", import.meta.url);
  const { command, args } = selfCommand(["peer", "--name", "a b"]);
  assert.equal(command, Deno.execPath());
  const main = fileURLToPath(new URL("main.ts", root));
  assert.deepEqual(args.slice(args.indexOf(main)), [main, "peer", "--name", "a b"]);
  assert.equal(args[args.indexOf("--config") + 1], fileURLToPath(new URL("deno.json", root)));
});

ioTest("a copy from the source tree starts, whatever folder it is started in", async () => {
  const { command, args } = selfCommand(["--version"]);
  using folder = new TemporaryFolder();
  const copy = new Deno.Command(command, { args, cwd: `${folder}`, stdin: "null" });
  const { stdout, stderr } = await copy.output();
  assert.equal(new TextDecoder().decode(stderr), "");
  assert.ok(new TextDecoder().decode(stdout).includes(config.version));
});

Deno.test("the bundle is started as it is, also from a path with spaces", () => {
  const form = {
    standalone: false,
    execPath: "/cache/mpcomm",
    moduleUrl: "file:///C:/my%20cache/chunk-1.js",
    mainUrl: "file:///C:/my%20cache/mpcomm.js",
  };
  const main = Deno.build.os === "windows" ? "C:\\my cache\\mpcomm.js" : "/C:/my cache/mpcomm.js";
  assert.deepEqual(selfCommand(["lab", "--", "x"], form), {
    command: "/cache/mpcomm",
    args: ["run", ...BUNDLE_FLAGS, main, "lab", "--", "x"],
  });
  assert.deepEqual(
    selfCommand(["peer"], form).args,
    ["run", ...BUNDLE_FLAGS, ...PEER_FLAGS, main, "peer"],
  );
});

Deno.test("a deno compile executable is started with the bare arguments", () => {
  const form = {
    standalone: true,
    execPath: "/usr/bin/mpcomm",
    moduleUrl: "file:///tmp/deno-compile-mpcomm/src/os/self_command.ts",
    mainUrl: "file:///tmp/deno-compile-mpcomm/main.ts",
  };
  assert.deepEqual(selfCommand(["lab"], form), { command: "/usr/bin/mpcomm", args: ["lab"] });
});
