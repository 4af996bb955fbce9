import assert from "node:assert/strict";
import { connectToAny } from "../../src/net/tcp_client.ts";
import { BOUND_MS } from "../waiter.ts";

const REFUSED = new Deno.errors.ConnectionRefused();
const NO_ROUTE = Object.assign(new Error("Network is unreachable"), { code: "ENETUNREACH" });
const NO_ANSWER = Object.assign(new Error("No route to host"), { code: "EHOSTUNREACH" });
const NEVER = new AbortController().signal;

/** Connects to hosts that behave as their names say. */
function fakeHosts() {
  const signals = new Map<string, AbortSignal>();
  const closed: string[] = [];
  const late = Promise.withResolvers<void>();
  async function connect(host: string, signal: AbortSignal) {
    signals.set(host, signal);
    if (host === "refusing") throw REFUSED;
    if (host === "unroutable") throw NO_ROUTE;
    if (host === "down") throw NO_ANSWER;
    if (host === "late") await late.promise;
    return { host, close: () => void closed.push(host) };
  }
  return { connect, signals, closed, late };
}

Deno.test("an address that fails is followed by the next at once, and later ones aren't tried", async () => {
  const { connect, signals } = fakeHosts();
  const hosts = ["refusing", "down", "up", "spare"];
  assert.equal((await connectToAny(hosts, connect, NEVER, 10 * BOUND_MS)).host, "up");
  assert.deepEqual([...signals.keys()], ["refusing", "down", "up"]);
});

Deno.test("a silent address doesn't hold up the next, and is closed if it connects after all", async () => {
  const { connect, signals, closed, late } = fakeHosts();
  assert.equal((await connectToAny(["late", "up"], connect, NEVER, 1)).host, "up");
  assert.deepEqual([signals.get("late")!.aborted, signals.get("up")!.aborted], [true, false]);
  late.resolve();
  await new Promise((resolve) => setTimeout(resolve));
  assert.deepEqual(closed, ["late"]);
});

Deno.test("a name refuses connections only if all its routable addresses do", async () => {
  const errorOf = (...hosts: string[]) =>
    connectToAny(hosts, fakeHosts().connect, NEVER, 1).catch((error) => error);
  assert.equal(await errorOf("refusing", "down"), NO_ANSWER);
  assert.equal(await errorOf("unroutable", "refusing"), REFUSED);
  assert.equal(await errorOf("unroutable"), NO_ROUTE);
});
