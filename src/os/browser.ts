/**
 * Opens a local file in a graphical browser. npm's `open` isn't used, because it reports a failed
 * opener only if it also waits for the browser to exit.
 */

import { existsSync } from "node:fs";
import { basename } from "node:path";
import { startError } from "./find_command.ts";
import { startProgram } from "./subprocess.ts";

/** Browsers that run in the terminal, and can't run a page's scripts. */
const TEXT_BROWSERS = ["elinks", "links", "links2", "lynx", "w3m", "www-browser"];

/**
 * How long to wait for an opener to fail. One that is still running by then has succeeded: xdg-open
 * may run until the browser exits.
 */
const FAILURE_WAIT_MS = 2000;

/** No browser could be opened. The message says why. */
export class BrowserError extends Error {
  override readonly name = "BrowserError";
}

/** A command that opens the file. */
export interface Opener {
  readonly program: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Whether it must finish before this process exits. Other openers are detached. */
  readonly mustFinish?: boolean;
}

/** What the choice of an opener depends on. */
export interface System {
  readonly os: typeof Deno.build.os;
  readonly env: Pick<Deno.Env, "get">;
}

/**
 * Opens the file at an absolute path, and returns the name of the program that accepted it. The
 * browser outlives this process.
 *
 * @throws {BrowserError} if there is no display, or every opener fails.
 */
export async function openInBrowser(path: string): Promise<string> {
  const failures: string[] = [];
  for (const opener of chooseOpeners(path, { os: Deno.build.os, env: Deno.env })) {
    const failure = await runOpener(opener);
    if (failure === null) return basename(opener.program);
    failures.push(failure);
  }
  throw new BrowserError(failures.join("; "));
}

/**
 * Returns the commands to try in order: those in BROWSER, or else the system's.
 *
 * @throws {BrowserError} if the user couldn't see a browser.
 */
export function chooseOpeners(path: string, { os, env }: System): Opener[] {
  const hasDisplay = Boolean(env.get("DISPLAY") || env.get("WAYLAND_DISPLAY"));
  if (env.get("SSH_CONNECTION") && !hasDisplay) {
    throw new BrowserError("this is an ssh session without a display");
  }
  const isWsl = os === "linux" && Boolean(env.get("WSL_DISTRO_NAME"));
  const preferred = (env.get("BROWSER") ?? "").split(os === "windows" ? ";" : ":")
    .map((entry) => parseBrowserEntry(entry.trim(), path))
    .filter(({ program }) => program !== "" && !TEXT_BROWSERS.includes(basename(program)))
    // A Windows browser wouldn't understand the Linux path.
    .filter(({ program }) => !(isWsl && program.endsWith(".exe")));
  if (preferred.length > 0) return preferred;
  if (os === "darwin") return [{ program: "open", args: [path] }];

  const openers: Opener[] = [];
  if (os === "windows" || isWsl) openers.push(windowsOpener(path));
  // Without a display, xdg-open would start a text browser.
  if (os !== "windows" && hasDisplay) openers.push({ program: "xdg-open", args: [path] });
  if (openers.length > 0) return openers;
  throw new BrowserError("there is no display (neither DISPLAY nor WAYLAND_DISPLAY is set)");
}

/** Parses a program's path, or a command whose words may have `%s` in place of the file. */
function parseBrowserEntry(entry: string, path: string): Opener {
  if (existsSync(entry)) return { program: entry, args: [path] };
  const [program = "", ...words] = entry.split(/\s+/);
  if (!words.some((word) => word.includes("%s"))) words.push("%s");
  return { program, args: words.map((word) => word.replaceAll("%s", () => path)) };
}

/** The path is in a variable, so it needs no quoting, and WSL translates it for Windows (`/p`). */
function windowsOpener(path: string): Opener {
  return {
    program: "powershell.exe",
    args: ["-NoProfile", "-NonInteractive", "-Command", "Invoke-Item -LiteralPath $env:PAGE_PATH"],
    env: { PAGE_PATH: path, WSLENV: "PAGE_PATH/p" },
    mustFinish: true,
  };
}

/** Returns why the opener failed, or null. */
async function runOpener(
  { program, args, env = {}, mustFinish = false }: Opener,
): Promise<string | null> {
  let child: Deno.ChildProcess;
  try {
    // The browser must not hold this process's pipes open, or exit with its terminal.
    child = startProgram(program, {
      args: [...args],
      env,
      stdin: "null",
      stdout: "null",
      stderr: "null",
      detached: !mustFinish,
    });
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return `${program} was not found`;
    return startError(program, error).message;
  }
  const stillRunning = Promise.withResolvers<null>();
  const timer = mustFinish ? undefined : setTimeout(stillRunning.resolve, FAILURE_WAIT_MS, null);
  const status = await Promise.race([child.status, stillRunning.promise]);
  clearTimeout(timer);
  if (status === null) child.unref();
  return status === null || status.success ? null : `${program} exited with code ${status.code}`;
}
