/**
 * The arguments and variables of this process as bytes. Deno has them only as text: it replaces
 * invalid UTF-8 in an argument with U+FFFD, and omits a variable that contains any.
 *
 * @module
 */

/** The whole command line, with Deno and its flags; null on systems other than Linux. */
export function commandLineBytes(): Uint8Array[] | null {
  return readList("/proc/self/cmdline");
}

/** The `NAME=VALUE` entries that this process started with; null on systems other than Linux. */
export function environmentBytes(): Uint8Array[] | null {
  return readList("/proc/self/environ");
}

function readList(path: string): Uint8Array[] | null {
  try {
    return splitAtNul(Deno.readFileSync(path));
  } catch {
    return null; // There is no /proc.
  }
}

/** Splits a sequence of NUL-terminated strings. */
export function splitAtNul(bytes: Uint8Array): Uint8Array[] {
  const strings: Uint8Array[] = [];
  for (let start = 0, end; (end = bytes.indexOf(0, start)) >= 0; start = end + 1) {
    strings.push(bytes.subarray(start, end));
  }
  return strings;
}

/** The text that encodes to exactly these bytes; null if they aren't UTF-8. */
export function exactText(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/**
 * The first of `Deno.args` that Deno has changed, if any. Where the bytes can't be read, each U+FFFD
 * counts as a change, except on Windows, whose arguments aren't bytes.
 */
export function changedArgument(): string | undefined {
  const { args } = Deno;
  const isSuspect = (arg: string) => arg.includes("\uFFFD");
  if (!args.some(isSuspect) || Deno.build.os === "windows") return undefined;
  const bytes = commandLineBytes()?.slice(-args.length);
  return args.find((arg, i) => isSuspect(arg) && !(bytes?.[i] && exactText(bytes[i]) === arg));
}
