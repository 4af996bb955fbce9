import assert from "node:assert/strict";
import { ORDERS, type ProcessId } from "../../../src/base/process.ts";
import { Random } from "../../../src/base/random.ts";
import { Frame, FrameKind } from "../../../src/multicast/protocol/frame.ts";
import { effort } from "../../effort.ts";
import {
  deliveries,
  faultyNetwork,
  type NetworkModel,
  peek,
  PERFECT_NETWORK,
  readyGroup,
  runAndCheck,
  runLoad,
  textPayload,
  VirtualGroup,
  type VirtualMember,
} from "./virtual_group.ts";

/** Takes several datagrams. */
const LARGE = Uint8Array.from({ length: 5000 }, (_, i) => i / 7);

function carriesData(frame: Frame): boolean {
  return frame.kind === FrameKind.data && frame.timestamps.length > 0;
}

for (const order of ORDERS) {
  Deno.test(`${order}: random faults violate no promised property`, () => {
    let lost = 0;
    for (let seed = 1; seed <= effort(25); seed++) {
      const random = new Random(seed);
      const size = 1 + random.below(6);
      const loss = seed % 4 === 0 ? 0 : random.between(0, 0.3);
      const network = faultyNetwork(seed, {
        delayMs: [1, 1 + random.between(0, 100)],
        loss,
        duplicate: seed % 3 === 0 ? 0 : random.between(0, 0.5),
      });
      const networkModel: NetworkModel = (...args) => {
        const delays = network(...args);
        if (delays.length === 0) lost++;
        return delays;
      };
      const group = new VirtualGroup({ size, order, networkModel });
      const payload = seed % 5 === 0
        ? (p: ProcessId, seq: number) => LARGE.map((byte) => byte + p + seq)
        : textPayload;
      runAndCheck(group, { messages: random.below(40), seed, payload }, order);
    }
    assert.ok(lost > effort(300), `only ${lost} datagrams were lost: the test tested nothing`);
  });
}

Deno.test("a message that is lost to one process only is not overtaken there by the next one", () => {
  let dropped = 0;
  const networkModel: NetworkModel = (from, to, _now, bytes) => {
    const isFirst = from === 0 && to === 2 && peek(bytes, to, 3).firstSeq === 1 &&
      carriesData(peek(bytes, to, 3));
    if (!isFirst || dropped > 0) return [1];
    dropped++;
    return [];
  };
  const group = runAndCheck({ size: 3, networkModel }, {
    messages: 2,
    senders: [0],
    intervalMs: [5, 5],
  });
  assert.equal(dropped, 1);
  assert.deepEqual(deliveries(group)[2], ["0:1", "0:2"]);
});

Deno.test("an acknowledgement that overtakes its sender's earlier message doesn't count for order", () => {
  // Process 1's first message takes a second to process 2; its acknowledgements take a millisecond.
  const networkModel: NetworkModel = (from, to, _now, bytes) => {
    if (from !== 1 || to !== 2) return [1];
    return [carriesData(peek(bytes, to, 3)) ? 1000 : 1];
  };
  runAndCheck({ size: 3, networkModel }, { messages: 3, intervalMs: [1, 4] });
});

Deno.test("lost acknowledgements lead to retransmission, and never to a second delivery", () => {
  let lost = 0;
  const networkModel: NetworkModel = (from, to, now, bytes) => {
    const frame = peek(bytes, to, 3);
    if (from === 1 && frame.kind === FrameKind.data && !carriesData(frame) && now < 300) {
      lost++;
      return [];
    }
    return [1];
  };
  const group = runAndCheck({ size: 3, networkModel }, { messages: 5, senders: [0] });
  assert.ok(lost > 0);
  assert.ok(group.members[0]!.process.retransmittedCount > 0);
});

Deno.test("a third party's lost acknowledgement is requested by the process that needs it", () => {
  // B's frames to C are lost for a second. A receives everything and has no reason to resend.
  const networkModel: NetworkModel = (from, to, now, bytes) => {
    const isLost = from === 1 && to === 2 && now < 1000 &&
      peek(bytes, to, 3).kind === FrameKind.data;
    return isLost ? [] : [1];
  };
  const group = runAndCheck({ size: 3, networkModel }, { messages: 1, senders: [0] });
  assert.equal(group.members[0]!.process.retransmittedCount, 0);
  assert.ok(group.now < 3000, `it took ${group.now} ms`);
});

