import assert from "node:assert/strict";
import { DeliveryMatrix } from "../../../src/report/model/delivery_matrix.ts";
import { CHANGED, sceneOf } from "../changed_group.ts";

/** Rounds from messages such as `0:1`. */
function rounds(text: string) {
  const messages = text.split(" ").filter((word) => word !== "").map((word) => word.split(":"));
  return {
    sender: Uint32Array.from(messages, ([sender]) => Number(sender)),
    seq: Uint32Array.from(messages, ([, seq]) => Number(seq)),
  };
}

function matrixOf(logs: readonly (string | null)[], first = 0, total = first + 4): DeliveryMatrix {
  return new DeliveryMatrix(
    logs.map((log) => rounds(log ?? "")),
    { first, total, count: 4 },
    logs.map((log) => ({ hasLog: log !== null })),
  );
}

function outOfOrder(matrix: DeliveryMatrix): number[] {
  return [0, 1, 2, 3].filter((column) => matrix.isOutOfOrder(column));
}

Deno.test("a round is out of order if the last process alone differs, in sender or number", () => {
  const same = "0:1 1:1 0:2 1:2";
  assert.deepEqual(outOfOrder(matrixOf([same, same, same])), []);
  assert.deepEqual(outOfOrder(matrixOf([same, same, "0:1 0:1 0:2 1:2"])), [1]);
  assert.deepEqual(outOfOrder(matrixOf([same, same, "0:1 1:1 0:2 1:3"])), [3]);
  assert.equal(matrixOf([same, same, "1:1 0:1 0:2 1:2"]).countOutOfOrder(), 2);
});

Deno.test("in a run in progress, a process that lags behind isn't out of order", () => {
  const logs = ["0:1", "0:1 1:1 0:2 1:2", "0:1 1:1 1:2"];
  const matrix = new DeliveryMatrix(
    logs.map(rounds),
    { first: 0, total: 4, count: 4, isGrowing: true },
    logs.map(() => ({ hasLog: true })),
  );
  assert.deepEqual(outOfOrder(matrix), [2]);
});

Deno.test("a log that has ended differs from a longer one, unless it is a prefix", () => {
  const matrix = matrixOf(["0:1 1:1 0:2 1:2", "0:1 1:1"]);
  assert.deepEqual(outOfOrder(matrix), []);
  assert.deepEqual(outOfOrder(matrixOf(["0:1 0:2", "0:1 1:1 0:2 1:2"])), [1, 2, 3]);
  assert.equal(matrix.at(1, 2), null);
  assert.equal(matrix.senderAt(1, 2), -1);
  assert.deepEqual(matrix.at(0, 2), { sender: 0, seq: 2 });
});

Deno.test("a process without a log never counts as differing", () => {
  const matrix = matrixOf([null, "0:1 1:1 0:2 1:2", "0:1 1:1 0:2 1:2"]);
  assert.deepEqual(outOfOrder(matrix), []);
  assert.deepEqual([matrix.hasLog(0), matrix.hasLog(1)], [false, true]);
  assert.deepEqual(outOfOrder(matrixOf([null, "0:1 1:1 0:2 1:2"])), []);
  assert.deepEqual(outOfOrder(matrixOf([null])), []);
});

Deno.test("a message is found at its first delivery, by sender and number", () => {
  const matrix = matrixOf(["0:1 1:1 1:1 0:2", "1:1 0:2"], 1000);
  assert.equal(matrix.find(0, { sender: 1, seq: 1 }), 1);
  assert.equal(matrix.find(1, { sender: 0, seq: 2 }), 1);
  assert.equal(matrix.find(1, { sender: 0, seq: 1 }), -1);
});

Deno.test("no message name is longer than the longest name", () => {
  assert.equal(matrixOf(["0:1 1:1 0:205 1:2", "1:17"]).longestName(), "0:205");
});

Deno.test("a departed process has nothing to deliver, and a joiner has restored deliveries", () => {
  const { views } = sceneOf(CHANGED).report;
  const all = "0:1 0:2 0:3";
  const matrixOf = (log: string) =>
    new DeliveryMatrix(
      [rounds(all), rounds(all), rounds(log), rounds(all)],
      { first: 0, total: 3, count: 3 },
      [0, 1, 2, 3].map(() => ({ hasLog: true })),
      views,
    );
  const matrix = matrixOf("0:1");
  assert.equal(matrix.countOutOfOrder(), 0);
  assert.deepEqual([0, 1, 2].map((column) => matrix.hasLeft(2, column)), [false, true, true]);
  assert.deepEqual([0, 1, 2].map((column) => matrix.isRestored(3, column)), [true, true, false]);
  assert.ok(!matrix.isRestored(0, 0));
  assert.deepEqual(outOfOrder(matrixOf("0:2")), [0], "what it did deliver counts");
});

Deno.test("opaque entries are named by their texts", () => {
  const extent = { first: 0, total: 2, count: 2, texts: ["deposit 10", "b"] };
  const matrix = new DeliveryMatrix([rounds("1:0 0:0")], extent, [{ hasLog: true }]);
  assert.deepEqual([matrix.nameAt(0, 0), matrix.longestName()], ["b", "deposit 10"]);
});
