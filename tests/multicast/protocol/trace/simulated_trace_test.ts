/** Under the simulator's faults, a trace changes nothing, and agrees with what really happened. */

import assert from "node:assert/strict";
import { ORDERS } from "../../../../src/base/process.ts";
import { defaultOrderRun } from "../../../../src/multicast/cli/order_run.ts";
import { TraceFormatter, type TraceRecord } from "../../../../src/multicast/cli/trace_formatter.ts";
import type { TraceEvent } from "../../../../src/multicast/protocol/trace/trace_event.ts";
import { ViewSyncGroup } from "../../../../src/multicast/protocol/views/view_sync_group.ts";
import { simulateOrder } from "../../../../src/multicast/simulator/order_simulation.ts";
import type { OrderSimulationOptions } from "../../../../src/multicast/simulator/order_simulation_options.ts";
import { drawOrderRun } from "../../../../src/multicast/simulator/order_swarm.ts";
import { effort } from "../../../effort.ts";

/** Returns each process's trace, and what its application was given. */
function simulateTraced(options: OrderSimulationOptions) {
  const names = new Map<number, string>();
  const processes: { group: ViewSyncGroup; records: TraceRecord[]; delivered: string[] }[] = [];
  const { traceHash } = simulateOrder({
    ...options,
    makeGroup(self, viewOptions, outbox) {
      const records: TraceRecord[] = [];
      const delivered: string[] = [];
      const formatter = new TraceFormatter();
      const onTrace = (event: TraceEvent) => records.push(formatter.format(event));
      const deliver = outbox.deliver.bind(outbox);
      outbox.deliver = (sender, seq, time, payload) => {
        delivered.push(`${names.get(sender)}:${seq}`);
        deliver(sender, seq, time, payload);
      };
      const group = new ViewSyncGroup(self, { ...viewOptions, onTrace }, outbox);
      names.set(self.id, self.name);
      processes.push({ group, records, delivered });
      return group;
    },
  });
  return { traceHash, processes };
}

/** Lists the deliveries, and asserts that each follows its receipt or multicast in the same view. */
function listDeliveries(records: readonly TraceRecord[]) {
  const held = new Set<string>();
  const delivered: string[] = [];
  for (const { type, messages: [message] = [], text } of records) {
    if (type === "view") held.clear();
    if (message?.kind !== "message") continue;
    const id = `${message.sender}:${message.seq}`;
    if (type === "multicast" || type === "receive") held.add(id);
    if (type === "queue") assert.ok(held.has(id), text);
    if (type !== "deliver") continue;
    assert.ok(held.delete(id), text);
    delivered.push(id);
  }
  return delivered;
}

function assertSound({ text }: TraceRecord) {
  assert.doesNotMatch(text, /undefined|NaN|null/);
  const [, own, received = 0, clock] =
    /clock (?:max\()?(\d+)(?:, (\d+)\))? \+ 1 = (\d+)/.exec(text) ?? [];
  if (clock !== undefined) assert.equal(Math.max(+own!, +received) + 1, +clock, text);
}

for (const order of ORDERS) {
  Deno.test(`a trace of ${order} is true, and leaves the run unchanged`, () => {
    for (let seed = 1; seed <= effort(30); seed++) {
      // A traced process keeps its backlog on UDP.
      const options = { ...drawOrderRun(seed, order), connectionFates: undefined };
      const { traceHash, processes } = simulateTraced(options);
      assert.equal(traceHash, simulateOrder(options).traceHash, `seed ${seed}`);
      for (const { group, records, delivered } of processes) {
        records.forEach(assertSound);
        assert.deepEqual(listDeliveries(records), delivered, `seed ${seed}`);
        const retransmitted = records.filter(({ type }) => type === "retransmit")
          .flatMap(({ messages }) => messages);
        // The counter omits the second copy of a repair that is sent twice.
        assert.ok(retransmitted.length >= group.retransmittedCount, `seed ${seed}`);
      }
    }
  });

  Deno.test(`an idle group in ${order} adds nothing to its trace`, () => {
    const countUntilStop = (minTimeMs: number) => {
      const { processes } = simulateTraced({
        ...defaultOrderRun(1, order),
        messages: 2,
        minTimeMs,
      });
      return processes[0].records.findIndex(({ text }) => text.includes(":stop"));
    };
    const count = countUntilStop(5000);
    assert.ok(count > 0);
    assert.equal(countUntilStop(60_000), count);
  });
}
