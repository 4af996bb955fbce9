/**
 * The self-extracting file: a shell head, then the program and the runtime, compressed.
 *
 * It replaces `deno compile` where the archive this needs is unavailable, and is also made for
 * other platforms. The layout is
 *
 * ```text
 * head.sh, its placeholders filled in     POSIX sh
 * the program                             gzip, a script that writes <hash>/mpcomm.js, its other
 *                                         modules beside it, when the runtime runs it
 * the runtime                             gzip, unpacked to <hash>/mpcomm
 * ```
 *
 * The same input gives the same bytes: nothing in it reveals when, where or by whom it was made.
 */

import type { PackedPart } from "./packed_part.ts";
import type { PackedProgram } from "./packed_program.ts";
import { assertPlainWord, fill, readTemplate } from "./shell_template.ts";

/** What goes into a self-extracting file. */
export interface Contents {
  /** The version in the head's first comment. */
  readonly version: string;
  /** The machines it runs on, as `uname -sm` prints them, for instance `Linux x86_64`. */
  readonly system: string;
  /** The flags of `deno run`. */
  readonly flags: readonly string[];
  /** The program. */
  readonly program: PackedProgram;
  /** The Deno executable. */
  readonly runtime: PackedPart;
}

/**
 * Returns the bytes of a self-extracting file.
 *
 * Throws a `TypeError` if a text could be read as shell syntax.
 */
export async function selfExtracting(contents: Contents): Promise<Uint8Array<ArrayBuffer>> {
  const { version, system, flags, program, runtime } = contents;
  for (const word of [version, ...system.split(" "), ...flags]) assertPlainWord(word);
  const template = await readTemplate("head.sh");
  const fixed = {
    VERSION: version,
    SYSTEM: system,
    FLAGS: flags.join(" "),
    ...partValues("PROGRAM", program),
    MODULE_COUNT: program.moduleCount,
    ...partValues("RUNTIME", runtime),
  };
  const head = settle((headLength) =>
    fill(template, {
      ...fixed,
      PROGRAM_FROM: headLength + 1, // `tail -c +N` counts from 1.
      RUNTIME_FROM: headLength + program.gzip.length + 1,
      TOTAL_SIZE: headLength + program.gzip.length + runtime.gzip.length,
    })
  );
  return concatenate([head, program.gzip, runtime.gzip]);
}

/** The head's values for a part, by placeholder. */
function partValues(name: string, part: PackedPart): Record<string, string | number> {
  return {
    [`${name}_HASH`]: part.hash,
    [`${name}_LENGTH`]: part.gzip.length,
    [`${name}_BEGIN`]: part.skipBytes + 1, // Counted from 1 here too.
    [`${name}_SIZE`]: part.sizeBytes,
  };
}

/**
 * The head states offsets that depend on its own length: renders it until the length fits. This
 * ends, because a larger number never makes the head shorter.
 */
function settle(render: (length: number) => string): Uint8Array<ArrayBuffer> {
  let length = 0;
  for (;;) {
    const head = new TextEncoder().encode(render(length));
    if (head.length === length) return head;
    length = head.length;
  }
}

function concatenate(parts: readonly Uint8Array[]): Uint8Array<ArrayBuffer> {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
