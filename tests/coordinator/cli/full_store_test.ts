/** A full store refuses messages and nothing else, and recovers once its members need less. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import {
  CoordinatorClient,
  newRequestId,
} from "../../../src/persistent/host/coordinator_client.ts";
import { RunningProcess } from "../../cli/processes.ts";
import { startHere } from "../../cli/run_here.ts";
import { CAN_MOUNT, onTmpfs } from "../../cli/small_disk.ts";
import { freePort } from "../../free_ports.ts";
import { ownAuthenticator } from "../../own_secret.ts";
import { ioTest } from "../../permissions.ts";
import { runCommands } from "../../persistent/cli/persistent_group.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { BOUND_MS, poll } from "../../waiter.ts";

const SIZE_BYTES = 2 * 1024 * 1024;

for (const cause of ["the disk is full", "the file size limit"]) {
  ioTest(`a full store recovers by itself: ${cause}`, { ignore: !CAN_MOUNT }, async () => {
    using folder = new TemporaryFolder();
    using disk = new TemporaryFolder();
    const isLimit = cause === "the file size limit";
    const address = { host: "127.0.0.1", port: freePort() };
    const place = `${address.host}:${address.port}`;
    // The mount lasts as long as this shell, which starts the coordinator again after it has quit.
    const twice = ["sh", "-c", '"$@"; head -c 9000000 /dev/zero > "$0/more"; exec "$@"', `${disk}`];
    await using coordinator = RunningProcess.start(
      ["coordinator", "--listen", place, "--td", "600", "--store", `${disk}/s.db`, "--json"],
      { prefix: isLimit ? [] : [...onTmpfs(`${disk}`, `size=${SIZE_BYTES}`), ...twice] },
    );
    await coordinator.event("listening");
    if (isLimit) {
      const args = ["--pid", String(coordinator.pid), `--fsize=${SIZE_BYTES}`];
      assert.ok((await new Deno.Command("prlimit", { args }).output()).success);
    }
    const client = new CoordinatorClient(address, ownAuthenticator());
    const msend = () =>
      client.send({
        type: "msend",
        request: newRequestId(),
        id: "ada",
        payload: new Uint8Array(20_000).fill(65),
      });
    const participant = (id: string) =>
      startHere([
        "participant",
        "--id",
        id,
        "--log",
        `${folder}/${id}.log`,
        "--coordinator",
        place,
        "--json",
      ]);
    await using ada = participant("ada");
    await using ben = participant("ben");
    await using gone = participant("gone");
    await runCommands(ada, "join");
    await runCommands(ben, "join", "disconnect");
    await runCommands(gone, "join", "disconnect");

    let lastSeq = 0;
    let reply = await msend();
    for (; reply.type === "ok"; reply = await msend()) lastSeq = reply.seq;
    assert.ok(reply.reason.includes(`s.db: ${cause}`), reply.reason);
    if (!isLimit) {
      await coordinator.type("quit\n");
      const { pid } = coordinator;
      await poll("file that fills the disk", () => existsSync(`/proc/${pid}/root${disk}/more`), 20);
      await client.status({ timeoutMs: BOUND_MS });
    }
    // A message that is refused doesn't take the other requests of its turn with it.
    const [refused] = await Promise.all([msend(), runCommands(ben, "join")]);
    assert.equal(refused.type, "error");
    await ben.event("message", ({ seq }) => seq === lastSeq);
    await runCommands(ben, "disconnect", "join");
    assert.equal((await msend()).type, "error", "one member still needs the messages");

    await coordinator.type("remove gone\n");
    await coordinator.event("member", ({ change }) => change === "deregistered");
    await poll("clean-up of the messages", async () => (await client.status()).kept <= 10);
    for (let i = 0; i < lastSeq / 2; i++) assert.equal((await msend()).type, "ok");
  });
}
