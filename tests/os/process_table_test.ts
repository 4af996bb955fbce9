import assert from "node:assert/strict";
import {
  canPassTerminal,
  descendantGroups,
  isInBackground,
  listGroup,
  listOtherProcesses,
  listProcesses,
  parseProcesses,
  type ProcessTable,
} from "../../src/os/process_table.ts";
import { testWith } from "../requirements.ts";

/** A table of processes: number, parent, group and the group that has the terminal. */
function tableOf(...rows: [number, number, number, number][]): ProcessTable {
  return new Map(rows.map(([pid, parent, group, terminalGroup]) => {
    return [pid, {
      pid,
      parent,
      group,
      terminalGroup,
      isZombie: false,
      isRunnable: false,
      residentBytes: 0,
    }];
  }));
}

testWith("POSIX signals")(
  "this process and its child are listed, also by process group",
  async () => {
    await using child = new Deno.Command("cat", { stdin: "piped", detached: true }).spawn();
    const table = await listProcesses();
    const own = table.get(Deno.pid)!;
    assert.equal(own.parent, Deno.ppid);
    assert.ok(own.group > 0);
    assert.equal(table.get(child.pid)?.parent, Deno.pid);
    assert.deepEqual((await listGroup(child.pid)).map(({ pid }) => pid), [child.pid]);
    await child.stdin.close();
  },
);

testWith("Linux")("a process that exits while its file is being read is left out", async () => {
  await using child = new Deno.Command("cat", { stdin: "piped" }).spawn();
  const { readTextFile } = Deno;
  using cleanup = new DisposableStack();
  cleanup.defer(() => Deno.readTextFile = readTextFile);
  Deno.readTextFile = async (path) => {
    if (path !== `/proc/${child.pid}/stat`) return await readTextFile(path);
    using file = Deno.openSync(path);
    await child.stdin.close();
    await child.status;
    return `${await file.read(new Uint8Array(1))}`;
  };
  const table = await listProcesses();
  assert.ok(table.has(Deno.pid));
  assert.ok(!table.has(child.pid));
});

testWith("Linux")("a known process is left out of the list, unless its PID was reused", () => {
  const own = listOtherProcesses(new Map())!.get(Deno.pid)!;
  assert.ok(own.residentBytes > 2 ** 20);
  const known = new Map([[Deno.pid, own]]);
  assert.ok(!listOtherProcesses(known)!.has(Deno.pid));
  known.set(Deno.pid, { ...own, group: own.group + 1 });
  assert.ok(listOtherProcesses(known)!.has(Deno.pid));
  assert.equal(known.size, 0);
});

Deno.test("names with brackets, spaces and line breaks don't confuse the reader of /proc", () => {
  const table = parseProcesses(
    "7 (a) S 1) S 1 7 7 34816 9 4194304 1\n8 (b\n8 (c) Z 9 8) Z 7 7 7 0 -1 4194304 2\n",
  );
  assert.deepEqual([...table.values()], [
    {
      pid: 7,
      parent: 1,
      group: 7,
      terminalGroup: 9,
      isZombie: false,
      isRunnable: false,
      residentBytes: 0,
    },
    {
      pid: 8,
      parent: 7,
      group: 7,
      terminalGroup: -1,
      isZombie: true,
      isRunnable: false,
      residentBytes: 0,
    },
  ]);
});

Deno.test("the answer of ps is understood as well", () => {
  const table = parseProcesses("    1 Ss       0     1     0\n  412 Z+      1   400   400\n");
  assert.deepEqual([...table.values()], [
    {
      pid: 1,
      parent: 0,
      group: 1,
      terminalGroup: 0,
      isZombie: false,
      isRunnable: false,
      residentBytes: 0,
    },
    {
      pid: 412,
      parent: 1,
      group: 400,
      terminalGroup: 400,
      isZombie: true,
      isRunnable: false,
      residentBytes: 0,
    },
  ]);
});

Deno.test("memory is listed in pages by /proc, and in KiB by ps", () => {
  const stat = `7 (a) S 1 7 7 0 -1 ${"9 ".repeat(15)}100 5 6\n`;
  assert.equal(parseProcesses(stat, 16_384).get(7)!.residentBytes, 1_638_400);
  assert.equal(parseProcesses("  7 S  1  7  0  100\n").get(7)!.residentBytes, 102_400);
});

Deno.test("groups are those of a process and of all below it", () => {
  const table = tableOf([1, 0, 1, 0], [5, 1, 5, 0], [6, 5, 5, 0], [7, 6, 7, 0], [8, 1, 8, 0]);
  assert.deepEqual([...descendantGroups(table, 5)], [5, 7]);
  assert.deepEqual([...descendantGroups(table, 99)], []);
});

Deno.test("a table with a cycle doesn't hang the search", () => {
  assert.deepEqual([...descendantGroups(tableOf([5, 6, 5, 0], [6, 5, 6, 0]), 9)], []);
});

Deno.test("the terminal is passed on unless another process in the pipeline may need it", () => {
  const shell: [number, number, number, number] = [2, 1, 2, 3];
  const alone = tableOf(shell, [3, 2, 3, 3], [4, 3, 3, 3]);
  assert.ok(canPassTerminal(alone, 3));
  const inScript = tableOf(shell, [3, 2, 3, 3], [4, 3, 3, 3]);
  assert.ok(canPassTerminal(inScript, 4), "who waits for it doesn't want the terminal");
  const beforePager = tableOf(shell, [3, 2, 3, 3], [4, 2, 3, 3]);
  assert.ok(!canPassTerminal(beforePager, 3));
  const inBackground = tableOf([2, 1, 2, 2], [3, 2, 3, 2]);
  assert.ok(!canPassTerminal(inBackground, 3));
  assert.ok(isInBackground(inBackground, 3));
  assert.ok(!isInBackground(alone, 3));
  assert.ok(
    !isInBackground(tableOf([3, 1, 3, -1]), 3),
    "without a terminal there is no background",
  );
});
