import assert from "node:assert/strict";
import { ProgramBacklog } from "../../../src/member/protocol/program_backlog.ts";

const BACKLOG_BYTES = 20 * 2 ** 20;

function fallBehind() {
  const output = { totalBytes: BACKLOG_BYTES, readBytes: 0, unreadBytes: BACKLOG_BYTES };
  const backlog = new ProgramBacklog(output);
  backlog.update(0);
  return { output, backlog };
}

Deno.test("a program that blocks the group fails after a minute in which it read nothing", () => {
  const { output, backlog } = fallBehind();
  output.readBytes++;
  assert.equal(backlog.update(60_000), null);
  assert.equal(backlog.update(119_999), null);
  assert.match(backlog.update(120_000)!, /hasn't read its input for 60 s/);
  assert.equal(backlog.update(200_000), null);
  assert.deepEqual([backlog.isLagging, backlog.deadline], [false, Infinity]);
});

Deno.test("an excluded member's program has no deadline, since nobody waits for it", () => {
  const { backlog } = fallBehind();
  backlog.startCatchUp();
  assert.equal(backlog.update(60_000), null);
  assert.equal(backlog.deadline, Infinity);
});
