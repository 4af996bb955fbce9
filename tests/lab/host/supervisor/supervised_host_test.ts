import assert from "node:assert/strict";
import { closeInput, writeText } from "../../../../src/lab/host/launcher.ts";
import { SupervisedHost } from "../../../../src/lab/host/supervisor/supervised_host.ts";
import { writeExecutable } from "../../../executable_file.ts";
import { canRun, has, testWith } from "../../../requirements.ts";
import { TemporaryFolder } from "../../../temporary_folder.ts";
import { inTime } from "../../../waiter.ts";
import { LocalConnection } from "./local_connection.ts";

/** Calls back with a host whose connections are made by `connect`, and the folder for its files. */
async function onHost(
  connect: (folder: string) => Promise<LocalConnection>,
  work: (host: SupervisedHost, first: LocalConnection, folder: string) => Promise<void>,
): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "mpcomm-kept-" });
  const first = new LocalConnection(folder);
  const stop = new AbortController();
  const host = new SupervisedHost(first, {
    secret: "secret",
    orphanTimeoutMs: 4000,
    connect: () => connect(folder),
    stop: stop.signal,
    onLost: () => {},
    onReconnected: () => {},
  });
  try {
    await work(host, first, folder);
  } finally {
    stop.abort();
    await host.close();
    await Deno.remove(folder, { recursive: true });
  }
}

testWith("a POSIX shell")(
  "a remote process's output arrives in full over two connections",
  async () => {
    await onHost(
      (folder) => Promise.resolve(new LocalConnection(folder)),
      async (host, first, folder) => {
        const place = host.createLauncher("sh", "192.0.2.1");
        await place.prepare!();
        const script =
          'read -r a; echo "$WORD $a"; read -r b; echo "$b, it\'s over"; echo no >&2; exit 3';
        const child = place.spawn(["-c", script], { WORD: "a b" }, "piped");
        const said = new Response(child.stderr).text();
        let heard = "";
        for await (const bytes of child.stdout) {
          heard += new TextDecoder().decode(bytes);
          // Each connection begins with no bytes at all.
          if (bytes.length === 0) await writeText(child, heard === "" ? "one\n" : "two\n");
          else if (heard === "a b one\n") first.break();
        }
        assert.equal(heard, "a b one\ntwo, it's over\n");
        assert.equal(await said, "no\n");
        assert.equal((await child.status).code, 3);
        await host.close();
        assert.deepEqual(Array.from(Deno.readDirSync(folder)), []);
      },
    );
  },
);

testWith("a POSIX shell")("a supervisor without heartbeats stops by itself", async () => {
  await onHost(() => Promise.reject(new Error("no")), async (host, first, folder) => {
    const place = host.createLauncher("sh", "192.0.2.1");
    await place.prepare!();
    const child = place.spawn(["-c", "echo ready; exec cat"], {}, "piped");
    for await (const bytes of child.stdout) if (bytes.length > 0) break;
    await closeInput(child);
    const [{ name }] = Array.from(Deno.readDirSync(folder)) as [Deno.DirEntry];
    // This ends when the shell ends that keeps the processes.
    const over = new Deno.Command("cat", { args: [`${folder}/${name}/over`] }).output();
    first.break();
    await inTime(over, () => "end");
    assert.deepEqual(Array.from(Deno.readDirSync(folder)), []);
  });
});

testWith("a POSIX shell")("closing an unused host doesn't wait", async () => {
  await onHost(() => Promise.reject(new Error("no")), async (host, first, folder) => {
    await Deno.mkdir(`${folder}/bin`);
    writeExecutable(`${folder}/bin/sleep`, "#!/bin/sh\nexec /bin/sleep 1000\n");
    const spawn = first.spawn.bind(first);
    first.spawn = (script) => spawn(`PATH=${folder}/bin:$PATH\n${script}`);
    await host.createLauncher("sh", "192.0.2.1").prepare!();
    await host.close();
    assert.equal(host.orphanDeadline, null, "it has ended");
  });
});

/** Lets the connection's scripts find the basic tools and `extra`, and nothing else. */
function limitTools(connection: LocalConnection, bin: TemporaryFolder, extra = ""): void {
  const link = `for tool in sh cat env mkdir mkfifo nohup rm sleep tail wc ${extra}; do
    [ -e "${bin}/$tool" ] || ln -s "$(command -v $tool)" "${bin}"
  done`;
  const spawn = connection.spawn.bind(connection);
  connection.spawn = (script) => spawn(`${link}\nPATH="${bin}"\n${script}`);
}

testWith("a POSIX shell and bash", has("a POSIX shell") && canRun("bash", "--version"))(
  "without setsid, a supervisor outlives its connection",
  async () => {
    using bin = new TemporaryFolder();
    await onHost((folder) => Promise.resolve(new LocalConnection(folder)), async (host, first) => {
      limitTools(first, bin, "bash");
      const place = host.createLauncher("sh", "192.0.2.1");
      await place.prepare!();
      first.break();
      await inTime(host.getConnection(first), () => "second connection");
      const child = place.spawn(["-c", "echo alive"], {}, "piped");
      assert.equal(await new Response(child.stdout).text(), "alive\n");
    });
  },
);

testWith("a POSIX shell")("a host without setsid and bash is refused, and left clean", async () => {
  using bin = new TemporaryFolder();
  await onHost(() => Promise.reject(new Error("no")), async (host, first, folder) => {
    limitTools(first, bin);
    await assert.rejects(host.createLauncher("sh", "192.0.2.1").prepare!(), /setsid or bash/);
    assert.deepEqual(Array.from(Deno.readDirSync(folder)), []);
  });
});
