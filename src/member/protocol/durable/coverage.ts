/** The coverage points that simulation campaigns of durable groups must reach. */

import { CoveragePoint } from "../../../base/coverage.ts";

export const DURABLE_COVERAGE_POINTS = {
  // The log.
  truncated: new CoveragePoint("entries that a view change had left out were removed"),
  logReplaced: new CoveragePoint("a downloaded snapshot replaced the whole log"),
  pruned: new CoveragePoint("entries before a snapshot were deleted"),
  // Catching up.
  mismatch: new CoveragePoint("the end of a log differed from the provider's"),
  downloadResumed: new CoveragePoint("a download was resumed at an offset"),
  downloadDiscarded: new CoveragePoint("a download failed its checksum"),
  // Views and disks.
  behindDecision: new CoveragePoint("a process learned a decision before it had the log for it"),
  copyConfirmed: new CoveragePoint("a copied directory was confirmed"),
  rollbackExposed: new CoveragePoint("a directory was exposed as outdated"),
  duplicateRefused: new CoveragePoint("a second process of a running voter was refused"),
  removalNoticed: new CoveragePoint("a member found out that its disk had lost its vote"),
  // The program.
  logFull: new CoveragePoint("a full log paused the group"),
  replayStalled: new CoveragePoint("a view ran while a program was still replaying"),
  snapshotOvertaken: new CoveragePoint("a download overtook the program's snapshot"),
};
