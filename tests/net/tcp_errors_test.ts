import assert from "node:assert/strict";
import { connectError } from "../../src/net/tcp_errors.ts";

function message(error: unknown, host: string, peerIsServer: boolean): string {
  return connectError(error, "manager", { host, port: 5678 }, peerIsServer).message;
}

Deno.test("a connection error includes a hint", () => {
  const refused = new Deno.errors.ConnectionRefused("Connection refused (os error 111)");
  for (
    const [host, peerIsServer, advice] of [
      ["127.0.0.1", true, ": is it running on this machine?"],
      ["10.0.0.5", true, ": is it running, and open to other machines with --listen 0.0.0.0:5678?"],
      [
        "lab.example",
        true,
        ": is it running, and open to other machines with --listen 0.0.0.0:5678?",
      ],
      ["2001:db8::5", true, ": is it running, and open to other machines with --listen [::]:5678?"],
      ["127.0.0.1", false, ": is it running on this machine?"],
      ["10.0.0.5", false, ""],
    ] as const
  ) {
    const where = host.includes(":") ? `[${host}]` : host;
    assert.equal(
      message(refused, host, peerIsServer),
      `No manager at ${where}:5678 (connection refused${advice})`,
    );
  }
  const advice = ": is the address right, and TCP port 5678 open there? From another network or " +
    "region, use the public address instead of this private one";
  const silent = new DOMException("no answer within 5 ms", "TimeoutError");
  assert.match(
    message(silent, "203.0.113.5", true),
    /open there\? A VM may get a new public address/,
  );
  assert.ok(
    message(silent, "10.0.0.5", true).endsWith(
      `(no answer within 5 ms${advice}. If the address is wrong, start this again with the right one)`,
    ),
  );
  const lost = Object.assign(new Error("No route to host (os error 113)"), {
    code: "EHOSTUNREACH",
  });
  assert.ok(message(lost, "10.0.0.5", false).endsWith(`(no route to host${advice})`));
  assert.ok(message(new Error("Closed here"), "10.0.0.5", true).endsWith("(closed here)"));
});
