import assert from "node:assert/strict";
import {
  findAddressConflict,
  needsAddressCheck,
} from "../../../src/manager/protocol/address_conflict.ts";

const at = (port) => ({ host: "gateway", port });
const ADA = { name: "ada", udp: at(1), control: at(2) };
const BEN = {
  name: "ben",
  udp: at(1),
  control: at(3),
  isAddressForwarded: true,
  isFirstRegistration: true,
};

/** Returns the probed ports and the contested field, given the responder at each port. */
function check(newcomer, responders, holder = ADA) {
  const task = findAddressConflict(newcomer, [holder]);
  const probed: number[] = [];
  let step = task.next();
  while (!step.done) {
    const { port } = step.value as { port: number };
    probed.push(port);
    step = task.next(responders[port] ?? "nobody");
  }
  return { probed, conflict: (step.value as { field: string } | null)?.field ?? null };
}

Deno.test("a newcomer is refused if another process answers at its address", () => {
  assert.deepEqual(check(BEN, { 1: "other" }), { probed: [1], conflict: "udp" });
  const sameControl = { ...BEN, udp: at(4), control: at(2) };
  assert.deepEqual(check(sameControl, { 2: "other" }), { probed: [2], conflict: "control" });
});

Deno.test("a newcomer that answers at its address gets it, even if the holder is alive", () => {
  assert.deepEqual(check(BEN, { 1: "self", 2: "other" }), { probed: [1], conflict: null });
});

Deno.test("a newcomer gets an address at which nobody answers", () => {
  assert.deepEqual(check(BEN, {}), { probed: [1, 2], conflict: null });
  assert.deepEqual(check(BEN, {}, { ...ADA, control: at(1) }), { probed: [1], conflict: null });
});

Deno.test("a holder that answers only at its control port stops no running process", () => {
  assert.equal(check(BEN, { 2: "other" }).conflict, "udp");
  assert.equal(check({ ...BEN, isFirstRegistration: false }, { 2: "other" }).conflict, null);
});

Deno.test("a process with other addresses isn't probed, whatever its name", () => {
  assert.deepEqual(check({ ...BEN, name: "ada", udp: at(4) }, {}), { probed: [], conflict: null });
});

Deno.test("a bound address needs no check, and neither does a returning group member", () => {
  assert.equal(needsAddressCheck({ ...BEN, isAddressForwarded: false }), false);
  assert.equal(needsAddressCheck({ ...BEN, isFirstRegistration: false }), true);
  assert.equal(needsAddressCheck({ ...BEN, id: 7 }), true);
  assert.equal(needsAddressCheck({ ...BEN, id: 7, isFirstRegistration: false }), false);
});
