/** Loads the assignments' files, which are easily given to the wrong command. */

import { readTextFile } from "../../os/files.ts";

export type ConfigKind = "coordinator" | "participant" | "machines";

/** A malformed file. It keeps the text for a diagnosis, because a pipe can't be read again. */
export class ConfigError extends SyntaxError {
  readonly expectedKind: ConfigKind;
  readonly path: string;
  readonly text: string;

  constructor(cause: Error, expectedKind: ConfigKind, path: string, text: string) {
    super(cause.message, { cause });
    this.expectedKind = expectedKind;
    this.path = path;
    this.text = text;
  }
}

/**
 * Reads and parses a file.
 *
 * @throws {ConfigError} if `parse` throws a `SyntaxError`.
 * @throws {Error} naming the file, if it can't be read.
 */
export async function loadConfig<Config>(
  kind: ConfigKind,
  path: string,
  maxBytes: number,
  parse: (text: string) => Promise<Config>,
): Promise<Config> {
  const text = await readTextFile(path, maxBytes);
  try {
    return await parse(text);
  } catch (error) {
    throw error instanceof SyntaxError ? new ConfigError(error, kind, path, text) : error;
  }
}
