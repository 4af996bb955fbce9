/** A learner of a durable group behind a firewall, with real processes. */

import assert from "node:assert/strict";
import { Machines, whyNoNamespaces } from "../../cli/network_namespaces.ts";
import { canRun, testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";
import { poll } from "../../waiter.ts";
import { crash, Members, put, untilView } from "./member_processes.ts";

const hasTools = await whyNoNamespaces() === null && canRun("curl", "--version");

async function runOn(machine, ...words) {
  const [command, ...args] = machine.prefix;
  const output = await new Deno.Command(command, { args: [...args, ...words] }).output();
  assert.ok(output.success, new TextDecoder().decode(output.stderr));
  return new TextDecoder().decode(output.stdout);
}

function filter(machine, rule) {
  const chain = `chain input { type filter hook input priority 0; ${rule} }`;
  return runOn(machine, "nft", `flush ruleset; table ip f { ${chain}; }`);
}

async function untilServed(machine, path, pattern) {
  let text = "";
  await poll(() => `${pattern} in:\n${text}`, async () => {
    text = await runOn(machine, "curl", "-sw", "%{http_code}", `127.0.0.1:9100${path}`);
    return pattern.test(text);
  }, 100);
}

testWith("network namespaces and curl", hasTools)(
  "a learner isn't ready while it is far behind, and outlives its connections",
  async () => {
    using folder = new TemporaryFolder();
    await using machines = await Machines.create(3);
    const lines = machines.all.map(({ address }, i) => `${"abc"[i]} ${address}:7001\n`);
    Deno.writeTextFileSync(`${folder}/machines.txt`, lines.join(""));
    await using members = new Members(["--machines", `${folder}/machines.txt`]);
    const options = ["--failure-timeout", "600s", "--metrics", "127.0.0.1:9100"];
    const [a, b, c] = machines.all.map((machine, i) =>
      members.start("abc"[i], ["--data", `${folder}/${i}`, ...options], machine)
    );
    const [first, , third] = machines.all;
    await Promise.all([a, b, c].map((member) => untilView(member, "abc")));
    await untilServed(third, "/ready", /200$/);

    c.kill("SIGSTOP");
    await filter(third, "tcp sport 7001 limit rate over 100 kbytes/second drop;");
    for (let i = 0; i < 10; i++) await put(a, `${i}`.repeat(900_000));
    c.kill("SIGCONT");
    await untilServed(third, "/ready", /^Far behind.*\n503$/);
    await untilServed(third, "/metrics", /^mpcomm_member_lag_seconds [1-9]/m);
    const status = await members.status(first);
    assert.deepEqual(status.members.map((row) => row["lagMs"] > 1000), [false, false, true]);
    const { stdout } = await members.run("status", [], first);
    assert.match(stdout, /^c .* follows as a learner, \d+\.\d s behind$/m);

    // The firewall lifts its limit, but forgets the open connections, one in the middle of a reply.
    const sockets = await runOn(third, "ss", "-Htn", "state", "established", "dport = :7001");
    const ports = Array.from(sockets.matchAll(/:(\d+) +\S+:7001/g), ([, port]) => port);
    await filter(third, `tcp dport { ${ports.join()} } drop;`);
    await untilServed(third, "/ready", /200$/);
    await crash(b);
    await put(a, "with c");
  },
);

testWith("network namespaces and curl", hasTools)(
  "a member that can't catch up through a black hole names the MTU",
  async () => {
    using folder = new TemporaryFolder();
    await using machines = await Machines.create(3);
    const lines = machines.all.map(({ address }, i) => `${"abc"[i]} ${address}:7001\n`);
    Deno.writeTextFileSync(`${folder}/machines.txt`, lines.join(""));
    await using members = new Members(["--machines", `${folder}/machines.txt`]);
    const start = (i) => members.start("abc"[i], ["--data", `${folder}/${i}`], machines.all[i]);
    const [a, b, c] = [0, 1, 2].map(start);
    await Promise.all([a, b, c].map((member) => untilView(member, "abc")));
    await crash(c);
    await put(a, "x".repeat(5000));
    await filter(machines.all[2], "meta length gt 1400 drop;");
    const restarted = start(2);
    await poll(
      () => "a warning",
      () => /can't catch up .* MTU/.test(JSON.stringify(restarted.events("warning"))),
    );
    await filter(machines.all[2], "");
    await untilView(restarted, "abc");
  },
);
