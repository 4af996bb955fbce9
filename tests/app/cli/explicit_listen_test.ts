/** An option that names an address on no interface, as while a VPN is down, fails every command. */

import assert from "node:assert/strict";
import { RunningProcess } from "../../cli/processes.ts";
import { freePort } from "../../free_ports.ts";
import { ioTest } from "../../permissions.ts";
import { testWith } from "../../requirements.ts";
import { TemporaryFolder } from "../../temporary_folder.ts";

const NODE = "--machines @/machines.txt --name a";
const RING = `tokenring ${NODE} --state @/vote`;

/** `@` is a folder, FREE an unused address, and FOREIGN the address that is on no interface. */
const COMMANDS = [
  "manager --listen FOREIGN",
  "peer --manager FREE --listen FOREIGN",
  "coordinator --td 1 --store :memory: --listen FOREIGN",
  "participant --id a --log @/a.log --coordinator FREE --listen FOREIGN",
  `chat ${NODE} --listen FOREIGN`,
  `member ${NODE} --listen FOREIGN`,
  `member ${NODE} --data @/data --listen FOREIGN`,
  `gossip ${NODE} --listen FOREIGN`,
  `${RING} --listen FOREIGN`,
  `${RING} --listen FOREIGN status`,
  `${RING} --listen FOREIGN lock -- true`,
  "manager --listen FREE --metrics FOREIGN",
  "compare --manager FREE --peers 1 --messages 1 --live --live-listen FOREIGN",
  "lab --peers 2 --messages 1 --order none --live --live-listen FOREIGN",
];

for (const [i, line] of COMMANDS.entries()) {
  const [host, wildcard] = i % 2 === 0 ? ["192.0.2.1", "0.0.0.0"] : ["[2001:db8::1]", "[::]"];
  const test = line.includes(" lock ") ? testWith("a Unix-only command") : ioTest;
  test(`${host} isn't widened: ${line}`, async () => {
    using folder = new TemporaryFolder();
    const port = freePort();
    Deno.writeTextFileSync(`${folder}/machines.txt`, `a 127.0.0.1:${port}\n`);
    const args = line.split(" ").map((word) =>
      word.replace("FOREIGN", `${host}:${port}`).replace("FREE", `127.0.0.1:${freePort()}`)
        .replace("@", `${folder}`)
    );
    await using program = RunningProcess.start(args);
    const { code, stderr } = await program.end();
    const [, option] = /(\S+) FOREIGN/.exec(line)!;
    const advertise = option === "--listen" ? ` --advertise ${host}:${port}` : "";
    const advice = `write ${option} ${wildcard}:${port}${advertise}\n`;
    assert.ok(
      stderr.replaceAll(/'|, and without a machines file also/g, "").endsWith(advice),
      stderr,
    );
    assert.equal(code, 1);
  });
}