Deno.test("an acknowledgement may arrive before the message that it is for", () => {
  const networkModel: NetworkModel = (from, to) => [from === 0 && to === 2 ? 200 : 1];
  runAndCheck({ size: 3, networkModel }, { messages: 4, senders: [0] });
});

Deno.test("duplicate hellos, and data before the handshake is done, change nothing", () => {
  // Process 2 receives no hello for half a second, and gets data from processes that are ready.
  const networkModel: NetworkModel = (_from, to, now, bytes) => {
    const isHello = peek(bytes, to, 3).kind === FrameKind.hello;
    if (isHello && to === 2 && now < 500) return now > 20 && now < 40 ? [1, 2, 3] : [];
    return isHello ? [1, 5] : [1];
  };
  runAndCheck({ size: 3, networkModel }, { messages: 5, intervalMs: [0, 0] });
});

Deno.test("a process that starts late is reported as awaited, and misses nothing", () => {
  const group = new VirtualGroup({ size: 3, networkModel: PERFECT_NETWORK });
  group.members[1]!.isPaused = true;
  assert.equal(runLoad(group, { messages: 2 }, 5000), false);
  assert.deepEqual(group.members[0]!.process.waitingFor, [1]);
  assert.equal(group.members[0]!.process.state, "handshake");
  group.members[1]!.isPaused = false;
  runAndCheck(group, { messages: 2 });
});

Deno.test("a stop marker that is lost is sent again, and one that comes twice counts once", () => {
  let stops = 0;
  const networkModel: NetworkModel = (_from, to, _now, bytes) => {
    if (!peek(bytes, to, 3).kinds.includes(2)) return [1];
    return ++stops <= 4 ? [] : [1, 2, 50];
  };
  runAndCheck({ size: 3, networkModel }, { messages: 3 });
  assert.ok(stops > 4);
});

Deno.test("a stop marker doesn't overtake data on a link that reorders", () => {
  for (let seed = 1; seed <= effort(20); seed++) {
    runAndCheck({ size: 3, networkModel: faultyNetwork(seed, { delayMs: [1, 200] }) }, {
      messages: 10,
      intervalMs: [0, 1],
      seed,
    });
  }
});

Deno.test("a pause of five seconds delays delivery, is reported by name, and violates nothing", () => {
  const group = new VirtualGroup({ size: 4, networkModel: PERFECT_NETWORK });
  const paused = group.members[2]!;
  assert.ok(group.runUntil(() => group.members.every((m) => m.process.isReady), 1000));
  paused.isPaused = true;
  group.members[0]!.process.multicast(textPayload(0, 1), group.now);
  const end = group.now + 5000;
  assert.equal(group.runUntil(() => group.members[0]!.delivered.length > 0, 5000), false);
  assert.deepEqual(group.members[0]!.process.waitingFor, [2]);
  assert.deepEqual(group.members[3]!.process.waitingFor, [2]);
  assert.ok(group.now <= end);
  paused.isPaused = false;
  for (const { process } of group.members) process.stop(group.now);
  assert.ok(group.runUntil(() => group.members.every((m) => m.process.areAllFinished), 5000));
  assert.deepEqual(deliveries(group), [["0:1"], ["0:1"], ["0:1"], ["0:1"]]);
});

Deno.test("a link that is down in one direction for ten seconds recovers completely", () => {
  const networkModel: NetworkModel = (from, to, now) =>
    from === 0 && to === 1 && now > 50 && now < 10_000 ? [] : [1];
  runAndCheck({ size: 3, networkModel }, { messages: 30 });
});

Deno.test("groups of one and of two, one sender, and no message at all terminate", () => {
  runAndCheck({ size: 1, networkModel: PERFECT_NETWORK }, { messages: 10 });
  runAndCheck({ size: 2, networkModel: PERFECT_NETWORK }, { messages: 10 });
  runAndCheck({ size: 5, networkModel: PERFECT_NETWORK }, { messages: 10, senders: [3] });
  runAndCheck({ size: 3, networkModel: PERFECT_NETWORK }, { messages: 0 });
});

