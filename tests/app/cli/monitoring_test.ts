/**
 * The dashboard and the alerts in examples/monitoring: Prometheus's tools accept them, and a real
 * Prometheus has data for each of their queries.
 */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import dashboard from "../../../examples/monitoring/dashboard.json" with { type: "json" };
import ruleTests from "../../../examples/monitoring/mpcomm.rules.test.yml" with { type: "text" };
import ruleFile from "../../../examples/monitoring/mpcomm.rules.yml" with { type: "text" };
import type { Program } from "../../cli/processes.ts";
import { startHere } from "../../cli/run_here.ts";
import { freePort } from "../../free_ports.ts";
import { Gossips } from "../../gossip/cli/gossips.ts";
import { ioTest } from "../../permissions.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { Ring } from "../../token_ring/cli/rings.ts";
import { poll } from "../../waiter.ts";
import { knownMetrics, metricsIn } from "./known_metrics.ts";

const FOLDER = fileURLToPath(new URL("../../../examples/monitoring/", import.meta.url));

const isThere = await run("promtool", ["--version"]).then(() => true, () => false);
/** Says in the list of tests why some are skipped. */
const because = isThere ? "" : " (skipped: there is no Prometheus)";

/** The queries of the dashboard and the rules. */
const QUESTIONS = [...dashboardQuestions(), ...ruleQuestions()];

ioTest("the dashboard and the rules query only metrics that exist", async () => {
  const known = await knownMetrics();
  assert.ok(QUESTIONS.length > 30);
  for (const question of QUESTIONS) {
    const asked = metricsIn(question);
    assert.ok(asked.length > 0 || /\bup\b/.test(question), question);
    for (const name of asked) assert.ok(Object.hasOwn(known, name), name);
  }
});

Deno.test("the rules' tests have each alert fire, and then clear", () => {
  for (const [, alert] of ruleFile.matchAll(/- alert: (\w+)/g)) {
    assert.match(
      ruleTests,
      new RegExp(`${alert}\\n +exp_alerts:\\n.*${alert}, exp_alerts: \\[]`, "s"),
    );
  }
});

ioTest(`Prometheus's tools accept the rules, and the alerts fire when they should${because}`, {
  ignore: !isThere,
}, async () => {
  const checks = [
    ["check", "config", "prometheus.yml"],
    ["check", "rules", "mpcomm.rules.yml"],
    ["test", "rules", "mpcomm.rules.test.yml"],
  ];
  for (const args of checks) {
    const { code, text } = await run("promtool", args);
    assert.equal(code, 0, text);
  }
});

ioTest(`Prometheus has data for each query of the dashboard${because}`, {
  ignore: !isThere,
}, async () => {
  await using programs = new AsyncDisposableStack();
  const targets = await startAll(programs);
  for (const target of targets) {
    const text = await (await fetch(`http://${target}/metrics`)).text();
    const { code, text: complaint } = await run("promtool", ["check", "metrics"], text);
    assert.equal(code, 0, complaint);
  }
  const folder = programs.use(new TemporaryFolder());
  const config = Deno.readTextFileSync(`${FOLDER}prometheus.yml`)
    .replaceAll("15s", "1s")
    .replace("mpcomm.rules.yml", `${FOLDER}mpcomm.rules.yml`)
    .replace(/- targets:\n(?: +- .*\n)+/, `- targets: ${JSON.stringify(targets)}\n`);
  Deno.writeTextFileSync(`${folder}/prometheus.yml`, config);
  const address = `127.0.0.1:${freePort()}`;
  const prometheus = new Deno.Command("prometheus", {
    args: [
      `--config.file=${folder}/prometheus.yml`,
      `--storage.tsdb.path=${folder}/data`,
      `--web.listen-address=${address}`,
    ],
    stdin: "null",
    stdout: "null",
    stderr: "null",
  }).spawn();
  programs.defer(async () => {
    prometheus.kill();
    await prometheus.status;
  });
  for (const question of dashboardQuestions()) {
    const query = question.replaceAll("$__rate_interval", "5s").replaceAll("$instance", ".*");
    await answered(`http://${address}/api/v1/query?query=${encodeURIComponent(query)}`, question);
  }
});

/** What the panels of the dashboard show. */
function dashboardQuestions(): string[] {
  return dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));
}

/** What the rules look at. */
function ruleQuestions(): string[] {
  const rules = ruleFile.split("- alert:").slice(1);
  return rules.map((rule) => /expr:(.*?)\n *(?:for|labels):/s.exec(rule)![1]!);
}

/** Starts all kinds of programs, and returns where their metrics are. */
async function startAll(programs: AsyncDisposableStack): Promise<string[]> {
  const served = ["--json", "--metrics", "127.0.0.1:0"];
  const started: Program[] = [];
  const start = (...args: string[]) => {
    const program = programs.use(startHere([...args, ...served]));
    started.push(program);
    return program;
  };
  const manager = start("manager", "--listen", "127.0.0.1:0");
  const at = ["--manager", String((await manager.event("listening")).address)];
  start("peer", "--name", "p", ...at);
  start("compare", ...at);
  start("chat", "--name", "ada", ...at);
  start("chat", "--name", "ben", ...at);
  const folder = programs.use(new TemporaryFolder());
  const store = ["--td", "60", "--store", ":memory:"];
  const coordinator = start("coordinator", "--listen", "127.0.0.1:0", ...store);
  const { address } = await coordinator.event("listening");
  const member = ["--id", "a", "--log", `${folder}/a.log`, "--coordinator", String(address)];
  start("participant", ...member, "--exec", "join");
  const ring = programs.use(Ring.of("a"));
  const gossip = programs.use(new Gossips(["a"]));
  started.push(ring.start("a", "--start", ...served.slice(1)));
  started.push(gossip.start("a", ...served.slice(1)));
  const events = await Promise.all(started.map((program) => program.event("metrics")));
  return events.map(({ url }) => new URL(String(url)).host);
}

/** The delay before repeating a query; Prometheus scrapes once a second. */
const ASK_AGAIN_MS = 250;

/** Resolves when Prometheus has an answer. */
async function answered(url: string, question: string): Promise<void> {
  let said = "nothing";
  await poll(() => `answer to ${question}: ${said}`, async () => {
    const response = await fetch(url).catch(() => null); // It is starting.
    said = await response?.text() ?? said;
    assert.notEqual(response?.status, 400, `${question}: ${said}`);
    return response?.ok && JSON.parse(said).data.result.length > 0;
  }, ASK_AGAIN_MS);
}

/** Runs one of Prometheus' tools in the folder of the example. */
async function run(
  command: string,
  args: readonly string[],
  input = "",
): Promise<{ readonly code: number; readonly text: string }> {
  const child = new Deno.Command(command, {
    args: [...args],
    cwd: FOLDER,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(input));
  await writer.close();
  const { code, stdout, stderr } = await child.output();
  const decoder = new TextDecoder();
  return { code, text: decoder.decode(stdout) + decoder.decode(stderr) };
}
