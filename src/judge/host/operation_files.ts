/** Reads the operation logs of a store's clients. */

import { describeFileError, openToRead } from "../../os/files.ts";
import { asUtf8 } from "../../os/text_source.ts";
import type { Operation } from "../history/operation.ts";
import { OperationReader } from "../history/parse_operations.ts";

export type { Operation, OperationReader };

/**
 * Reads several files as one history. A file that is listed twice is read once.
 *
 * @param onFile Called with the name of each file before it is read.
 * @throws {Error} with a one-line message that names the file, if one can't be read.
 */
export async function readOperations(
  files: readonly string[],
  onFile: (file: string) => void = () => {},
): Promise<OperationReader> {
  const reader = new OperationReader();
  for (const file of new Set(files)) {
    onFile(file);
    try {
      const { readable } = await openToRead(file);
      await reader.read(asUtf8(readable), file);
    } catch (error) {
      throw new Error(`${file}: ${describeFileError(error)}`, { cause: error });
    }
  }
  return reader;
}
