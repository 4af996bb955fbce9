import assert from "node:assert/strict";
import { outboundAddress } from "../../../src/persistent/protocol/outbound_address.ts";
import { CoordinatorHost } from "./coordinator_host.ts";

const address = outboundAddress("a1");

/** A coordinator whose member A was registered at port 7, and hasn't been reached. */
function withUnreachableMember() {
  const host = new CoordinatorHost({ tdMs: 100 });
  host.grant({ type: "register", id: "A", port: 7, request: "session" });
  host.fail("A");
  host.takeWords();
  return { host, isAwaited: () => host.coordinator.expectsConnection("A", "session") };
}

Deno.test("a member that moves to an outbound address is awaited at once, and after each end", () => {
  const { host, isAwaited } = withUnreachableMember();
  host.grant({ type: "move", id: "A", address, request: "move" });
  assert.deepEqual([host.takeWords(), isAwaited()], [["ok move", "connect A 1"], true]);
  host.drop(host.open("A"));
  assert.deepEqual(host.takeWords(), ["connect A 1"]);
  host.wait(60_000);
  assert.deepEqual(host.takeWords(), [], "one attempt lasts until the member connects");
  host.restart();
  assert.deepEqual([host.takeWords(), isAwaited()], [["connect A 1"], true]);
});

Deno.test("an outbound member loses nothing between two connections, however short td is", () => {
  const { host } = withUnreachableMember();
  host.send("A", "old");
  host.wait(10_000);
  host.grant({ type: "move", id: "A", address });
  host.send("A", "new");
  host.wait(10_000);
  assert.deepEqual(host.texts(host.open("A")), ["old", "new"]);
});

Deno.test("a change of direction ends the connection, unless it can't be stored", () => {
  const { host, isAwaited } = withUnreachableMember();
  host.wait(50);
  host.open("A");
  host.takeWords();
  host.log.failure = "disk full";
  host.do({ type: "move", id: "A", address, request: "failed" });
  assert.deepEqual([host.takeWords(), isAwaited()], [["error failed"], false]);
  host.log.failure = null;
  host.grant({ type: "move", id: "A", address, request: "out" });
  assert.deepEqual(host.takeWords(), ["ok out", "close invalid", "connect A 1"]);
  host.grant({ type: "move", id: "A", port: 8, request: "back" });
  assert.deepEqual([host.takeWords(), isAwaited()], [["ok back", "connect A 8"], false]);
});