Deno.test("payloads of every size around the limits arrive whole, on a bad network too", () => {
  const sizes = [0, 1, 1023, 1024, 1025, 1200, 1304, 1472, 1473, 65_507, 65_536, 2 ** 20];
  const contents = (p: ProcessId, seq: number) => {
    const payload = new Uint8Array(sizes[seq - 1]!);
    for (let i = 0; i < payload.length; i++) payload[i] = (i * 7 + p + seq) & 0xff;
    return payload;
  };
  const group = new VirtualGroup({
    size: 2,
    networkModel: faultyNetwork(5, { delayMs: [1, 8], loss: 0.05 }),
  });
  const received: Uint8Array[][] = [[], []];
  for (const [p, member] of group.members.entries()) {
    const deliver = member.deliver.bind(member);
    member.deliver = (sender, seq, time, payload) => {
      deliver(sender, seq, time, payload);
      if (sender !== p) received[p]!.push(payload.slice());
    };
  }
  runAndCheck(group, { messages: sizes.length, payload: contents });
  for (const [p, payloads] of received.entries()) {
    assert.deepEqual(payloads, sizes.map((_, i) => contents(1 - p, i + 1)));
  }
});

Deno.test("process numbers break ties between equal timestamps, identically everywhere", () => {
  const group = readyGroup({
    size: 4,
    networkModel: (from, to) => [1 + ((from * 7 + to * 3) % 5)],
  });
  for (const p of [3, 1, 2, 0]) group.members[p]!.process.multicast(textPayload(p, 1), group.now);
  assert.ok(group.runUntil(() => group.members.every((m) => m.delivered.length === 4), 1000));
  assert.deepEqual(new Set(group.members.map((m) => m.journal.logicalTimeAt(0))), new Set([1]));
  for (const log of deliveries(group)) assert.deepEqual(log, ["0:1", "1:1", "2:1", "3:1"]);
});

Deno.test("nothing is delivered before every member is known to have it", () => {
  // Process 2 gets nothing at all; the others must not deliver without it.
  const networkModel: NetworkModel = (_from, to, _now, bytes) =>
    to === 2 && peek(bytes, to, 3).kind === FrameKind.data ? [] : [1];
  const group = new VirtualGroup({ size: 3, networkModel });
  assert.equal(runLoad(group, { messages: 3 }, 5000), false);
  assert.deepEqual(deliveries(group), [[], [], []]);
  // Each holds back its own messages; 0 and 1 also hold back those of the two others.
  assert.deepEqual(group.members.map(({ process }) => process.undeliveredCount), [9, 9, 3]);
});

for (const order of ORDERS) {
  Deno.test(`${order}: once all is delivered, no message is held back`, () => {
    const group = runAndCheck(
      { size: 3, order, networkModel: PERFECT_NETWORK },
      { messages: 20 },
      order,
    );
    assert.deepEqual(group.members.map(({ process }) => process.undeliveredCount), [0, 0, 0]);
  });
}

Deno.test("delivery takes two one-way delays of the slowest link, and little more", () => {
  const networkModel: NetworkModel = (from, to) => [from + to === 1 ? 10 : 100];
  const group = readyGroup({ size: 3, networkModel });
  const start = group.now;
  group.members[0]!.process.multicast(textPayload(0, 1), group.now);
  assert.ok(group.runUntil(() => group.members.every((m) => m.delivered.length === 1), 5000));
  assert.ok(group.now - start >= 200 && group.now - start <= 207, `${group.now - start} ms`);
});

Deno.test("one far too short round-trip sample is soon corrected", () => {
  // One message is acknowledged immediately, and all others after 40 ms. If every later message
  // were then retransmitted, none would give a new sample.
  let isFast = false;
  const group = readyGroup({ size: 2, networkModel: () => [isFast ? 0 : 20] });
  const sender = group.members[0]!.process;
  const multicast = (seq: number) => {
    sender.multicast(textPayload(0, seq), group.now);
    group.runUntil(() => false, 1000);
  };
  multicast(1);
  isFast = true;
  multicast(2);
  isFast = false;
  for (let seq = 3; seq <= 6; seq++) multicast(seq);
  const before = sender.retransmittedCount;
  for (let seq = 7; seq <= 20; seq++) multicast(seq);
  assert.equal(sender.retransmittedCount, before);
});

