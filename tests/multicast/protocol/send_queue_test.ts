import assert from "node:assert/strict";
import fc from "fast-check";
import { SendQueue } from "../../../src/multicast/protocol/send_queue.ts";

Deno.test("unsettled messages are multicast again in each view, once and in order", () => {
  const step = fc.oneof(
    fc.record({ type: fc.constant("push" as const) }),
    fc.record({ type: fc.constant("take" as const) }),
    fc.record({ type: fc.constant("settle" as const), more: fc.nat(5) }),
    fc.record({ type: fc.constant("view" as const) }),
  );
  fc.assert(fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
    const queue = new SendQueue();
    let count = 0;
    let settled = 0;
    let inView = 0;
    for (const action of steps) {
      if (action.type === "push") {
        assert.equal(queue.push(Uint8Array.of(count & 0xff)), ++count);
      } else if (action.type === "take" && inView < count) {
        assert.deepEqual(queue.take(), Uint8Array.of(inView++ & 0xff));
      } else if (action.type === "settle") {
        // A state transfer can settle messages that are still waiting, or that were never queued.
        settled += action.more;
        inView = Math.max(inView, settled);
        count = Math.max(count, settled);
        queue.settle(settled);
      } else if (action.type === "view") {
        queue.rewind();
        inView = settled;
      }
      assert.deepEqual(
        [queue.count, queue.unsettledCount, queue.waitingCount, queue.waitingBytes],
        [count, count - settled, count - inView, count - inView],
      );
    }
  }));
});
