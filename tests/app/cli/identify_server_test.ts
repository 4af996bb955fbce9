import assert from "node:assert/strict";
import { encodeFrame } from "../../../src/codec/framing.ts";
import { decodeManagerRequest } from "../../../src/manager/wire/manager_messages.ts";
import { decodeControlRequest } from "../../../src/multicast/wire/control_messages.ts";
import { decodeWatchRequest } from "../../../src/multicast/wire/liveness_messages.ts";
import { identifyFromReply } from "../../../src/net/server_probe.ts";
import {
  decodeCoordinatorRequest,
  decodeDeliveryMessage,
} from "../../../src/persistent/wire/persistent_messages.ts";
import { decodeRingRequest } from "../../../src/token_ring/wire/ring_control_messages.ts";
import { Programs } from "../../cli/nodes.ts";
import { runHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";

/** Answers each connection with this text. */
function say(text: string): Deno.TcpListener {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  (async () => {
    for await (const connection of listener) {
      await connection.write(new TextEncoder().encode(text));
      await connection.read(new Uint8Array(100)).catch(() => {});
      connection.close();
    }
  })();
  return listener;
}

ioTest("a client that finds another server at a port reports what it is", async () => {
  await using programs = new Programs();
  const { folder } = programs;
  const start = async (words: string, event = "listening") =>
    await programs.run([...words.replaceAll("%", folder).split(" "), "--json"]).event(event);
  const [ring, coordinator, gossip] = [freePort(), freePort(), freePort()].map((port) =>
    `127.0.0.1:${port}`
  );
  await Deno.writeTextFile(`${folder}/ring`, `a ${ring}\n`);
  await Deno.writeTextFile(`${folder}/gossip`, `g ${gossip}\n`);
  const { address: manager } = await start("manager --listen 127.0.0.1:0");
  await start(`coordinator --listen ${coordinator} --td 2 --store %/store`);
  await start("gossip --machines %/gossip --name g");
  await start("tokenring --machines %/ring --name a --state %/a.json");
  const { control: peer } = await start(`peer --manager ${manager} --name p`);
  using web = say("HTTP/1.1 400 Bad Request\r\n\r\n");
  using shell = say("SSH-2.0-OpenSSH_9.6\r\n");
  const servers = {
    "a group manager": manager,
    "a coordinator": coordinator,
    "a gossip node": gossip,
    "a node of a token ring": ring,
    "a process of a group": peer,
    "an HTTP server": `127.0.0.1:${web.addr.port}`,
    "an SSH server": `127.0.0.1:${shell.addr.port}`,
  };
  const clients = {
    "manager": (address: string) => ["manager", "list", "--manager", address],
    "coordinator": (address: string) => ["coordinator", "status", "--coordinator", address],
    "node of a token ring": (address: string) => {
      const file = `${folder}/at-${address.replace(":", "-")}`;
      Deno.writeTextFileSync(file, `a ${address}\n`);
      return ["tokenring", "--machines", file, "--name", "a", "unlock"];
    },
  };
  for (const [what, words] of Object.entries(clients)) {
    for (const [found, address] of Object.entries(servers)) {
      if (found.includes(what)) continue;
      const { code, stderr } = await runHere(words(String(address)));
      assert.equal(code, 1);
      assert.ok(stderr.endsWith(`: No ${what} at ${address}, but ${found}\n`), stderr);
    }
  }
});

Deno.test("other servers are identified by how they reject the probe", () => {
  const bytes = (text: string) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));
  assert.equal(identifyFromReply(bytes("<!DOCTYPE HTML>\n<html>")), "an HTTP server");
  assert.match(identifyFromReply(bytes("\x15\x03\x01\0\x02\x02\x46"))!, /TLS/);
  assert.equal(identifyFromReply(bytes("-ERR what\r\n")), 'a server that says "-ERR what"');
  for (const nothing of ["", "\0", "\xff\xfe\x01", "\0\0\0\x01\x07"]) {
    assert.equal(identifyFromReply(bytes(nothing)), null);
  }
});

// Released clients match these texts, so they are wire format. The gossip node has no such decoder;
// the first test covers it.
Deno.test("each server's decoder rejects an unknown type with the text that identifies it", () => {
  const servers = [
    [decodeManagerRequest, "register, renew", "a group manager"],
    [decodeCoordinatorRequest, "register, reconnect", "a coordinator"],
    [decodeRingRequest, "lock, alive", "a node of a token ring"],
    [decodeControlRequest, "start, alive", "a process of a group"],
    [decodeWatchRequest, "watch", "a process of a group"],
    [decodeDeliveryMessage, "open, alive", "a participant"],
  ] as const;
  for (const [decode, types, server] of servers) {
    assert.throws(() => decode({ type: "who" }), ({ message: reason }: Error) => {
      assert.ok(reason.startsWith(`Field type must be one of ${types}`), reason);
      assert.equal(identifyFromReply(encodeFrame({ type: "error", reason })), server);
      return true;
    });
  }
});