Deno.test("a quiet group sends nothing", () => {
  const group = readyGroup({ size: 3, networkModel: PERFECT_NETWORK });
  group.members[0]!.process.multicast(textPayload(0, 1), group.now);
  group.runUntil(() => false, 10_000);
  const before = group.datagrams;
  assert.deepEqual(deliveries(group), [["0:1"], ["0:1"], ["0:1"]]);
  group.runUntil(() => false, 3_600_000);
  assert.equal(group.datagrams, before);
});

Deno.test("a dead process is retried with backoff, indefinitely", () => {
  const group = readyGroup({ size: 3, networkModel: PERFECT_NETWORK });
  group.members[2]!.isPaused = true;
  group.members[0]!.process.multicast(textPayload(0, 1), group.now);
  group.runUntil(() => false, 60_000);
  const before = group.datagrams;
  group.runUntil(() => false, 60_000);
  const perSecond = (group.datagrams - before) / 60;
  assert.ok(perSecond > 0.5 && perSecond < 12, `${perSecond} datagrams a second`);
});

Deno.test("a process that replies but can't help is not asked as fast as it replies", () => {
  // Process 0 reaches only 2, and dies. 2 then waits for 1 to have a message that no process can
  // send it any more, and must back off instead of probing forever at full speed.
  const networkModel: NetworkModel = (from, to, _now, bytes) =>
    from === 0 && to === 1 && carriesData(peek(bytes, to, 3)) ? [] : [1];
  const group = readyGroup({ size: 3, networkModel });
  group.members[0]!.process.multicast(textPayload(0, 1), group.now);
  assert.ok(group.runUntil(() => group.members[2]!.journal.length > 0, 1000));
  group.members[0]!.isPaused = true;
  group.runUntil(() => false, 10_000);
  assert.deepEqual(group.members[2]!.process.waitingFor, [1]);
  const before = group.datagrams;
  group.runUntil(() => false, 60_000);
  const perSecond = (group.datagrams - before) / 60;
  assert.ok(perSecond < 12, `${perSecond} datagrams a second`);
});

Deno.test("a stream's memory at the receivers is bounded, and it resumes when there is room", () => {
  // Process 2 receives nothing from process 1, so it can't deliver process 0's messages either.
  let isLinkDown = true;
  const networkModel: NetworkModel = (from, to, _now, bytes) =>
    isLinkDown && from === 1 && to === 2 && peek(bytes, to, 3).kind === FrameKind.data ? [] : [1];
  const group = readyGroup({ size: 3, maxDatagramBytes: 60_000, networkModel });
  const [{ process: sender }, , stuck] = group.members as [VirtualMember, unknown, VirtualMember];
  let multicast = 0;
  group.runUntil(() => {
    for (; multicast < 40_000 && sender.isWritable; multicast++) {
      sender.multicast(new Uint8Array(0), group.now);
    }
    return false;
  }, 2000);
  assert.equal(stuck.journal.length, 32_768, "exactly the limit is held back");
  assert.ok(multicast > 32_768);
  assert.equal(stuck.delivered.length, 0);

  isLinkDown = false;
  assert.ok(group.runUntil(() => stuck.delivered.length > 0, 2000));
  const resumed = group.now;
  assert.ok(group.runUntil(() => stuck.delivered.length === multicast, 60_000));
  // The receiver requests the dropped segments as soon as it has room, without a timeout.
  assert.ok(group.now - resumed < 16, `it took ${group.now - resumed} ms`);
});

Deno.test("an acknowledgement of what was never sent is refused, and changes nothing", () => {
  const group = readyGroup({ size: 2, networkModel: PERFECT_NETWORK });
  const frame = new Frame(2);
  frame.from = 1;
  frame.acks[0] = 5;
  assert.equal(group.members[0]!.process.receive(frame, group.now), false);
  runAndCheck(group, { messages: 3 });
});

