import assert from "node:assert/strict";
import { CongestionWindow } from "../../../../src/multicast/protocol/transport/congestion_control.ts";

const BUFFER_SHARE_BYTES = 50_000;

/** A path with a fixed rate, an unbounded queue, and optionally competing traffic. */
class Path {
  readonly window = new CongestionWindow(BUFFER_SHARE_BYTES, true);
  now = 0;
  #sent = 0;
  /** The data in flight: total bytes, and when they arrive and are acknowledged. */
  #inFlight: { total: number; at: number }[] = [];
  #freeAt = 0;
  #hellos: { at: number; ms: number; oneWayMs: number }[] = [];

  constructor(
    readonly roundTripMs: number,
    readonly bytesPerMs: number,
    readonly competingQueueMs: (now: number) => number = () => 0,
  ) {
    this.window.sample(roundTripMs, 0, 0, 0);
  }

  /** The queueing delay of a byte that is sent now. */
  get queueMs(): number {
    return Math.max(0, this.#freeAt - this.now) + this.competingQueueMs(this.now);
  }

  /** Keeps the window full for this long. Returns the bytes that arrived. */
  run(ms: number, lostRate = 0): number {
    const before = this.window.arrivedBytes;
    for (const end = this.now + ms; this.now < end; this.now++) {
      if (this.window.startSample(this.#sent, this.now)) {
        const ms = this.roundTripMs + this.queueMs;
        this.#hellos.push({ at: this.now + ms, ms, oneWayMs: this.queueMs });
      }
      while (this.#hellos.length > 0 && this.#hellos[0]!.at <= this.now) {
        const { ms, oneWayMs, at } = this.#hellos.shift()!;
        this.window.sample(ms + this.now - at, oneWayMs, this.#sent, this.now);
      }
      while (this.#sent - this.window.arrivedBytes < this.window.bytes) this.#send(lostRate);
      this.window.markLimiting(true);
      while (this.#inFlight.length > 0 && this.#inFlight[0]!.at <= this.now) {
        this.window.onAcked(this.#inFlight.shift()!.total, this.#sent, this.now);
      }
    }
    return this.window.arrivedBytes - before;
  }

  #send(lostRate: number): void {
    this.#sent += 1000;
    if (lostRate > 0 && this.#sent % (1000 / lostRate) < 1000) {
      this.window.onLoss(1000, this.#sent, 1000);
    }
    this.#freeAt = Math.max(this.#freeAt, this.now) + 1000 / this.bytesPerMs;
    this.#inFlight.push({ total: this.#sent, at: this.#freeAt + this.roundTripMs });
  }
}

Deno.test("a free path is full after a few round trips, and nothing queues for long", () => {
  const path = new Path(80, 5000);
  path.run(1000);
  let arrived = 0;
  const queuesMs = Array.from({ length: 40 }, () => {
    arrived += path.run(100);
    return path.queueMs;
  });
  assert.ok(arrived > 0.9 * 4000 * 5000, `${arrived}`);
  assert.ok(queuesMs.every((ms) => ms < 40), `${queuesMs} ms`);
  assert.ok(queuesMs.filter((ms) => ms < 20).length > 20, `${queuesMs} ms`);
});

Deno.test("random loss doesn't shrink the window", () => {
  const path = new Path(80, 5000);
  path.run(1000, 0.01);
  assert.ok(path.run(4000, 0.01) > 0.9 * 4000 * 5000);
});

Deno.test("one late sample doesn't end slow start, wherever it falls in a round", () => {
  for (let lateStep = 1; lateStep <= 40; lateStep++) {
    const window = new CongestionWindow(BUFFER_SHARE_BYTES, true);
    window.sample(80, 0, 0, 0);
    // Every 10 ms, 5000 bytes and a hello are sent, and those of 100 ms ago are answered.
    for (let step = 0; step <= 50; step++) {
      const before = window.bytes;
      const [sentBytes, now] = [5000 * step, 10 * step];
      window.markLimiting(true);
      window.startSample(sentBytes, now);
      if (step < 10) continue;
      window.sample(100, step - 10 === lateStep ? 30 : 0, sentBytes, now);
      window.onAcked(5000 * (step - 10), sentBytes, now);
      assert.ok(window.bytes >= before, `sample ${lateStep} was late`);
    }
  }
});

Deno.test("if a path has become faster or slower, the window follows", () => {
  const rates = [2000, 8000, 1000];
  const path = new Path(50, 0);
  for (const rate of rates) {
    Object.assign(path, { bytesPerMs: rate });
    path.run(3000);
    const arrived = path.run(2000) / 2000;
    assert.ok(arrived > 0.85 * rate && arrived <= 1.05 * rate, `${arrived} of ${rate}`);
  }
});

Deno.test("a transfer of a few round trips says nothing about the path", () => {
  const path = new Path(80, 5000);
  path.run(400);
  assert.equal(path.window.limitedBy, "start");
  path.run(5000);
  assert.equal(path.window.limitedBy, "path");
});

Deno.test("competing flows that pause briefly are expected to return", () => {
  const path = new Path(50, 5000, (now) => now >= 800 && now < 1000 ? 0 : 40);
  path.run(800);
  const before = path.window.bytes;
  path.run(700);
  assert.ok(path.window.bytes > 1.5 * before, `${path.window.bytes}, before ${before}`);
});

Deno.test("a queue that never overflows drains when the competing flows have left", () => {
  const path = new Path(50, 5000, (now) => now < 3000 ? 40 : 0);
  path.run(30_000);
  assert.ok(path.queueMs < 100, `${path.queueMs} ms`);
});

Deno.test("on a slow path the window shrinks below its initial size", () => {
  const path = new Path(80, 100);
  path.run(5000);
  const arrived = path.run(10_000);
  assert.ok(arrived > 0.85 * 10_000 * 100, `${arrived}`);
  assert.ok(path.queueMs < 150, `${path.queueMs} ms`);
});

Deno.test("on one machine the window stays at the receiver's buffer share", () => {
  const near = new Path(0.3, 100_000);
  near.run(1000);
  assert.equal(near.window.bytes, BUFFER_SHARE_BYTES);
  assert.equal(near.window.rate, Infinity, "timers are too coarse for it");
});

Deno.test("a window that isn't used doesn't grow", () => {
  const window = new CongestionWindow(BUFFER_SHARE_BYTES, true);
  for (let i = 1; i <= 100; i++) {
    window.sample(80, 0, 1000 * i, 80 * i);
    window.onAcked(1000 * i, 1000 * i + 1000, 80 * i);
  }
  assert.equal(window.bytes, BUFFER_SHARE_BYTES, "as at first");
  assert.equal(window.limitedBy, "sender");
});

Deno.test("a reduction is undone if the losses were only late arrivals", () => {
  const path = new Path(80, 5000);
  path.run(2050); // It is still growing, and nothing queues.
  const before = path.window.bytes;
  // The window shrinks at the end of the second round with this much loss.
  for (let ms = 0; ms < 400 && path.window.bytes >= 0.9 * before; ms++) {
    if (ms % 80 === 0) path.window.onLoss(before / 4, path.window.arrivedBytes, 1000);
    path.run(1);
  }
  const after = path.window.bytes;
  assert.ok(after < 0.9 * before, `${after} of ${before}`);
  path.window.onSpuriousLoss(before / 4);
  assert.ok(path.window.bytes > after, `${path.window.bytes}`);
});

Deno.test("the stream competes for a queue that other flows keep full", () => {
  const path = new Path(40, 1000, (now) => now > 3000 ? 40 : 0);
  path.run(3000);
  const bytesAlone = path.window.bytes;
  path.run(5000);
  assert.ok(path.window.bytes > bytesAlone, `${path.window.bytes} of ${bytesAlone}`);
});

Deno.test("after a long silence the window restarts, and is soon as large as before", () => {
  const path = new Path(80, 5000);
  path.run(3000);
  const before = path.window.bytes;
  path.window.onRepeatedTimeout();
  let minBytes = Infinity;
  for (let i = 0; i < 200; i++) {
    path.run(1);
    minBytes = Math.min(minBytes, path.window.bytes);
  }
  assert.ok(minBytes < 0.6 * before, `${minBytes} of ${before}`);
  path.run(1000);
  assert.ok(path.run(1000) > 0.9 * 1000 * 5000);
});

Deno.test("busy processes on the same machine aren't mistaken for a long path", () => {
  const window = new CongestionWindow(BUFFER_SHARE_BYTES, true);
  const answersMs = [16, 14, 5, 9, 24, 21, 22, 9, 12, 5, 2, 8, 0.4, 3, 4, 1];
  for (const [i, ms] of [...answersMs, ...answersMs].entries()) {
    const now = 25 * (i + 1);
    window.startSample(BUFFER_SHARE_BYTES * i, now - ms);
    window.sample(ms, 0, BUFFER_SHARE_BYTES * (i + 1), now);
    window.markLimiting(true);
    window.onAcked(BUFFER_SHARE_BYTES * (i + 1), BUFFER_SHARE_BYTES * (i + 2), now);
    assert.equal(window.bytes, BUFFER_SHARE_BYTES, `after ${i + 1} answers`);
  }
});

Deno.test("on one machine only the receiver limits the stream", () => {
  const window = new CongestionWindow(BUFFER_SHARE_BYTES, false);
  for (let i = 1; i <= 100; i++) {
    window.sample(80, 0, BUFFER_SHARE_BYTES * i, 80 * i);
    window.markLimiting(true);
    window.onAcked(BUFFER_SHARE_BYTES * i, BUFFER_SHARE_BYTES * (i + 1), 80 * i);
    window.onAckedOrLost(BUFFER_SHARE_BYTES * (i + 1), BUFFER_SHARE_BYTES * (i + 2), 80 * i);
    assert.equal(window.arrivedBytes, BUFFER_SHARE_BYTES * i, "what was lost has to arrive first");
  }
  assert.equal(window.bytes, BUFFER_SHARE_BYTES);
  assert.equal(window.limitedBy, "receiver");
});

Deno.test("behind a long queue, a repair stays in the window until it or later data arrives", () => {
  for (const proof of ["acknowledgement", "later data"]) {
    const { window } = new Path(80, 5000);
    window.sample(500, 420, 0, 0);
    window.markLimiting(false);
    window.onRepairRequested(3000, 10_000, 20_000);
    window.onAckedOrLost(20_000, 30_000, 80);
    assert.equal(window.openBytes(window.arrivedBytes), window.bytes - 3000);
    window.markLimiting(false);
    if (proof === "acknowledgement") window.onAcked(10_000, 30_000, 160);
    else window.onAckedOrLost(21_000, 30_000, 160);
    assert.equal(window.openBytes(window.arrivedBytes), window.bytes, proof);
  }
});

Deno.test("repairs alone never close the window, so the queue is measured again", () => {
  const { window } = new Path(80, 5000);
  window.sample(500, 420, 0, 0);
  window.markLimiting(true);
  assert.ok(window.startSample(0, 0));
  window.onRepairRequested(2 * window.bytes, 2 * window.bytes, 2 * window.bytes);
  assert.ok(window.startSample(window.openBytes(0), 80));
});

Deno.test("a timeout doesn't enlarge a small window", () => {
  const path = new Path(80, 100);
  path.run(8000);
  path.window.onRepeatedTimeout();
  for (const end = path.now + 200; path.now < end; path.run(1)) {
    assert.ok(path.window.bytes < BUFFER_SHARE_BYTES, `${path.window.bytes}`);
  }
});

Deno.test("a competing window grows by the round trip that includes the queue", () => {
  const path = new Path(10, 5000, (now) => now < 2000 ? 0 : 190);
  path.run(3000);
  while (path.window.bytes > 25_000 && path.now < 20_000) path.run(1, 0.5);
  path.run(100);
  const before = path.window.bytes;
  path.run(1000);
  assert.ok(
    path.window.bytes > before && path.window.bytes < before + 10_000,
    `${before}, ${path.window.bytes}`,
  );
});

Deno.test("losing most of the first window ends slow start only behind a long queue", () => {
  const windowAfterLoss = (queueMs: number) => {
    const { window } = new Path(80, 5000);
    window.markLimiting(true);
    window.sample(80 + queueMs, queueMs, 0, 0);
    window.onLoss(40_000, 40_000, 1000);
    return window.bytes;
  };
  assert.deepEqual([0, 200].map(windowAfterLoss), [BUFFER_SHARE_BYTES, BUFFER_SHARE_BYTES / 2]);
});

Deno.test("a sender whose first windows are all lost keeps sending", () => {
  const window = new CongestionWindow(BUFFER_SHARE_BYTES, true);
  window.sample(80, 0, 0, 0);
  let sentBytes = 0;
  for (let now = 80; now <= 800; now += 80) {
    const { bytes } = window;
    sentBytes += bytes;
    window.markLimiting(true);
    window.onLoss(bytes, bytes, 1000);
    window.onAckedOrLost(sentBytes, sentBytes, now);
    assert.ok(window.rate > 1, `${window.rate} bytes per ms after ${now} ms`);
  }
});
