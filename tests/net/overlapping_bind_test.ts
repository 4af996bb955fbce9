import assert from "node:assert/strict";
import { RunningProcess } from "../cli/processes.ts";
import { freePort } from "../free_ports.ts";
import { canRun, has, testWith } from "../requirements.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

/** Gives Linux the rule of BSD: with SO_REUSEADDR, only a listener at the same address conflicts. */
const BSD_BIND = `
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
int bind(int fd, const struct sockaddr *address, socklen_t size) {
  int reuses = 0, is_taken = 0;
  socklen_t length = sizeof reuses;
  getsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuses, &length);
  if (reuses && address->sa_family == AF_INET) {
    const struct sockaddr_in *in = (const void *)address;
    char listener[64], line[256];
    sprintf(listener, "%08X:%04X 00000000:0000 0A", in->sin_addr.s_addr, ntohs(in->sin_port));
    FILE *table = fopen("/proc/self/net/tcp", "re");
    while (fgets(line, sizeof line, table)) is_taken |= strstr(line, listener) != NULL;
    fclose(table);
    if (is_taken) return errno = EADDRINUSE, -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &reuses, length);
  }
  return syscall(SYS_bind, fd, address, size);
}`;

const test = testWith("Linux with cc", has("Linux") && canRun("cc", "--version"));

/** Returns a function that starts a manager under that rule. */
function bsdManagers(folder: TemporaryFolder) {
  Deno.writeTextFileSync(`${folder}/bsd.c`, BSD_BIND);
  assert.ok(canRun("cc", "-shared", "-fPIC", "-o", `${folder}/bsd.so`, `${folder}/bsd.c`));
  const env = { LD_PRELOAD: `${folder}/bsd.so` };
  return (...args: string[]) =>
    RunningProcess.start(["manager", "--json", "--listen", ...args], { env });
}

test("on BSD too, a wildcard and a specific address can't share a port", async () => {
  using folder = new TemporaryFolder();
  const start = bsdManagers(folder);
  for (const [firstHost, secondHost] of [["127.0.0.1", "0.0.0.0"], ["0.0.0.0", "127.0.0.1"]]) {
    const port = freePort();
    await using first = start(`${firstHost}:${port}`);
    await first.event("listening");
    for (const options of [[], ["127.0.0.1:0", "--metrics"]]) {
      await using second = start(...options, `${secondHost}:${port}`);
      await assert.rejects(second.event("listening"));
      const { code, stderr } = await second.end();
      assert.ok(stderr.includes(`Port ${port} on ${secondHost} is already in use`), stderr);
      assert.equal(code, 1);
    }
    first.kill("SIGTERM");
    assert.doesNotMatch((await first.end()).stderr, /malformed/);
  }
});

test("on BSD, specific addresses share a port, and old connections don't hold it", async () => {
  using folder = new TemporaryFolder();
  const start = bsdManagers(folder);
  const port = freePort();
  for (const hosts of [["127.0.0.1", "127.0.0.2"], ["127.0.0.1"], ["0.0.0.0"]]) {
    await using cleanup = new AsyncDisposableStack();
    const managers = hosts.map((host) => cleanup.use(start(`${host}:${port}`)));
    await Promise.all(managers.map((manager) => manager.event("listening")));
    // The server closes first, which leaves its end in TIME_WAIT.
    using _connection = await Deno.connect({ hostname: "127.0.0.1", port });
    await cleanup.disposeAsync();
  }
});
