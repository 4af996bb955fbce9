/** What is done with each system, in the same way. */

import type { Millis } from "../../../src/base/process.ts";
import {
  type Contender,
  type Counts,
  MISSED_MS,
  type Network,
  pause,
  type Result,
  type SendRates,
  type Sizes,
  type Traffic,
  UNSEEN_MS,
} from "./measurement.ts";
import { Observer } from "./observer.ts";

/** The warm-up before measuring, during which code is compiled and membership updates die down. */
const SETTLE_MS: Millis = 10_000;

/** Between two words, and between two kills, at most; it is drawn, so that no rhythm counts. */
const WORD_PAUSE_MS: Millis = 1000;
const KILL_PAUSE_MS: Millis = 3000;

/** Measures everything once, with a network of so many nodes. */
export async function run(
  contender: Contender,
  folder: string,
  size: number,
  { words, kills, idleMs = 0, settleMs = SETTLE_MS, wordPauseMs = WORD_PAUSE_MS }: Sizes,
): Promise<Result> {
  const observer = new Observer();
  await using network = await contender.start(folder, size, observer);
  await pause(settleMs);
  const [before, since] = [await network.count(), performance.now()];
  const wordMs = await sayWords(network, observer, size, words, wordPauseMs);
  const [after, ms] = [await network.count(), performance.now() - since];
  const traffic = rates(before, after, size, words, ms);
  // After the words, because both systems exchange more state once they have some.
  const idle = await measureIdle(network, size, settleMs, idleMs);
  const killMs = await killNodes(network, observer, size, kills);
  const { repeated, falseAlarms } = observer;
  return { wordMs, repeated, killMs, falseAlarms, traffic, idle };
}

async function measureIdle(
  network: Network,
  size: number,
  settleMs: Millis,
  idleMs: Millis,
): Promise<SendRates> {
  if (idleMs === 0) return { messagesPerSecond: NaN, bytesPerSecond: NaN };
  await pause(settleMs);
  const [before, since] = [await network.count(), performance.now()];
  await pause(idleMs);
  return sendRates(before, await network.count(), size, performance.now() - since);
}

async function sayWords(
  network: Network,
  observer: Observer,
  size: number,
  count: number,
  pauseMs: Millis,
): Promise<Millis[]> {
  const times: Millis[] = [];
  for (let i = 0; i < count; i++) {
    await pause(Math.random() * pauseMs);
    const word = `word${i}`;
    observer.expectWord(word);
    network.say(Math.floor(Math.random() * size), word);
    times.push(await observer.until(() => observer.heardBy === size, MISSED_MS));
  }
  return times;
}

async function killNodes(
  network: Network,
  observer: Observer,
  size: number,
  count: number,
): Promise<Millis[]> {
  const alive = Array.from({ length: size }, (_, node) => node);
  const times: Millis[] = [];
  for (let i = 0; i < count; i++) {
    await pause(Math.random() * KILL_PAUSE_MS);
    const [victim] = alive.splice(Math.floor(Math.random() * alive.length), 1);
    observer.expectLoss(victim!);
    network.kill(victim!);
    times.push(await observer.until(() => observer.seenBy === alive.length, UNSEEN_MS));
  }
  return times;
}

/** What was sent between two counts. */
function rates(
  before: Counts,
  after: Counts,
  size: number,
  words: number,
  ms: Millis,
): Traffic {
  const perWord = (what: keyof Counts) => (after[what] - before[what]) / size / words;
  return {
    toldPerWord: perWord("told"),
    duplicatesPerWord: perWord("duplicates"),
    suppliedShare: perWord("supplied"),
    ...sendRates(before, after, size, ms),
  };
}

function sendRates(before: Counts, after: Counts, size: number, ms: Millis): SendRates {
  const perSecond = (what: keyof Counts) => (after[what] - before[what]) / size / ms * 1000;
  return { messagesPerSecond: perSecond("messages"), bytesPerSecond: perSecond("bytes") };
}
