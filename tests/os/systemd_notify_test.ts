import assert from "node:assert/strict";
import { notifyServiceManager, ServiceNotifier } from "../../src/os/systemd_notify.ts";
import { startHere } from "../cli/run_here.ts";
import { testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

/** Receives as systemd does. */
class Receiver implements Disposable {
  readonly #socket: Deno.DatagramConn;

  constructor(path: string) {
    this.#socket = Deno.listenDatagram({ transport: "unixpacket", path });
  }

  async next(): Promise<string> {
    const [bytes] = await this.#socket.receive();
    return new TextDecoder().decode(bytes);
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }
}

testWith("Linux")("systemd is notified at a path and at an abstract socket", async () => {
  using folder = new TemporaryFolder();
  const name = `mpcomm-test-${crypto.randomUUID()}`;
  for (const [path, address] of [[`${folder}/notify`], [`\0${name}`, `@${name}`]]) {
    using systemd = new Receiver(path!);
    await notifyServiceManager("READY=1", address ?? path);
    assert.equal(await systemd.next(), "READY=1");
  }
});

Deno.test("nothing is sent without systemd, or if it is unreachable", async () => {
  for (const address of ["", "vsock:2:1234", "/"]) await notifyServiceManager("READY=1", address);
  await assert.rejects(notifyServiceManager("READY=1", "/no/such/socket"));
});

testWith("Linux")(
  "systemd gets each status once, a longer timeout while waiting, and READY=1 once",
  async () => {
    using folder = new TemporaryFolder();
    using systemd = new Receiver(`${folder}/notify`);
    const notifier = new ServiceNotifier(assert.ifError, `${folder}/notify`);
    notifier.report(false, "Waiting for\nREADY=1");
    notifier.report(false, "Waiting for\nREADY=1");
    notifier.report(true, "In the group");
    notifier.report(false, "Cut off");
    notifier.report(true, "In the group");
    notifier.report(false, "Leaving");
    const expected = [
      "STATUS=Waiting for READY=1",
      "EXTEND_TIMEOUT_USEC=3600000000",
      "STATUS=In the group",
      "READY=1",
      "STATUS=Cut off",
      "STATUS=In the group",
      "STATUS=Leaving",
    ];
    for (const state of expected) assert.equal(await systemd.next(), state);
  },
);

testWith("Linux")("a command notifies systemd as soon as it is ready", async () => {
  using folder = new TemporaryFolder();
  const path = `${folder}/notify`;
  using systemd = new Receiver(path);
  const args = ["manager", "--listen", "127.0.0.1:0", "--json"];
  await using manager = startHere(args, { NOTIFY_SOCKET: path });
  assert.equal(await systemd.next(), "READY=1");
  await manager.event("listening");
  await using lost = startHere(args, { NOTIFY_SOCKET: `${folder}/gone` });
  await lost.complaint(/can't notify systemd that this process is ready/);
});

testWith("Linux")("a ready command answers /ready with 200", async () => {
  using folder = new TemporaryFolder();
  using systemd = new Receiver(`${folder}/notify`);
  const args = ["manager", "--listen", "127.0.0.1:0", "--json", "--metrics", "127.0.0.1:0"];
  await using manager = startHere(args, { NOTIFY_SOCKET: `${folder}/notify` });
  assert.equal(await systemd.next(), "READY=1");
  const response = await fetch(new URL("/ready", String((await manager.event("metrics")).url)));
  assert.deepEqual([response.status, await response.text()], [200, "Ready\n"]);
});
