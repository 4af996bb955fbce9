/**
 * Times for deliveries that a process received by state transfer. Journals record no time for them,
 * so reports use the time at which the process installed its view.
 */

import type { Journal, JournalColumns } from "../history/journal.ts";

/** Returns the columns of a journal, with times for its state-transferred deliveries. */
export function columnsWithTimes(journal: Journal): JournalColumns {
  const columns = journal.columns();
  const viewsWithTransfer = journal.views.filter(({ restored }) => restored > 0);
  if (viewsWithTransfer.length === 0) return columns;
  const at = columns.at.slice();
  for (const view of viewsWithTransfer) at.fill(view.at, view.after - view.restored, view.after);
  return { ...columns, at };
}
