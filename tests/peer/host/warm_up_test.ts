import assert from "node:assert/strict";
import { cipherFromSecretLine, newSecret } from "../../../src/net/secret_file.ts";
import { warmUp } from "../../../src/peer/host/warm_up.ts";
import { ioTest } from "../../permissions.ts";

const ALL_MESSAGES = 600;
const UNHURRIED = { cipher: null, udpPreference: "auto", maxDurationMs: 600_000 } as const;
const NEVER = new AbortController().signal;

/** Records the UDP sockets that are opened, and refuses those beyond `limit`. */
function watchSockets(limit = Infinity) {
  const { listenDatagram } = Deno;
  const open = new Set<Deno.DatagramConn>();
  Deno.listenDatagram = ((options: Parameters<typeof listenDatagram>[0]) => {
    if (open.size >= limit) throw new Error("Too many open files (os error 24)");
    const socket = listenDatagram(options);
    const close = socket.close.bind(socket);
    socket.close = () => {
      open.delete(socket);
      close();
    };
    open.add(socket);
    return socket;
  }) as typeof listenDatagram;
  return { open, [Symbol.dispose]: () => void (Deno.listenDatagram = listenDatagram) };
}

for (const udpPreference of ["auto", "portable"] as const) {
  ioTest(
    `the warm-up delivers all messages, and closes its sockets (${udpPreference})`,
    async () => {
      using sockets = watchSockets();
      assert.equal(await warmUp({ ...UNHURRIED, udpPreference }, NEVER), ALL_MESSAGES);
      assert.equal(sockets.open.size, 0);
    },
  );
}

ioTest("the warm-up of a closed group is encrypted", async () => {
  const cipher = cipherFromSecretLine(newSecret(null));
  const createDatagramCipher = cipher.createDatagramCipher.bind(cipher);
  let cipherCount = 0;
  cipher.createDatagramCipher = (send) => {
    cipherCount++;
    return createDatagramCipher(send);
  };
  assert.equal(await warmUp({ ...UNHURRIED, cipher }, NEVER), ALL_MESSAGES);
  assert.equal(cipherCount, 3);
});

ioTest("the warm-up ends early when it is aborted, or when its time is up", async () => {
  using sockets = watchSockets();
  assert.equal(await warmUp(UNHURRIED, AbortSignal.abort()), 0);
  assert.ok(await warmUp({ ...UNHURRIED, maxDurationMs: 0 }, NEVER) < ALL_MESSAGES);
  assert.equal(sockets.open.size, 0);
});

ioTest("the warm-up is skipped if it can't open its sockets", async () => {
  using sockets = watchSockets(2);
  assert.equal(await warmUp(UNHURRIED, NEVER), 0);
  assert.equal(sockets.open.size, 0);
});
