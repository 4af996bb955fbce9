import assert from "node:assert/strict";
import { type LimitedGroup, LogLimit } from "../../../src/member/protocol/log_limit.ts";

function warningFor(fields: Partial<LimitedGroup>): string {
  let warning = "";
  const limit = new LogLimit({ warn: (reason) => warning = reason, failAndLeave: assert.fail });
  const group = { isSnapshotOverdue: true, logSizeBytes: 1, maxLogBytes: 2, ...fields };
  limit.check(group as LimitedGroup, "ready", 0);
  return warning;
}

Deno.test("only a member without --data advises --from-now-on at its log limit", () => {
  assert.match(warningFor({}), /--from-now-on/);
  const durableWarning = warningFor({ isLearner: false });
  assert.match(durableWarning, /\{"snapshot":null\}/);
  assert.doesNotMatch(durableWarning, /--from-now-on/);
});