Deno.test("misuse is refused: too early, too late, too large, no such process", () => {
  const group = new VirtualGroup({ size: 2, networkModel: PERFECT_NETWORK });
  const { process } = group.members[0]!;
  assert.throws(() => process.multicast(new Uint8Array(1), 0), /before the handshake is done/);
  assert.throws(() => process.stop(0), /before the handshake is done/);
  assert.ok(group.runUntil(() => process.isReady, 1000));
  assert.throws(() => process.multicast(new Uint8Array(2 ** 20 + 1), group.now), RangeError);
  process.stop(group.now);
  assert.throws(() => process.multicast(new Uint8Array(1), group.now), /after the stop marker/);
  assert.throws(() => process.stop(group.now), /already/);
});

Deno.test("a multicast for which there is no room is refused whole, and changes nothing", () => {
  const group = readyGroup({ size: 2, networkModel: PERFECT_NETWORK });
  const [{ process, journal }, other] = group.members as [VirtualMember, VirtualMember];
  other.isPaused = true;
  // Each message takes a slot, even when the group isn't writable. Three slots remain.
  for (let seq = 1; seq <= 32_765; seq++) process.multicast(textPayload(0, seq), group.now);
  assert.equal(process.isWritable, false);
  const fourFragments = new Uint8Array(5000);
  assert.throws(() => process.multicast(fourFragments, group.now), {
    name: "RangeError",
    message: "No room for 4 segments: wait until the group is writable",
  });
  assert.equal(process.multicastCount, 32_765);
  assert.equal(journal.length, 32_765);
  for (let seq = 32_766; seq <= 32_768; seq++) process.multicast(textPayload(0, seq), group.now);
  assert.throws(() => process.stop(group.now), /^RangeError: No room for 1 segments/);

  other.isPaused = false;
  assert.ok(group.runUntil(() => process.deliveredCount === 32_768 && process.isWritable, 60_000));
  for (const { process } of group.members) process.stop(group.now);
  assert.ok(group.runUntil(() => group.members.every((m) => m.process.areAllFinished), 60_000));
  assert.deepEqual(group.violations, []);
  assert.equal(other.process.deliveredCount, 32_768);
});

Deno.test(
  "none: a process delivers its own messages immediately, drops duplicates, and keeps arrival " +
    "order",
  () => {
    const networkModel: NetworkModel = (from, to) => from === 0 && to === 1 ? [50, 60] : [1, 2];
    const group = runAndCheck({ size: 3, order: "none", networkModel }, {
      messages: 3,
      senders: [0, 2],
      intervalMs: [1, 1],
    }, "none");
    assert.deepEqual(deliveries(group)[0]!.slice(0, 1), ["0:1"]);
    assert.deepEqual(deliveries(group)[1], ["2:1", "2:2", "2:3", "0:1", "0:2", "0:3"]);
  },
);

Deno.test("none: a run with losses ends by itself, and what is lost stays lost", () => {
  const networkModel: NetworkModel = (from, to, _now, bytes) =>
    from === 0 && to === 1 && peek(bytes, to, 2).kind === FrameKind.bestEffort ? [] : [1];
  const group = runAndCheck(
    { size: 2, order: "none", networkModel },
    { messages: 4 },
    "none",
  );
  assert.deepEqual(deliveries(group)[1], ["1:1", "1:2", "1:3", "1:4"]);
});

Deno.test("a member that blocks the send window is awaited, as well as the sequencer", () => {
  const group = readyGroup({ size: 3, order: "sequencer", networkModel: PERFECT_NETWORK });
  group.members[0]!.isPaused = true;
  group.members[1]!.isPaused = true;
  const { process } = group.members[2]!;
  for (let i = 0; i < 1000; i++) process.multicast(new Uint8Array(500), group.now);
  group.runUntil(() => false, 1000);
  assert.deepEqual(process.waitingFor, [0, 1]);
});

