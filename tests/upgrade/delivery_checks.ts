/** Checks that no acknowledged message was lost, repeated or reordered. */

import assert from "node:assert/strict";

/** What one process has sent and delivered. Its messages are `NAME 1`, `NAME 2` and so on. */
export interface ProcessHistory {
  /** Unique to the process: a restart changes it. */
  readonly name: string;
  /** How many of its messages were acknowledged. These are its first ones. */
  readonly acknowledged: number;
  readonly delivered: readonly string[];
  readonly isRunning: boolean;
}

/**
 * Asserts that each process has delivered a contiguous part of one sequence, up to the end if it
 * still runs. The sequence must have all acknowledged messages, once and in their senders' order.
 *
 * @param histories In the order in which the processes started.
 * @returns The sequence.
 */
export function assertTotalOrder(histories: readonly ProcessHistory[]): string[] {
  const sequence: string[] = [];
  for (const { name, delivered } of histories) {
    const start = sequence.length === 0 ? 0 : sequence.indexOf(delivered[0]);
    assert.ok(start >= 0, `${name} starts with ${delivered[0]}, which no earlier process has`);
    for (const [i, text] of delivered.entries()) {
      const expected = sequence[start + i] ??= text;
      assert.equal(text, expected, `${name} has ${text} where another process has ${expected}`);
    }
  }
  for (const { name, acknowledged, delivered, isRunning } of histories) {
    const own = sequence.filter((text) => text.startsWith(`${name} `));
    for (const [i, text] of own.entries()) {
      assert.equal(text, `${name} ${i + 1}`, `${text} is in the place of ${name} ${i + 1}`);
    }
    assert.ok(own.length >= acknowledged, `${name} ${own.length + 1} is lost`);
    if (isRunning) assert.equal(delivered.at(-1), sequence.at(-1), `${name} lacks the end`);
  }
  return sequence;
}

/** Like {@linkcode assertTotalOrder}, but a restarted process must have the earlier messages too. */
export function assertReplicatedLog(histories: readonly ProcessHistory[]): void {
  const [first] = assertTotalOrder(histories);
  for (const { name, delivered } of histories) {
    assert.equal(delivered[0], first, `${name} lacks the messages before ${delivered[0]}`);
  }
}

/** Asserts that each running process has all acknowledged messages, and none has a duplicate. */
export function assertExactlyOnce(histories: readonly ProcessHistory[]): void {
  for (const { name, delivered } of histories) {
    assert.equal(new Set(delivered).size, delivered.length, `${name} has a message twice`);
  }
  const missing = findMissing(histories);
  assert.equal(missing, null, `${missing}`);
}

/** Describes an acknowledged message that a running process lacks, or returns null. */
export function findMissing(histories: readonly ProcessHistory[]): string | null {
  for (const receiver of histories.filter(({ isRunning }) => isRunning)) {
    const delivered = new Set(receiver.delivered);
    for (const { name, acknowledged } of histories) {
      for (let number = 1; number <= acknowledged; number++) {
        if (!delivered.has(`${name} ${number}`)) return `${receiver.name} lacks ${name} ${number}`;
      }
    }
  }
  return null;
}
