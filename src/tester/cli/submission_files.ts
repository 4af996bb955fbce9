/** Decides which of a class's files belong to each submission. */

import type { Submission } from "./roster.ts";
import type { TestOptions } from "./test_options.ts";

export interface SubmissionFiles {
  /** The files and folders that its programs may read, as absolute paths without links. */
  readonly visible: readonly string[];
  /** What they must not read, even below a visible folder or a toolchain. Paths of the same kind. */
  readonly hidden: readonly string[];
  /** If nothing was handed in, a sentence that says what is missing. */
  readonly absence: string | null;
}

export function findSubmissionFiles(
  roster: string,
  submissions: readonly Submission[],
  { report, out }: TestOptions,
): Map<Submission, SubmissionFiles> {
  const hidden = [roster, report, out].flatMap((path) => path ?? []);
  return new Map(
    submissions.map((each) => [each, { visible: [each.folder], hidden, absence: null }]),
  );
}
