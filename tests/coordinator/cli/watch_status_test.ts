import assert from "node:assert/strict";
import { LivePanel } from "../../../src/cli/terminal/live_panel.ts";
import { Terminal } from "../../../src/cli/terminal/terminal.ts";
import { FakeStreams } from "../../cli/fake_streams.ts";
import { ON_TERMINAL, Onlooker, PORTS } from "../../cli/on_terminal.ts";
import { PersistentGroup } from "../../persistent/cli/persistent_group.ts";
import { testWith } from "../../requirements.ts";

function words({ place }: PersistentGroup, ...more: string[]): string[] {
  return [
    "coordinator",
    "status",
    "--coordinator",
    place,
    "--watch",
    "--interval",
    "100ms",
    ...more,
  ];
}

testWith("POSIX signals")(
  "--watch prints status after status, outlives the coordinator, and ends with Ctrl-C",
  async () => {
    await using group = await PersistentGroup.startWithProcess();
    const watch = group.runProcess(words(group, "--json"));
    await watch.count("status", 2);
    await group.killCoordinator();
    await watch.event("warning");
    await group.restartCoordinator();
    await watch.count("status", watch.events("status").length + 1);
    watch.kill("SIGINT");
    assert.deepEqual([(await watch.end()).code, watch.events("warning").length], [130, 1]);
    assert.ok(!watch.stderr.includes("\x1b"));
  },
);

testWith("a pseudo-terminal")("on a terminal, --watch shows only the latest status", async () => {
  await using group = await PersistentGroup.start();
  const watch = group.runProcess(words(group, "--no-color"), ON_TERMINAL);
  await watch.output(/No participant is registered/);
  await group.startAll("ada");
  await watch.output(/ada +online/);
  await watch.type("\x03");
  const screen = new Onlooker(PORTS).screenOf((await watch.end()).stdout);
  assert.match(screen, /^\d{4}-\S+Z\ntd [^]*\nada +online.*$/);
  assert.equal(screen.match(/^td /gm)!.length, 1);
});

Deno.test("a panel is never higher than the screen, until it is left", () => {
  const streams = new FakeStreams(["stdout"]);
  const panel = new LivePanel(new Terminal({ command: "m", streams }));
  panel.show(`${"row\n".repeat(999)}last`);
  assert.match(streams.out, /row\nand \d+ more lines/);
  panel.close();
  assert.ok(streams.out.endsWith("row\nlast\n"));
});
