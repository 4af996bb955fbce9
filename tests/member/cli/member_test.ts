import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { startHere } from "../../core/cli/run_here.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { ioTest } from "../../permissions.ts";

ioTest("a program may have last words after its member was asked to stop", async () => {
  using folder = new TemporaryFolder();
  await using manager = startHere(["manager", "--listen", "127.0.0.1:0", "--json"]);
  const at = String((await manager.event("listening")).address);
  const path = `${folder}/socket`;
  await using member = startHere(["member", "--manager", at, "--group", "g", "--socket", path]);
  let program: Deno.UnixConn | null = null;
  while (program === null) {
    await setImmediate();
    program = await Deno.connect({ transport: "unix", path }).catch(() => null);
  }
  const pieces = program.readable.values();
  let read = "";
  const readOn = async () => {
    const { value } = await pieces.next();
    read += new TextDecoder().decode(value);
    return value !== undefined;
  };
  while (!read.includes('"view"')) await readOn();
  member.kill("SIGTERM");
  await setImmediate();
  const lines = '{"multicast":"my lock is free"}\n{"leave":true}\n';
  await program.write(new TextEncoder().encode(lines));
  while (await readOn());
  assert.match(read, /"text":"my lock is free"\}\n(.*\n)*\{"event":"left"\}\n$/);
  assert.equal((await member.end()).code, 143);
});
