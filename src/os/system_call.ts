/** System calls, with failures as exceptions. */

import { type Libc, libc } from "./libc.ts";

export class SystemCallError extends Error {
  override name = "SystemCallError";
  readonly errno: number;

  constructor(call: string, errno: number) {
    super(`${call}: ${Deno.UnsafePointerView.getCString(libc("strerror")(errno)!)}`);
    this.errno = errno;
  }
}

type ArgumentsOf<Call> = Call extends (...args: infer Arguments) => unknown ? Arguments : never;

const ERRNO_SYMBOL = Deno.build.os === "darwin" ? "__error" : "__errno_location";

let errnoView: Deno.UnsafePointerView | undefined;

/** @throws {SystemCallError} if the call returns -1. */
export function systemCall<Name extends keyof Libc>(
  name: Name,
  ...args: ArgumentsOf<Libc[Name]>
): number {
  // Loading a symbol after the call could overwrite errno.
  errnoView ??= new Deno.UnsafePointerView(libc(ERRNO_SYMBOL)()!);
  const call = libc(name) as (...args: unknown[]) => number | bigint;
  const result = Number(call(...args));
  if (result === -1) throw new SystemCallError(name, errnoView.getInt32());
  return result;
}

export function cString(text: string): Uint8Array<ArrayBuffer> {
  return new TextEncoder().encode(`${text}\0`);
}
