/** Recognizes the format of a history by its text, since file names vary and stdin has none. */

/** mpcomm's own log of operations, or one of the forms of Jepsen's log of events. */
export type HistoryFormat = "operations" | JepsenFormat;
export type JepsenFormat = "edn" | "json" | "text";

/** How much of a history `detectFormat` needs. A log may have many other lines before its events. */
export const FORMAT_HEAD_BYTES = 2 ** 18;

/** Matches an EDN map, after any comments, the start of a list, and a tag. */
const EDN_START = /^(?:[\s,[(]|;[^\r\n]*[\r\n])*(?:#\S{1,100}\s*)?\{[\s,]*[:;]/;
const JSON_START = /^[\s[]*\{/;
const JSON_EVENT_TYPE = /"type"\s*:\s*":?(?:invoke|ok|fail|info)"/;
const OPERATION_FIELDS = [/"client"\s*:/, /"op"\s*:/, /"start"\s*:/];
const TEXT_EVENT = /(?:^|\s)(?:\d+|:nemesis)\s+:(?:invoke|info)\s|\bjepsen\.(?:cli|core)\b/m;

export function detectFormat(head: string): HistoryFormat {
  if (EDN_START.test(head)) return "edn";
  if (OPERATION_FIELDS.every((field) => field.test(head))) return "operations";
  if (JSON_START.test(head)) return JSON_EVENT_TYPE.test(head) ? "json" : "operations";
  return TEXT_EVENT.test(head) ? "text" : "operations";
}