Deno.test("no process multicasts before all have heard from all", () => {
  // Process 0 hears all and is heard by all, but 2 never hears 1.
  let isLinkDown = true;
  const group = new VirtualGroup({
    size: 3,
    networkModel: (from, to) => isLinkDown && from === 1 && to === 2 ? [] : [1],
  });
  assert.equal(runLoad(group, { messages: 1 }, 5000), false);
  assert.deepEqual(group.members.map((m) => m.process.state), Array(3).fill("handshake"));
  assert.deepEqual(group.members.map((m) => m.process.waitingFor), [[2], [2], [1]]);
  isLinkDown = false;
  runAndCheck(group, { messages: 1 });
});

Deno.test("a message that one member is missing waits, although the one before it is delivered", () => {
  // Process 2 has only the first; its clock is past the second one's stamp nevertheless.
  const networkModel: NetworkModel = (from, to, _now, bytes) =>
    from === 0 && to === 2 && peek(bytes, to, 3).timestamps.includes(2) ? [] : [1];
  const group = readyGroup({ size: 3, networkModel });
  const sender = group.members[0]!.process;
  sender.multicast(textPayload(0, 1), group.now);
  sender.tick(group.now);
  sender.multicast(textPayload(0, 2), group.now);
  group.runUntil(() => false, 10_000);
  assert.deepEqual(deliveries(group), [["0:1"], ["0:1"], ["0:1"]]);
  assert.deepEqual(group.members[1]!.process.waitingFor, [2]);
});

Deno.test("a finished process is not complete before all others have finished", () => {
  // Process 2 has everything, but gets no acknowledgement from 1 and so can't deliver.
  let dropsAcks = true;
  const networkModel: NetworkModel = (from, to, _now, bytes) => {
    const frame = peek(bytes, to, 3);
    return dropsAcks && from === 1 && to === 2 && frame.acks[0]! > 0 ? [] : [1];
  };
  const group = new VirtualGroup({ size: 3, networkModel });
  assert.equal(runLoad(group, { messages: 1, senders: [0] }, 5000), false);
  const processes = group.members.map((m) => m.process);
  assert.deepEqual(processes.map((p) => p.isFinished), [true, true, false]);
  assert.deepEqual(processes.map((p) => p.areAllFinished), [false, false, false]);
  assert.deepEqual(processes.map((p) => p.state), ["waiting", "waiting", "waiting"]);
  assert.deepEqual(processes.map((p) => p.waitingFor), [[2], [2], [1]]);
  dropsAcks = false;
  assert.ok(group.runUntil(() => processes.every((p) => p.areAllFinished), 5000));
  assert.deepEqual(group.violations, []);
});

Deno.test("none: messages that the stop marker overtook are awaited until no more arrive", () => {
  // Each message takes 80 ms more than the one before; the last is lost.
  const networkModel: NetworkModel = (_from, to, _now, bytes) => {
    const { kind, bestEffortSeq } = peek(bytes, to, 2);
    if (kind !== FrameKind.bestEffort) return [1];
    return bestEffortSeq === 6 ? [] : [80 * bestEffortSeq];
  };
  const group = new VirtualGroup({ size: 2, order: "none", networkModel });
  const processes = group.members.map((m) => m.process);
  assert.ok(group.runUntil(() => processes.every((p) => p.isReady), 1000));
  for (let seq = 1; seq <= 6; seq++) processes[0]!.multicast(textPayload(0, seq), group.now);
  const start = group.now;
  for (const process of processes) process.stop(group.now);
  assert.ok(group.runUntil(() => processes[1]!.isFinished, 10_000));
  assert.deepEqual(deliveries(group)[1], ["0:1", "0:2", "0:3", "0:4", "0:5"]);
  assert.equal(group.now - start, 5 * 80 + 1000, "a second after the last arrival");
  assert.ok(group.runUntil(() => processes.every((p) => p.areAllFinished), 10_000));
});

Deno.test("none: a run without losses doesn't wait at the end", () => {
  const group = readyGroup({ size: 3, order: "none", networkModel: PERFECT_NETWORK });
  const start = group.now;
  runAndCheck(group, { messages: 5, intervalMs: [0, 0] }, "none");
  assert.ok(group.now - start <= 4, `it took ${group.now - start} ms`);
});
