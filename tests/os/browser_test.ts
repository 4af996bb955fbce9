/** Which commands open a page on each system. The tests of `mpcomm playground` run fake ones. */

import assert from "node:assert/strict";
import { chooseOpeners, type System } from "../../src/os/browser.ts";
import { ioTest } from "../permissions.ts";

const PATH = "/a b/$&%s'.html";

function openersOn(os: System["os"], env: Record<string, string>) {
  return chooseOpeners(PATH, { os, env: new Map(Object.entries(env)) });
}

ioTest("each system has its opener, and BROWSER replaces it", () => {
  const cases: [System["os"], Record<string, string>, string[]][] = [
    ["darwin", {}, ["open"]],
    ["windows", {}, ["powershell.exe"]],
    ["windows", { BROWSER: "C:\\a.exe;b" }, ["C:\\a.exe", "b"]],
    ["linux", { WAYLAND_DISPLAY: "wayland-0" }, ["xdg-open"]],
    ["linux", { DISPLAY: ":10", SSH_CONNECTION: "x" }, ["xdg-open"]],
    ["linux", { DISPLAY: ":0", BROWSER: "a::b" }, ["a", "b"]],
    ["linux", { DISPLAY: ":0", BROWSER: "/usr/bin/w3m" }, ["xdg-open"]],
    ["linux", { WSL_DISTRO_NAME: "Ubuntu", DISPLAY: ":0" }, ["powershell.exe", "xdg-open"]],
    ["linux", { WSL_DISTRO_NAME: "Ubuntu", BROWSER: "chrome.exe" }, ["powershell.exe"]],
  ];
  for (const [os, env, programs] of cases) {
    const chosen = openersOn(os, env).map(({ program }) => program);
    assert.deepEqual(chosen, programs, `${os} ${JSON.stringify(env)}`);
  }
});

ioTest("no system opens a browser on the remote screen of an ssh session", () => {
  for (const os of ["linux", "darwin", "windows"] as const) {
    assert.throws(() => openersOn(os, { SSH_CONNECTION: "x", BROWSER: "a" }), /ssh session/);
  }
});

ioTest("the path stays one unchanged argument of a command in BROWSER", () => {
  assert.deepEqual(openersOn("linux", { BROWSER: "a --new-tab:b --app=%s -x" }), [
    { program: "a", args: ["--new-tab", PATH] },
    { program: "b", args: [`--app=${PATH}`, "-x"] },
  ]);
});
