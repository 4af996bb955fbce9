import assert from "node:assert/strict";
import { SAFE_DATAGRAM_BYTES } from "../../../src/codec/tuples.ts";
import { DataDirectory } from "../../../src/member/host/storage/data_directory.ts";
import { DatagramSocket } from "../../../src/net/datagram_socket.ts";
import { freePorts } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { TestProgram } from "./test_program.ts";

ioTest(
  "a durable group with a long roster works behind a firewall that drops IP fragments",
  async () => {
    using folder = new TemporaryFolder();
    await using cleanup = new AsyncDisposableStack();
    const { send } = DatagramSocket.prototype;
    cleanup.defer(() => void (DatagramSocket.prototype.send = send));
    DatagramSocket.prototype.send = function (bytes, ...rest) {
      if (bytes.length <= SAFE_DATAGRAM_BYTES) send.call(this, bytes, ...rest);
    };
    const names = [..."abcdef"].map((letter) => letter.repeat(60));
    const members = freePorts(names.length).map((port, i) => ({
      name: names[i],
      address: { host: "127.0.0.1", port },
    }));
    const programs: TestProgram[] = [];
    for (const [i, name] of names.entries()) {
      const directory = cleanup.adopt(DataDirectory.open(`${folder}/${i}`), (open) => open.close());
      // With an emulated link, datagrams on loopback are no longer than on a real network.
      const options = { name, group: { kind: "static" as const, members }, directory, link: {} };
      programs.push(cleanup.use(await TestProgram.start(options)));
    }
    for (const program of programs) await program.untilTogether(...names);
    programs[0].say({ multicast: "hello" });
    for (const program of programs) {
      await program.until(() => program.texts.length > 0);
      assert.deepEqual(program.texts, ["hello"]);
    }
  },
);
