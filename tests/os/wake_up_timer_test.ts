import assert from "node:assert/strict";
import { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { WakeUpTimer } from "../../src/os/wake_up_timer.ts";
import { testWith } from "../requirements.ts";
import { inTime } from "../waiter.ts";

/** A timer, and a promise of its next firing. */
function timerAndRing(): { timer: WakeUpTimer; rung: Promise<void>; rings: () => number } {
  const { promise, resolve } = Promise.withResolvers<void>();
  let count = 0;
  const timer = new WakeUpTimer(() => {
    count++;
    resolve();
  });
  return { timer, rung: promise, rings: () => count };
}

Deno.test("a timer fires once, at the earliest time that it was set to, and can be set again", async () => {
  const { timer, rung, rings } = timerAndRing();
  assert.equal(timer.at, Infinity);
  timer.set(Infinity, 0);
  timer.set(100_000, 0);
  timer.set(5, 0);
  timer.set(200_000, 0);
  assert.equal(timer.at, 5);
  await rung;
  assert.deepEqual([rings(), timer.at], [1, Infinity]);
  timer.set(300_000, 10);
  assert.equal(timer.at, 300_000);
  timer.stop();
});

Deno.test("a stopped timer doesn't fire, and can't be set", async () => {
  const { timer, rings } = timerAndRing();
  timer.set(1, 0);
  timer.stop();
  timer.set(1, 0);
  const later = timerAndRing();
  later.timer.set(20, 0);
  await later.rung;
  assert.equal(rings(), 0);
});

testWith("a POSIX shell")(
  "input that arrived while the process was paused is handled before due timers",
  async () => {
    const heard: string[] = [];
    const first = Promise.withResolvers<void>();
    const socket = await DatagramSocket.open({ host: "127.0.0.1", port: 0 }, {
      receive: (bytes) => void heard.push(new TextDecoder().decode(bytes)),
      endTurn: first.resolve,
    });
    const { port } = socket.address;
    /** Nothing else happens here until they are sent. */
    const send = (texts: string) => {
      const script = `for text in ${texts}; do echo -n $text >/dev/udp/127.0.0.1/${port}; done`;
      new Deno.Command("bash", { args: ["-c", script] }).outputSync();
    };
    send("hello");
    await inTime(first.promise, "first datagram");
    const { timer, rung } = timerAndRing();
    timer.set(1, 0);
    send("1 2 3");
    await rung;
    await socket.close();
    assert.deepEqual(heard, ["hello", "1", "2", "3"]);
  },
);
