/** Formats the results of a class for a spreadsheet, with a row for each student. */

import { stringify } from "csv-stringify/sync";
import {
  type ClassResults,
  countVerdicts,
  listCheckColumns,
  type StudentResults,
} from "./class_results.ts";

/**
 * The start of every such file. Excel needs the byte order mark to read UTF-8. A spreadsheet saves
 * the header without these quotes, so a file that a teacher has worked on starts differently.
 */
export const CSV_PREFIX = '\ufeff"name","right","tests",';

/** The words that can be part of a number, a date or a time, as in `1e5`, `Mar 1` or `2 pm`. */
const VALUE_WORD =
  /^(?:e|t|[ap]m?|jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?|oct(?:ober)?|(?:nov|dec)(?:ember)?)$/i;
/** Integers that a spreadsheet shows unchanged. They stay plain, so that they match student IDs. */
const PLAIN_INTEGER = /^(?:0|[1-9]\d{0,10})$/;
/** Booleans and error values. */
const CONSTANT = /^(?:true|false|#N\/A|#[A-Z/0]+[!?])$/i;
/** Spreadsheets may skip the blanks before a formula. */
const FORMULA = /^\s*[-+=@]/;
/** Matches a long reason. Its start says what happened, and its end has the program's own error. */
const LONG_REASON = /^(.{200}).{4,}(.{200})$/su;

/**
 * Formats the file. A test or a check that a student doesn't have is an empty cell. The column of
 * warnings exists only if there are any.
 */
export function formatClassCsv(results: ClassResults): string {
  const { columns, students } = results;
  const checks = listCheckColumns(results);
  const warnings = students.map(listWarnings);
  const hasWarnings = warnings.some((texts) => texts.length > 0);
  const header = [
    "name",
    "right",
    "tests",
    ...columns,
    ...checks.map(({ title }) => asText(title)),
    ...hasWarnings ? ["warnings"] : [],
    "reason",
  ];
  const rows = students.map((student, row) => [
    asText(student.name),
    countVerdicts(student, "right"),
    student.results.size,
    ...columns.map((column) => student.results.get(column)?.verdict ?? null),
    ...checks.map(({ cells }) => cells[row]),
    ...hasWarnings ? [asText(warnings[row]!.join(" "))] : [],
    asText(listReasons(student).join(" ")),
  ]);
  return stringify([header, ...rows], {
    bom: true,
    escape_formulas: true,
    quoted_string: true,
    record_delimiter: "windows",
  });
}

function listWarnings({ results }: StudentResults): string[] {
  return [...results].flatMap(([column, { warnings }]) =>
    warnings.map((text) => results.size > 1 ? `${column}: ${text}` : text)
  );
}

function listReasons({ results }: StudentResults): string[] {
  return [...results].flatMap(([column, { reason }]) =>
    reason === null ? [] : results.size > 1 ? `${column}: ${reason}` : reason
  ).map((text) => text.replace(LONG_REASON, "$1...$2"));
}

/** Puts an apostrophe before text that a spreadsheet would evaluate or convert, even in quotes. */
function asText(text: string): string {
  const words = text.match(/\p{L}+/gu) ?? [];
  const isNumeric = /^(?!#).*\p{Nd}/su.test(text) && words.every((word) => VALUE_WORD.test(word));
  const isConverted = isNumeric ? !PLAIN_INTEGER.test(text) : CONSTANT.test(text);
  return isConverted || FORMULA.test(text) ? `'${text}` : text;
}
