import assert from "node:assert/strict";
import { formatAddress } from "../../src/base/address.ts";
import { MetricsServer } from "../../src/net/metrics_server.ts";
import { counter, gauge, labeled, type Metrics } from "../../src/os/metrics.ts";
import { ioTest } from "../permissions.ts";

interface State {
  readonly done: number;
  readonly age: number | null;
  readonly nodes: Readonly<Record<string, number>>;
}

const METRICS: Metrics<State> = {
  a_done_total: counter("How much is done", ({ done }) => done),
  a_age_seconds: gauge("How old it is", ({ age }) => age),
  a_nodes: labeled("state", "gauge", "Nodes", ({ nodes }) => Object.entries(nodes)),
};

const HERE = { host: "127.0.0.1", port: 0 };

/** The values that are served, by name and label. */
async function valuesAt(url: string): Promise<Record<string, number>> {
  const text = await (await fetch(`${url}/metrics`)).text();
  const lines = text.split("\n").filter((line) => line !== "" && !line.startsWith("#"));
  return Object.fromEntries(lines.map((line) => {
    const end = line.lastIndexOf(" ");
    return [line.slice(0, end), Number(line.slice(end))];
  }));
}

ioTest("metrics are read on each scrape, and vanished values are no longer reported", async () => {
  await using server = await MetricsServer.open(HERE);
  const url = `http://${formatAddress(server.address)}`;
  assert.deepEqual(await valuesAt(url), {});
  let looks = 0;
  let state: State = { done: 1, age: 0.5, nodes: { up: 2, 'a "b"\n': 1 } };
  server.add(METRICS, () => {
    looks++;
    return state;
  });
  assert.equal(looks, 0);
  assert.deepEqual(await valuesAt(url), {
    "a_done_total": 1,
    "a_age_seconds": 0.5,
    'a_nodes{state="up"}': 2,
    'a_nodes{state="a \\"b\\"\\n"}': 1,
  });
  state = { done: 3, age: null, nodes: { down: 2 } };
  assert.deepEqual(await valuesAt(url), { "a_done_total": 3, 'a_nodes{state="down"}': 2 });
  assert.equal(looks, 2, "once for all metrics");
});

ioTest("/ready answers 503 with the reason, except while the process is ready", async () => {
  await using server = await MetricsServer.open(HERE);
  const probe = async () => {
    const response = await fetch(`http://${formatAddress(server.address)}/ready`);
    return [response.status, await response.text()];
  };
  assert.deepEqual(await probe(), [503, "Starting\n"]);
  server.readiness = { isReady: true, status: "" };
  assert.deepEqual(await probe(), [200, "Ready\n"]);
  server.readiness = { isReady: false, status: "Cut off from b" };
  assert.deepEqual(await probe(), [503, "Cut off from b\n"]);
});

ioTest("the pages can only be read", async () => {
  await using server = await MetricsServer.open(HERE);
  const url = `http://${formatAddress(server.address)}`;
  const statusOf = async (path: string, method = "GET") => {
    const response = await fetch(url + path, { method, redirect: "manual" });
    await response.body?.cancel();
    return response.status;
  };
  assert.equal(await statusOf("/metrics"), 200);
  assert.equal(await statusOf("/metrics", "HEAD"), 200);
  assert.equal(await statusOf("/metrics", "POST"), 405);
  assert.equal(await statusOf("/other"), 404);
  assert.equal((await (await fetch(url)).text()).trim(), "", "its first page leads there");
  server.add({
    a_broken: gauge("Broken", () => {
      throw new Error("out of order");
    }),
  }, () => null);
  const broken = await fetch(`${url}/metrics`);
  assert.deepEqual([broken.status, await broken.text()], [500, "out of order\n"]);
});

ioTest("an address that is taken is named in one line", async () => {
  await using server = await MetricsServer.open(HERE);
  const { port } = server.address;
  const message = `Port ${port} on 127.0.0.1 is already in use`;
  await assert.rejects(MetricsServer.open(server.address), { message });
});
