/** Decides what to check in other programs' logs, and describes what those logs can't show. */

import { UNKNOWN_ORDER } from "../../base/order_texts.ts";
import { quoteEntry } from "../../history/entry_text.ts";
import type { LoggedRun } from "../history/log_folder.ts";
import { describeSelection } from "./check_entries.ts";
import { type CheckResult, TOTAL_ORDER_PROPERTIES } from "./check_run.ts";
import { maxMulticastCount } from "./measures.ts";
import type { Property } from "./verdict.ts";

type RequiredProperty = Exclude<Property, "prefix" | "clock">;

/** Returns whether the logs come from a program that doesn't record its multicasts. */
export function hasOnlyDeliveries({ run, notes, uncheckableReason }: LoggedRun): boolean {
  return notes.version === null && uncheckableReason === null && maxMulticastCount(run) === 0 &&
    run.journals.values().some(({ length }) => length > 0);
}

/** Returns whether the logs can show FIFO order. */
export function hasSendersAndNumbers({ entryRun }: LoggedRun): boolean {
  return entryRun === undefined || entryRun.pattern?.hasMessageIds === true;
}

/**
 * Returns the properties that the run must have; undefined for those that its order promises.
 *
 * @param selected The properties that the user named. A duplicate adds integrity to them, because
 * the other checkers see only the first delivery of a message.
 */
export function chooseRequiredProperties(
  logged: LoggedRun,
  { verdicts, measures, views }: CheckResult,
  selected: readonly RequiredProperty[] | undefined,
): readonly RequiredProperty[] | undefined {
  if (selected !== undefined) {
    const hasDuplicate = measures.duplicated > 0 && logged.uncheckableReason === null;
    return hasDuplicate && !selected.includes("integrity") ? ["integrity", ...selected] : selected;
  }
  if (logged.order !== UNKNOWN_ORDER) return undefined;
  const properties = TOTAL_ORDER_PROPERTIES.filter((property) =>
    property !== "views" || views !== null
  );
  if (!hasOnlyDeliveries(logged)) return properties;
  const checkable: readonly Property[] = hasSendersAndNumbers(logged)
    ? ["integrity", "agreement", "fifo", "total"]
    : ["agreement", "total"];
  return properties.filter((property) =>
    checkable.includes(property) || verdicts[property].outcome !== "inconclusive"
  );
}

/** Says how the logs were read and what that leaves open, in sentences without a full stop. */
export function describeCaveats(logged: LoggedRun): string[] {
  const { entryRun } = logged;
  const caveats: string[] = [];
  if (logged.hasTupleIds) {
    caveats.push("tuples are read as (sender, number); if yours aren't, add --pattern '.*'");
  }
  if (entryRun?.pattern !== undefined) caveats.push(describeSelection(entryRun.logs));
  else if (entryRun !== undefined && logged.uncheckableReason === null) {
    const example = quoteEntry(entryRun.tallies[0]!.entry.text);
    caveats.push(
      `${entryRun.logs.length} logs are compared as text, and each entry, such as ${example}, ` +
        "counts as a delivery",
    );
  }
  if (entryRun !== undefined && entryRun.messages.size > entryRun.logs.length) {
    caveats.push("there are more senders than logs, so a process's log may be missing");
  }
  if (hasOnlyDeliveries(logged)) {
    caveats.push(
      "integrity covers only duplicates, since deliveries alone don't show an invented message, " +
        "or one that all processes lost",
    );
  }
  return caveats;
}
