/**
 * This process's arguments and environment as raw bytes. Deno exposes them only as text: it
 * replaces invalid UTF-8 in an argument with U+FFFD, and omits variables that contain invalid
 * UTF-8.
 */

/** Returns the whole command line, including Deno and its flags. Null except on Linux. */
export function commandLineBytes(): Uint8Array[] | null {
  return readNulSeparated("/proc/self/cmdline");
}

/** Returns the `NAME=VALUE` entries that this process started with. Null except on Linux. */
export function environmentBytes(): Uint8Array[] | null {
  return readNulSeparated("/proc/self/environ");
}

function readNulSeparated(path: string): Uint8Array[] | null {
  try {
    return splitAtNul(Deno.readFileSync(path));
  } catch {
    return null; // /proc isn't available.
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

/** Decodes the bytes losslessly, or returns null if they aren't valid UTF-8. */
export function decodeStrict(bytes: Uint8Array): string | null {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return null;
  }
}

/**
 * Returns the first of `Deno.args` that wasn't valid UTF-8, if any. Where the raw bytes can't be
 * read, any argument with U+FFFD counts as invalid. Windows is exempt, because its arguments aren't
 * bytes.
 */
export function findInvalidArgument(): string | undefined {
  const { args } = Deno;
  const hasReplacementCharacter = (arg: string) => arg.includes("\uFFFD");
  if (!args.some(hasReplacementCharacter) || Deno.build.os === "windows") return undefined;
  const rawArgs = commandLineBytes()?.slice(-args.length);
  return args.find((arg, i) =>
    hasReplacementCharacter(arg) && !(rawArgs?.[i] && decodeStrict(rawArgs[i]) === arg)
  );
}
