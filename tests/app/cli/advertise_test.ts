import assert from "node:assert/strict";
import { Programs } from "../../core/cli/nodes.ts";
import { ioTest } from "../../permissions.ts";

const SERVERS: Readonly<Record<string, readonly string[]>> = {
  "manager": ["manager"],
  "coordinator without NATS": ["coordinator", "--td", "1", "--store", ":memory:"],
};

for (const [what, words] of Object.entries(SERVERS)) {
  ioTest(`a ${what} prints its advertised address, with its own port for port 0`, async () => {
    await using programs = new Programs();
    const start = (...more: string[]) =>
      programs.run([...words, "--listen", "127.0.0.1:0", ...more]);

    const json = start("--advertise", "server.test:0", "--json");
    const { address, advertised } = await json.event("listening");
    assert.equal(advertised, String(address).replace("127.0.0.1", "server.test"));

    await start("--advertise", "server.test:80")
      .complaint(
        /Others reach it at server\.test:80 only through a proxy on this machine; without/,
      );
  });
}
