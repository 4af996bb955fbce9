/** Checks made-up runs of socket programs. */

import assert from "node:assert/strict";
import { EMPTY_FAULT_PLAN } from "../../../../src/base/fault_plan.ts";
import { checkSocketRun } from "../../../../src/tester/checkers/sockets/check_sockets.ts";
import { compareLogs, readLogs } from "../../../../src/tester/checkers/sockets/host_logs.ts";

const NO_OVERLOAD = { kernelDrops: 0, queueDrops: 0, latePackets: 0 };

function createHost(text, index, scene) {
  const entries = text.split(" ").filter(Boolean);
  const bytes = new TextEncoder().encode(entries.map((entry) => `${entry}\n`).join(""));
  return {
    name: `n${index}`,
    address: `10.0.0.${scene.oneHost ? 1 : index + 1}`,
    end: scene.crashed === index ? "crashed" : scene.ending ? "running" : "exited",
    log: text.trim() === "-" ? null : {
      bytes,
      lineTimes: [...entries.keys()],
      grewAt: scene.grewAt?.[index] ?? 100,
      warning: null,
      ...scene.log,
    },
  };
}

/** In `traffic`, "0>1" is a link on which data arrived, and "0!1" one on which it was dropped. */
function createTraffic(hosts, traffic) {
  const links = hosts.map((_, from) =>
    hosts.map((_, to) => {
      const received = Number(traffic?.includes(`${from}>${to}`) ?? from !== to);
      return { sent: traffic?.includes(`${from}!${to}`) ? 1 : received, received };
    })
  );
  const totals = hosts.map((_, host) => ({
    sent: links[host].filter(({ sent }) => sent > 0).length,
    received: links.filter((row) => row[host].received > 0).length,
  }));
  return { links, hosts: totals };
}

/** Asserts on "VERDICT PROPERTY: SENTENCE. ADVICE" for logs such as "a b | b a", after 30 s. */
export function expect(logs, scene, expected) {
  const hosts = logs.split("|").map((text, index) => createHost(text, index, scene));
  const run = readLogs({
    hosts,
    programs: hosts.map(({ name, end }, host) => ({
      label: name,
      host,
      role: 0,
      ready: { kind: "start" },
      state: scene.record?.nodeError?.node === host ? "failed" : end,
      stdoutTail: "",
      exceptions: [],
      ...scene.each?.[host],
    })),
    absentFiles: scene.absentFiles ?? [],
    ending: scene.ending ?? "exited",
    stderrExcerpt: scene.stderrExcerpt ?? null,
    missedFaults: { ...EMPTY_FAULT_PLAN, ...scene.missed },
    notes: [],
    lastPacketAt: scene.lastPacketAt ?? 29_900,
    lastOutputAt: scene.lastOutputAt ?? null,
    script: { steps: [], typed: [], unread: [], outcomes: [], ...scene.script },
    record: {
      endedAt: 30_000,
      plan: { ...EMPTY_FAULT_PLAN, ...scene.plan },
      traffic: { lost: scene.lost ?? 0, cut: 0, duplicated: 0, types: new Map([["udp", 9]]) },
      nodeError: null,
      ...scene.record,
    },
    network: {
      ...createTraffic(hosts, scene.traffic),
      sends: [],
      closedPorts: [],
      unknownAddresses: [],
      receiveBufferDrops: [],
      loopbackPackets: [],
      accepted: [],
      overload: { ...NO_OVERLOAD, ...scene.overload },
      ...scene.network,
    },
  }, {
    order: ["total"],
    uniform: false,
    deliveries: null,
    stallMs: 10_000,
    relays: [],
    delaysMs: null,
    comparesLogs: true,
    ...scene,
  });
  const { verdict, reason, findings } = checkSocketRun(run, compareLogs(run));
  assert.match(`${verdict} ${reason?.property}: ${reason?.sentence}. ${reason?.advice}`, expected);
  return findings;
}

/** Each check is a name, its conditions, its mismatches if it was reached, and more of its outcome. */
export function scripted(...checks) {
  const conditions = {
    has: [],
    once: [],
    inOrder: [],
    sameOrder: [],
    lacks: [],
    grows: null,
    closedPort: null,
    usedPort: null,
    stopsSending: null,
  };
  const steps = checks.map(([name, fields]) => (
    {
      kind: "check",
      name,
      programs: [0],
      source: "log",
      required: fields.has ?? [],
      ...conditions,
      ...fields,
    }
  ));
  const outcomes = checks.flatMap(([, , mismatches], index) =>
    mismatches === undefined ? [] : {
      step: index + 1,
      at: 0,
      ...checks[index][3],
      mismatches: mismatches.map(([kind, ...words]) => ({
        kind,
        words,
        program: 0,
        text: "x\x1b",
      })),
    }
  );
  const script = {
    steps: [{ kind: "type" }, ...steps],
    typed: [{ program: 0, text: "send a", step: 0, at: 0, wasRead: true }],
    outcomes,
  };
  return { ending: "script", comparesLogs: false, script };
}

export const outcomesOf = (findings) => findings.slice(1).map(({ outcome }) => outcome).join(" ");
