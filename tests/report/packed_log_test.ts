import assert from "node:assert/strict";
import fc from "fast-check";
import type { DeliveredRounds, EventColumns } from "../../src/report/event_columns.ts";
import { LinearOrder } from "../../src/report/linear_order.ts";
import { packEvents, packRounds, unpackLog, unpackMatrix } from "../../src/report/packed_log.ts";
import { samples } from "../multicast/checkers/random_runs.ts";
import { cleanActions, runOfActions } from "../multicast/checkers/script.ts";

const HALF_A_MICROSECOND_MS = 0.000_5;
/** The relative rounding error of the calculations. */
const PRECISION = 2 ** -50;

const time = fc.oneof(
  fc.constant(NaN),
  fc.nat(1000),
  fc.maxSafeNat(),
  fc.double({ min: 0, noNaN: true, noDefaultInfinity: true }),
);

const event = fc.record({
  kind: fc.nat(2),
  process: fc.nat(65_535),
  sender: fc.oneof(fc.nat(3), fc.nat(65_535)),
  seq: fc.oneof(fc.integer({ min: 1, max: 9 }), fc.integer({ min: 1, max: 2 ** 32 - 1 })),
  time,
  at: time,
});

async function assertRoundTrip(events: EventColumns): Promise<void> {
  const { at, ...rest } = await unpackLog({
    count: events.kind.length,
    base64: await packEvents(events),
  });
  const { at: wantedAt, ...wanted } = events;
  assert.deepEqual(rest, wanted);
  at.forEach((value, i) => {
    const difference = Math.abs(value - wantedAt[i]!);
    const most = HALF_A_MICROSECOND_MS + Math.abs(wantedAt[i]!) * PRECISION;
    assert.ok(
      Number.isNaN(wantedAt[i]!) ? Number.isNaN(value) : difference <= most + PRECISION,
      `${value}`,
    );
  });
}

Deno.test("arbitrary events survive packing", async () => {
  await fc.assert(fc.asyncProperty(fc.array(event), async (list) => {
    await assertRoundTrip({
      kind: Uint8Array.from(list, ({ kind }) => kind),
      process: Uint32Array.from(list, ({ process }) => process),
      sender: Uint32Array.from(list, ({ sender }) => sender),
      seq: Uint32Array.from(list, ({ seq }) => seq),
      time: Float64Array.from(list, ({ time }) => time),
      // Larger times would overflow in microseconds.
      at: Float64Array.from(list, ({ at }) => at < 1e300 ? at : NaN),
    });
  }));
});

Deno.test("the events of runs survive packing", async () => {
  await fc.assert(fc.asyncProperty(samples, fc.boolean(), async ({ run }, sharesClock) => {
    await assertRoundTrip(new LinearOrder(run, sharesClock).columns());
  }));
});

Deno.test("deliveries survive packing, even for processes without any", async () => {
  const rounds: fc.Arbitrary<DeliveredRounds> = fc.array(fc.tuple(fc.nat(65_535), fc.nat(9))).map(
    (list) => ({
      sender: Uint32Array.from(list, ([sender]) => sender),
      seq: Uint32Array.from(list, ([, seq]) => seq),
    }),
  );
  await fc.assert(fc.asyncProperty(fc.array(rounds), async (processes) => {
    const base64 = await packRounds(processes);
    assert.deepEqual(await unpackMatrix({ base64 }, processes.length), processes);
  }));
});

Deno.test("an event of an ordinary run takes about three bytes", async () => {
  const senders = Array.from({ length: 300 }, (_, k) => (7 * k * k) % 6);
  const run = runOfActions(cleanActions(senders, [0, 3, 1, 4, 2, 5]));
  const events = new LinearOrder(run, true).columns();
  assert.equal(events.kind.length, 3600);
  const { length } = await packEvents(events);
  assert.ok(length < 3 * events.kind.length, `${length} bytes`);
});

Deno.test("truncated data is rejected", async () => {
  const base64 = await packRounds([{ sender: Uint32Array.of(1), seq: Uint32Array.of(2) }]);
  await assert.rejects(unpackMatrix({ base64 }, 2), RangeError);
  await assert.rejects(unpackLog({ base64, count: 4 }), RangeError);
  await assert.rejects(unpackLog({ base64: base64.slice(0, 4), count: 4 }));
});
