/** A member and a coordinator whose database file fails, while its write-ahead log still works. */

import assert from "node:assert/strict";
import { formatAddress } from "../../src/base/address.ts";
import { SqliteMessageLog } from "../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { CoordinatorClient } from "../../src/persistent/host/coordinator_client.ts";
import { RunningProcess } from "../cli/processes.ts";
import { freePort } from "../free_ports.ts";
import { DurableMembers } from "../member/cli/durable_members.ts";
import { put, untilDelivered, untilView } from "../member/cli/member_processes.ts";
import { ownAuthenticator } from "../own_secret.ts";
import { canRun, testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

const test = testWith("strace", canRun("strace", "-o", "/dev/null", "true"));

/** Five messages of this size make a checkpoint due. */
const MESSAGE_BYTES = 900_000;

/** Returns the words before a command whose syncs of a file all fail, except for the first. */
function withFailingSyncs(path: string): string[] {
  const fault = ["-e", "trace=fsync", "-e", "inject=fsync:error=EIO:when=2+"];
  return ["strace", "-f", "--seccomp-bpf", "-o", "/dev/null", "-P", path, ...fault];
}

for (const [when, messageCount] of [["while it runs", 5], ["as it stops", 0]] as const) {
  test(`a member fails, and loses nothing, if a checkpoint fails ${when}`, async () => {
    await using group = new DurableMembers("a");
    const prefix = withFailingSyncs(`${group.directory("a")}/member.db`);
    const a = group.start("a", [], { prefix });
    await untilView(a, "a");
    await put(a, "precious");
    await untilDelivered(a, "precious");
    for (let i = 0; i < messageCount; i++) await put(a, "x".repeat(MESSAGE_BYTES));
    if (messageCount === 0) await a.closeInput();
    const { code, stderr } = await a.end();
    assert.equal(code, 1);
    assert.match(stderr, /the disk can't be read or written, or is full\n$/);
    await untilDelivered(group.start("a"), "precious");
  });

  test(`a coordinator fails, and loses nothing, if a checkpoint fails ${when}`, async () => {
    using folder = new TemporaryFolder();
    const path = `${folder}/s.db`;
    SqliteMessageLog.open(path).close();
    const address = { host: "127.0.0.1", port: freePort() };
    await using coordinator = RunningProcess.start(
      ["coordinator", "--listen", formatAddress(address), "--td", "600", "--store", path, "--json"],
      { prefix: withFailingSyncs(path) },
    );
    await coordinator.event("listening");
    const client = new CoordinatorClient(address, ownAuthenticator());
    await client.send({ type: "register", request: "r", id: "ada", address, takeOver: false });
    const payload = new Uint8Array(MESSAGE_BYTES);
    for (let i = 0; i < messageCount; i++) {
      await client.send({ type: "msend", request: `${i}`, id: "ada", payload });
    }
    if (messageCount === 0) await coordinator.type("quit\n");
    const { code, stderr } = await coordinator.end();
    assert.equal(code, 1);
    assert.match(stderr, /s\.db: the disk failed during a checkpoint/);
    using log = SqliteMessageLog.open(path);
    assert.deepEqual([log.lastSeq, [...log.members()].length], [messageCount, 1]);
  });
}
