import assert from "node:assert/strict";
import fc from "fast-check";
import {
  formatByteSize,
  formatInterval,
  formatRate,
  parseBoundedDuration,
  parseByteSize,
  parseInterval,
  parseRate,
} from "../../../src/cli/values/quantities.ts";
import { refuses } from "./refuses.ts";

const HOUR_MS = 3_600_000;
const MIB_BYTES = 1024 * 1024;
const SIZES = { min: 0, max: MIB_BYTES };

Deno.test("an interval is one duration or a range of two", () => {
  const cases: Readonly<Record<string, readonly [minMs: number, maxMs: number]>> = {
    "10ms": [10, 10],
    "0ms": [0, 0],
    "1s": [1000, 1000],
    "5-20ms": [5, 20],
    "5ms-1s": [5, 1000],
    "0-1ms": [0, 1],
    "500us-2ms": [0.5, 2],
    "20-20ms": [20, 20],
    "60m": [HOUR_MS, HOUR_MS],
  };
  for (const [text, [minMs, maxMs]] of Object.entries(cases)) {
    assert.deepEqual(parseInterval(text, HOUR_MS), { minMs, maxMs }, text);
  }
});

Deno.test("what is not an interval within its bound is refused", () => {
  refuses((text) => parseInterval(text, HOUR_MS), {
    "5": '"5" has no unit: write 5ms or 5s',
    "20-5ms": 'The range "20-5ms" starts above its end',
    "61m": 'expected a duration from 0ms to 60m, got "61m"',
    "0ms-61m": 'expected a duration from 0ms to 60m, got "0ms-61m"',
  });
  for (
    const text of ["", "-", "5-", "-5ms", "5-20", "5ms-", "5ms-20ms-30ms", "ms", "1 s", "NaNms"]
  ) {
    assert.throws(() => parseInterval(text, HOUR_MS), SyntaxError, text);
  }
});

Deno.test("a formatted interval reads back as the same one", () => {
  // Microseconds: finer ones are rounded when they are formatted.
  const ms = fc.integer({ min: 0, max: HOUR_MS * 1000 }).map((us) => us / 1000);
  fc.assert(fc.property(ms, ms, (a, b) => {
    const range = { minMs: Math.min(a, b), maxMs: Math.max(a, b) };
    assert.deepEqual(parseInterval(formatInterval(range), HOUR_MS), range);
  }));
  assert.equal(formatInterval({ minMs: 5, maxMs: 20 }), "5-20ms");
  assert.equal(formatInterval({ minMs: 5, maxMs: 1000 }), "5ms-1s");
  assert.equal(formatInterval({ minMs: 10, maxMs: 10 }), "10ms");
});

Deno.test("a duration out of its bounds is refused", () => {
  const bounds = { minMs: 1, maxMs: 60_000 };
  assert.equal(parseBoundedDuration("1ms", bounds), 1);
  assert.equal(parseBoundedDuration("1m", bounds), 60_000);
  refuses((text) => parseBoundedDuration(text, bounds), {
    "0ms": 'expected a duration from 1ms to 1m, got "0ms"',
    "61s": 'expected a duration from 1ms to 1m, got "61s"',
  });
});

Deno.test("a size is read in bytes, KiB and MiB", () => {
  for (
    const [text, sizeBytes] of [
      ["0", 0],
      ["100", 100],
      ["100B", 100],
      ["64KiB", 65_536],
      ["1MiB", MIB_BYTES],
      ["1048576", MIB_BYTES],
    ] as const
  ) assert.equal(parseByteSize(text, SIZES), sizeBytes);
});

Deno.test("what is not a size within the bounds is refused", () => {
  const expected = "expected a size from 0 to 1MiB, such as 64KiB, got";
  const units = "(units are KiB and MiB)";
  refuses((text) => parseByteSize(text, SIZES), {
    "1048577": `${expected} "1048577"`,
    "2MiB": `${expected} "2MiB"`,
    "-1": `${expected} "-1"`,
    "1.5KiB": `${expected} "1.5KiB"`,
    "64 KiB": `${expected} "64 KiB"`,
    "": `${expected} ""`,
    "KiB": `${expected} "KiB"`,
    "64KB": `${expected} "64KB" ${units}`,
    "64k": `${expected} "64k" ${units}`,
  });
});

Deno.test("a formatted size reads back as the same one", () => {
  const size = fc.oneof(
    fc.integer({ min: 0, max: MIB_BYTES }),
    fc.integer({ min: 0, max: 1024 }).map((kib) => kib * 1024),
  );
  fc.assert(fc.property(size, (sizeBytes) => {
    assert.equal(parseByteSize(formatByteSize(sizeBytes), SIZES), sizeBytes);
  }));
});

Deno.test("a rate is per second, minute or hour", () => {
  const cases: Readonly<Record<string, number>> = {
    "2/s": 2,
    "0.5/s": 0.5,
    ".5/s": 0.5,
    "30/min": 0.5,
    "1/h": 1 / 3600,
    "1000/s": 1000,
    "off": 0,
  };
  for (const [text, perSecond] of Object.entries(cases)) {
    assert.equal(parseRate(text), perSecond, text);
  }
});

Deno.test("what is not a rate is refused", () => {
  refuses(parseRate, {
    "2": 'expected a rate such as 2/s, 0.5/s or 30/min, or off, got "2"',
    "on": 'expected a rate such as 2/s, 0.5/s or 30/min, or off, got "on"',
    "0/s": 'expected a rate from 1/h to 1000/s, or off, got "0/s"',
    "1001/s": 'expected a rate from 1/h to 1000/s, or off, got "1001/s"',
    "0.5/h": 'expected a rate from 1/h to 1000/s, or off, got "0.5/h"',
  });
  for (const text of ["", "-1/s", "2/sec", "2 /s", "2/", "/s", "1e3/s", "2/s/s", "OFF", "2/m"]) {
    assert.throws(() => parseRate(text), SyntaxError, text);
  }
});

Deno.test("a formatted rate reads back as the same one", () => {
  assert.equal(formatRate(0), "off");
  assert.equal(formatRate(2), "2/s");
  assert.equal(formatRate(0.5), "30/min");
  assert.equal(formatRate(1 / 3600), "1/h");
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 1000 }), fc.constantFrom("s", "min", "h"), (n, u) => {
      const perSecond = parseRate(`${n}/${u}`);
      const again = parseRate(formatRate(perSecond));
      assert.ok(Math.abs(again / perSecond - 1) < 1e-6, `${n}/${u}: ${formatRate(perSecond)}`);
    }),
  );
});
