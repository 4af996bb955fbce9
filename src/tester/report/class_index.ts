/** Renders the index page of a class: the table of verdicts, with links to the reports. */

import { plural } from "../../base/plural.ts";
import { sum } from "../../base/sum.ts";
import { escapeHtml, renderStaticHtml } from "../../report/html_report.ts";
import {
  type ClassResults,
  countVerdicts,
  describeUnchecked,
  isVerdict,
  listCheckColumns,
  type StudentResults,
  type TestResult,
} from "./class_results.ts";

export interface ClassIndex extends ClassResults {
  readonly title: string;
  /** Whether a report is still in the folder. */
  hasPage(page: string): boolean;
  /** The name of the CSV file beside the page. */
  readonly csvFile: string;
  readonly version: string;
}

const STYLE = `
.grades tbody tr + tr > *, .grades tfoot tr > * { border-top: 1px solid var(--line); }
.grades tr > * { padding-right: 16px; }
bdi { overflow-wrap: anywhere; }
.grades bdi { display: block; width: max-content; max-width: min(60ch, 90vw); }
.grades td { white-space: nowrap; }
.grades thead th { white-space: normal; vertical-align: bottom; }
.grades a { color: inherit; }
.grades .right { color: var(--good); }
.grades .wrong { color: var(--bad); font-weight: 700; }
.grades .inconclusive { color: var(--warn); }
`;

export function renderClassIndex(index: ClassIndex, reportStyle: string): string {
  const { title, students, version } = index;
  const commands = new Set(
    students.flatMap(({ results }) => [...results.values()].flatMap((each) => each.command ?? [])),
  );
  const reasons = students.flatMap((student) => renderReasons(student, index));
  const body = [
    `<header><h1>${escapeHtml(title)}</h1></header>`,
    "<main>",
    `<section>${renderSummary(index)}`,
    '<div class="scroll" tabindex="0" role="group" aria-label="Verdicts">',
    `${renderTable(index)}</div>`,
    ...describeUnchecked(index).map((text) => `<p class="prose">${escapeHtml(text)}</p>`),
    "</section>",
    ...reasons.length === 0 ? [] : ["<section><h2>Reasons</h2>", ...reasons, "</section>"],
    "<section><h2>Reproduce this</h2>",
    `<div class="command"><pre><code>${escapeHtml([...commands].join("\n"))}</code></pre></div>`,
    `<p class="muted">mpcomm ${escapeHtml(version)}</p>`,
    "</section>",
    "</main>",
  ];
  return renderStaticHtml(title, reportStyle + STYLE, body.join("\n"));
}

function renderSummary({ students, csvFile }: ClassIndex): string {
  const testCount = sum(students.map(({ results }) => results.size));
  const count = (verdict: TestResult["verdict"]) =>
    sum(students.map((student) => countVerdicts(student, verdict)));
  const banner = count("not graded") === 0
    ? ""
    : '<p class="violation-banner"><strong>Incomplete:</strong> ' +
      `${count("not graded")} of ${plural(testCount, "test")} not graded.</p>`;
  const missing = count("not handed in") === 0 ? "" : `, ${count("not handed in")} not handed in`;
  return `${banner}<p class="prose">${plural(students.length, "student")}, ` +
    `${plural(testCount, "test")}: ${count("right")} right, ${count("wrong")} wrong, ` +
    `${count("inconclusive")} inconclusive${missing}. ` +
    `For a spreadsheet, with your own edits: <a href="${escapeHtml(csvFile)}">${
      escapeHtml(csvFile)
    }</a>.</p>`;
}

function renderTable(index: ClassIndex): string {
  const { columns, students } = index;
  const checks = listCheckColumns(index);
  const header = ["name", ...columns, "right", ...checks.map(({ title }) => title)].map((text) =>
    `<th scope="col">${escapeHtml(text)}</th>`
  );
  const rows = students.map((student, row) => {
    const cells = [
      ...columns.map((column) => renderCell(student.results.get(column), index)),
      `<td>${countVerdicts(student, "right")} of ${student.results.size}</td>`,
      ...checks.map(({ cells }) =>
        `<td class="${cells[row] ?? "muted"}">${cells[row] ?? "-"}</td>`
      ),
    ];
    return `<tr><th scope="row">${renderName(student)}</th>${cells.join("")}</tr>`;
  });
  const totals = columns.map((column) => {
    const results = students.flatMap(({ results }) => results.get(column) ?? []);
    const rightCount = results.filter(({ verdict }) => verdict === "right").length;
    return `<td>${rightCount} of ${results.length}</td>`;
  });
  return [
    '<table class="grades">',
    `<thead><tr>${header.join("")}</tr></thead>`,
    `<tbody>${rows.join("\n")}</tbody>`,
    `<tfoot class="muted"><tr><th scope="row">right</th>${totals.join("")}<td></td></tr></tfoot>`,
    "</table>",
  ].join("\n");
}

function renderCell(result: TestResult | undefined, index: ClassIndex): string {
  if (result === undefined) return '<td class="muted">-</td>';
  const { verdict, page, warnings, isAdapted } = result;
  const style = isVerdict(verdict) ? verdict : "muted";
  const notes = isAdapted ? ["own scenario"] : [];
  if (warnings.length > 0) notes.push(plural(warnings.length, "warning"));
  const mark = notes.length === 0 ? "" : ` (${notes.join(", ")})`;
  return `<td class="${style}">${renderLink(verdict, page, index)}${mark}</td>`;
}

function renderReasons(student: StudentResults, index: ClassIndex): string[] {
  const paragraphs = [...student.results].flatMap(([column, { reason, page, warnings }]) =>
    [...reason === null ? [] : [reason], ...warnings.map((text) => `Warning: ${text}`)]
      .map((text) => `<p class="prose">${renderLink(column, page, index)}: ${escapeHtml(text)}</p>`)
  );
  return paragraphs.length === 0 ? [] : [`<h3>${renderName(student)}</h3>`, ...paragraphs];
}

/** Isolates a name, which may be written from right to left. */
function renderName({ name }: StudentResults): string {
  return `<bdi>${escapeHtml(name)}</bdi>`;
}

/** Links to a file in the page's folder. Without a file, returns only the text. */
function renderLink(text: string, file: string | null, index: ClassIndex): string {
  if (file === null || !index.hasPage(file)) return escapeHtml(text);
  return `<a href="${escapeHtml(encodeURIComponent(file))}">${escapeHtml(text)}</a>`;
}
