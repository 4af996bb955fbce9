/** Runs short Python programs on the hosts of a virtual network. */

import assert from "node:assert/strict";
import { type LinkSpec, PERFECT_LINK } from "../../../../src/net/emulation/link_spec.ts";
import {
  type NetworkSettings,
  VirtualNetwork,
} from "../../../../src/tester/host/sockets/virtual_network.ts";
import { inTime } from "../../../waiter.ts";

export const PYTHON = "/usr/bin/python3";

/** Two hosts share a subnet, and one has the last address of another. All are from RFC 5737. */
export const HOSTS = [
  { name: "a", address: "192.0.2.1" },
  { name: "b", address: "192.0.2.2" },
  { name: "api.test", address: "203.0.113.255" },
];

const PRELUDE = `
import os, signal, sys, time
from socket import *
setdefaulttimeout(60)
def udp(port=0):
    s = socket(type=SOCK_DGRAM)
    s.bind(("", port))
    return s
`;

export function openNetwork(link: Partial<LinkSpec> = {}, settings: Partial<NetworkSettings> = {}) {
  const { hosts = HOSTS } = settings;
  const links = hosts.map(() => hosts.map(() => ({ ...PERFECT_LINK, ...link })));
  return VirtualNetwork.open({
    hosts,
    links,
    seed: 1,
    captureFile: null,
    keepsFlights: true,
    ...settings,
  });
}

export function spawn(network: VirtualNetwork, host: number, code: string, cwd = "/") {
  const [command, ...args] = network.wrap(host, [PYTHON, "-uc", PRELUDE + code], cwd);
  return new Deno.Command(command!, { args, detached: true, stdin: "null", stdout: "piped" })
    .spawn();
}

/** Waits for a line break, which must be the child's first output. */
export async function whenReady(child: Deno.ChildProcess) {
  const reader = child.stdout.getReader({ mode: "byob" });
  assert.deepEqual(
    (await inTime(reader.read(new Uint8Array(1)), "first line")).value,
    Uint8Array.of(10),
  );
  reader.releaseLock();
  return child;
}

/** Starts a program, and waits for its `print()`. */
export function start(network: VirtualNetwork, host: number, code: string) {
  return whenReady(spawn(network, host, code));
}

/** Resolves when all processes that share the child's stdout have ended. */
export async function finish(child: Deno.ChildProcess) {
  const chunks = await inTime(
    Array.fromAsync(child.stdout.pipeThrough(new TextDecoderStream())),
    "end of the output",
  );
  return { ...await child.status, text: chunks.join("").trim() };
}

export async function outputOf(child: Deno.ChildProcess) {
  const { success, text } = await finish(child);
  assert.ok(success, text);
  return text;
}

export function run(network: VirtualNetwork, host: number, code: string, cwd?: string) {
  return outputOf(spawn(network, host, code, cwd));
}
