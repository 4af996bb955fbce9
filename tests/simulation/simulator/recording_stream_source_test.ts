import assert from "node:assert/strict";
import { RecordingStreamSource } from "../../../src/simulation/simulator/recording_stream_source.ts";
import { randomStream } from "../../../src/simulation/simulator/streams.ts";

/** Draws from a stream, from a fork of it, and from another stream. */
function draw(seed: number, draws?: RecordingStreamSource): number[] {
  const options = { seed, ...(draws === undefined ? {} : { draws }) };
  const one = randomStream(options, 1, 7);
  const other = randomStream(options, 2);
  return [one.uint32(), one.fork(3).fork(4).float(), one.uint32(), other.exponential(5)];
}

Deno.test("recording the streams doesn't change them", () => {
  const draws = new RecordingStreamSource(5);
  assert.deepEqual(draw(5, draws), draw(5));
  assert.deepEqual(Object.keys(draws.recordedStates).sort(), ["1,7", "1,7,3", "1,7,3,4", "2"]);
});

Deno.test("recorded streams repeat their numbers under another seed, forks included", () => {
  const draws = new RecordingStreamSource(5);
  const drawn = draw(5, draws);
  const again = new RecordingStreamSource(6, draws.recordedStates);
  assert.deepEqual(draw(6, again), drawn);
  assert.deepEqual(again.recordedStates, draws.recordedStates);
});

Deno.test("streams that weren't recorded come from the seed", () => {
  const draws = new RecordingStreamSource(5, { "2": "0123456789abcdef0123456789abcdef" });
  const [one, fork, two, other] = draw(5, draws);
  assert.deepEqual([one, fork, two], draw(5).slice(0, 3));
  assert.notEqual(other, draw(5)[3]);
});
