import assert from "node:assert/strict";
import { Terminal } from "../../../../src/cli/terminal/terminal.ts";
import { parseInventory } from "../../../../src/lab/cli/inventory/inventory_file.ts";
import { SupervisedHosts } from "../../../../src/lab/cli/inventory/supervised_hosts.ts";
import type { SshHost } from "../../../../src/lab/host/ssh/ssh_host.ts";
import { FakeStreams } from "../../../cli/fake_streams.ts";
import { testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { inTime } from "../../../waiter.ts";
import { LocalConnection } from "../../host/supervisor/local_connection.ts";

testWith("a POSIX shell")("a lab exits if only its compare host is unreachable", async () => {
  using folder = new TemporaryFolder();
  const { hosts } = await parseInventory("a eu manager,compare,peer\nb us peer", "hosts.txt");
  const stop = new AbortController();
  const labHosts = { connect: () => Promise.reject(new Error("nobody answers")) };
  const terminal = new Terminal({ command: "mpcomm", streams: new FakeStreams() });
  const kept = new SupervisedHosts(labHosts, "secret", terminal, stop.signal, 1);
  const [first, second] = hosts.map(() => new LocalConnection(`${folder}`));
  const place = kept.createLauncher(hosts[0]!, first as unknown as SshHost, "sh");
  await place.prepare!();
  await kept.createLauncher(hosts[1]!, second as unknown as SshHost, "sh").prepare!();
  const server = place.spawn(["-c", "echo ready; exec cat"], {}, "piped");
  const said = new Response(server.stderr).text();
  for await (const bytes of server.stdout) if (bytes.length > 0) first!.break();
  assert.equal(await inTime(said, () => "end"), "nobody answers");
  stop.abort();
  await kept.close();
});
