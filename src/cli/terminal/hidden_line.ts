/** Reads a line without echo, for passphrases. */

/** The control characters for Ctrl-C, Ctrl-D, backspace (two variants) and Ctrl-U. */
const INTERRUPT = "\x03";
const END = "\x04";
const ERASE = ["\x7f", "\b"];
const KILL = "\x15";

export type RawInput = Pick<typeof Deno.stdin, "read" | "setRaw">;

/** Reads a line without echo. Returns null on Ctrl-C or at the end of the input. */
export async function readHiddenLine(input: RawInput = Deno.stdin): Promise<string | null> {
  const decoder = new TextDecoder();
  const buffer = new Uint8Array(256);
  let line: string[] = [];
  input.setRaw(true);
  try {
    for (;;) {
      const count = await input.read(buffer);
      if (count === null) return null;
      for (const character of decoder.decode(buffer.subarray(0, count), { stream: true })) {
        if (character === "\r" || character === "\n") return line.join("");
        if (character === INTERRUPT || character === END && line.length === 0) return null;
        if (character === KILL) line = [];
        else if (ERASE.includes(character)) line.pop();
        else line.push(character);
      }
    }
  } finally {
    input.setRaw(false);
  }
}
