import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { LeaseHolder } from "../../../src/manager/protocol/lease_holder.ts";
import { isReplyTo, type LeaseReply } from "../../../src/manager/protocol/lease_requests.ts";

const REPLIES: readonly LeaseReply[] = [
  { type: "registered", lease: "L", leaseMs: 9000 },
  { type: "renewed", leaseMs: 9000 },
  { type: "deregistered" },
  { type: "unknown" },
  { type: "replaced", by: "g/a" },
];

Deno.test("whatever a manager replies, a process keeps asking, and never evicts its replacement", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new Random(seed);
    const holder = new LeaseHolder({ name: "g/a", id: 1 }, { onRequestDue() {} });
    holder.reportView({ group: 1, number: 1, members: [] });
    let wasReplaced = false;
    for (let round = 0; round < 30; round++) {
      let request = holder.nextRequest(random.chance(0.1));
      while (request !== null) {
        assert.ok(!wasReplaced || request.type === "renew");
        const reply = REPLIES[random.below(REPLIES.length)];
        if (!isReplyTo(request, reply)) {
          holder.handleFailure("an unexpected reply");
          break;
        }
        wasReplaced ||= reply.type === "replaced";
        request = holder.handleReply(request, reply);
      }
      const delayMs = holder.delayMs(random.float());
      assert.ok(delayMs > 0 && delayMs <= 3000);
    }
  }
});
