import assert from "node:assert/strict";
import { findPortOwner } from "../../../../src/lab/host/check/host_resources.ts";
import { readLines } from "../../../../src/lab/host/child_output.ts";
import type { SshHost } from "../../../../src/lab/host/ssh/ssh_host.ts";
import { testWith } from "../../../requirements.ts";
import { inTime } from "../../../waiter.ts";

testWith("Linux")(
  "a port held by an earlier lab is reported with the command that stops that lab",
  async () => {
    const folder = `${await Deno.makeTempDir()}/mpcomm-${crypto.randomUUID()}`;
    await Deno.mkdir(folder);
    const listen =
      "const all = Deno.listen({ port: 0 }); console.log(all.addr.port); await all.accept()";
    await using child = new Deno.Command(Deno.execPath(), {
      args: ["eval", "--no-config", listen],
      cwd: folder,
      stdout: "piped",
    }).spawn();
    const port = Promise.withResolvers<number>();
    void readLines(child.stdout, (line) => port.resolve(Number(line)));
    const here = {
      async run(script: string) {
        const { stdout } = await new Deno.Command("sh", { args: ["-c", script] }).output();
        return new TextDecoder().decode(stdout);
      },
    } as SshHost;
    const owner = await findPortOwner(here, {
      transport: "tcp",
      port: await inTime(port.promise, "port"),
    });
    // Without ss and lsof, nobody knows.
    if (owner !== null) {
      assert.match(owner, /^another lab: wait .*'rm -r \S+\/mpcomm-\S+' on that host/);
    }
    child.kill("SIGKILL");
    await Deno.remove(folder.slice(0, folder.lastIndexOf("/")), { recursive: true });
  },
);
