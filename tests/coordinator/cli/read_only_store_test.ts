/** A read-only store can be checked and backed up. Other commands report why they fail. */

import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { chmodSync, copyFileSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { SqliteMessageLog } from "../../../src/coordinator/host/sqlite/sqlite_message_log.ts";
import { type Ending, RunningProcess } from "../../cli/processes.ts";
import { CAN_MOUNT } from "../../cli/small_disk.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { addMessages } from "../host/repair/damaged_stores.ts";

/** Without its capabilities, root is bound by a file's mode like any owner. */
const UNPRIVILEGED = [
  "unshare",
  "--map-root-user",
  "setpriv",
  "--bounding-set=-all",
  "--inh-caps=-all",
];

/** A way to protect the store in a folder. */
interface Protection {
  /** Returns the prefix for commands. */
  apply(folder: string): readonly string[];
  readonly reason: RegExp;
  /** The exit code of a command that needs to write: a mount may become writable again. */
  readonly code: number;
}

const PROTECTIONS: Readonly<Record<string, Protection>> = {
  "read-only files": {
    apply(folder) {
      for (const name of readdirSync(folder)) chmodSync(`${folder}/${name}`, 0o444);
      return UNPRIVILEGED;
    },
    reason: /s\.db: no permission to write\n/,
    code: 2,
  },
  "a read-only folder": {
    apply(folder) {
      chmodSync(folder, 0o555);
      return UNPRIVILEGED;
    },
    reason: /s\.db: no permission( to write in its folder)?\n/,
    code: 2,
  },
  "a read-only mount": {
    apply(folder) {
      const script = 'mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && exec "$@"';
      return ["unshare", "--map-root-user", "--mount", "sh", "-c", script, folder];
    },
    reason: /s\.db: read-only file system\n/,
    code: 1,
  },
};

function contentsOf(folder: string): Record<string, string> {
  return Object.fromEntries(
    readdirSync(folder).map((name) => [name, hash("sha1", readFileSync(`${folder}/${name}`))]),
  );
}

for (const [what, { apply, reason, code }] of Object.entries(PROTECTIONS)) {
  for (const state of ["stopped", "crashed"]) {
    ioTest(`a ${state} store with ${what} can only be read`, { ignore: !CAN_MOUNT }, async () => {
      using scratch = new TemporaryFolder();
      using cleanup = new DisposableStack();
      const folder = `${scratch}/protected`;
      const original = `${scratch}/s.db`;
      const store = `${folder}/s.db`;
      const backup = `${scratch}/backup.db`;
      mkdirSync(folder);
      cleanup.defer(() => chmodSync(folder, 0o755));
      using log = SqliteMessageLog.open(original);
      addMessages(log, 3);
      if (state === "stopped") log.close();
      else copyFileSync(`${original}-wal`, `${store}-wal`);
      copyFileSync(original, store);
      const before = contentsOf(folder);
      const prefix = apply(folder);

      const run = async (expected: number, ...words: string[]): Promise<Ending> => {
        await using command = RunningProcess.start(["coordinator", ...words, "--json"], { prefix });
        const ending = await command.end();
        assert.equal(ending.code, expected, ending.stderr);
        assert.deepEqual(contentsOf(folder), before);
        return ending;
      };
      assert.equal((await run(0, "check", store)).events.at(-1)!.lastSeq, 3);
      assert.equal((await run(0, "backup", backup, "--store", store)).events.at(-1)!.messages, 3);
      assert.match(
        (await run(code, "restore", backup, "--store", store, "--fresh")).stderr,
        reason,
      );
      const start = ["--listen", "127.0.0.1:0", "--td", "60", "--store", store];
      assert.match((await run(code, ...start)).stderr, reason);
    });
  }
}
