/** The pages that mpcomm writes and serves: reports, and the live view of an experiment. */

import { createHash } from "node:crypto";
import { propertyTitle } from "../base/property_title.ts";
import { HTML_PREFIX } from "./html_prefix.ts";
import type { ReportData } from "./report_data.ts";
import { formatRuns, type TableStyles } from "./run_table.ts";
import { describeViolations } from "./simulated_run.ts";

/** What a page has besides its data. */
export interface PageAssets {
  /** A bundle for browsers. */
  readonly script: string;
  readonly style: string;
}

const NO_STYLES: TableStyles = {
  bold: (text) => text,
  dim: (text) => text,
  red: (text) => text,
  green: (text) => text,
};

/** Renders a report as a self-contained HTML file that makes no network requests. */
export function renderReportHtml(data: ReportData, assets: PageAssets): string {
  return renderDocument(assets, {
    title: `${data.title} - mpcomm`,
    data: { report: JSON.stringify(data) },
    noscript: renderNoscript(data),
  });
}

/** Renders the text that is shown when JavaScript is disabled. */
function renderNoscript(
  { title, summary, runs, ring, gossip, persistent, listedRun }: ReportData,
): string {
  const simulations = [ring, gossip?.swarm ?? null, persistent].filter((simulation) =>
    simulation !== null
  );
  const violations = simulations.flatMap(({ run }) => describeViolations(run));
  const table = runs.length === 0 ? "" : formatRuns(runs.map(({ summary }) => summary), NO_STYLES);
  const texts = [
    title,
    // The notes below the table include some of the summary's warnings.
    ...summary.filter((sentence) => !table.includes(sentence)),
    ...violations,
    ...(listedRun?.violations ?? []).map(({ property, sentence }) =>
      `${propertyTitle(property)} was violated: ${sentence}.`
    ),
    ...(listedRun?.events ?? []).map(([time, text]) => `${time}: ${text}.`),
    "The diagrams need JavaScript, which is disabled.",
  ];
  const paragraphs = texts.map((text) => `<p>${escapeHtml(text)}</p>`).join("");
  return table === "" ? paragraphs : `${paragraphs}<pre>${escapeHtml(table)}</pre>`;
}

/** Renders the live page, which connects only to the server that served it. */
export function renderLiveHtml(assets: PageAssets): string {
  return renderDocument(assets, {
    title: "mpcomm live",
    data: { live: "{}" },
    noscript: "<p>The live view needs JavaScript, which is disabled.</p>",
    permissions: ["connect-src 'self'"],
  });
}

/** Renders a page without scripts. `style` and `body` aren't escaped. */
export function renderStaticHtml(title: string, style: string, body: string): string {
  return [
    renderHead(`${title} - mpcomm`, [], style),
    "<body>",
    body,
    "</body>",
    "</html>",
    "",
  ].join("\n");
}

interface DocumentOptions {
  readonly title: string;
  /** Data for the page's script: JSON text, keyed by the ID of the element that holds it. */
  readonly data: Readonly<Record<string, string>>;
  /** HTML to show when scripts are disabled. */
  readonly noscript: string;
  /** Exceptions to the content security policy, besides the script. */
  readonly permissions?: readonly string[];
}

/**
 * Renders the document. The data is escaped so that it can't close an element, and the hash in the
 * content security policy allows only the page's own script to run.
 */
export function renderDocument(
  { script, style }: PageAssets,
  { title, data, noscript, permissions = [] }: DocumentOptions,
): string {
  const scriptHash = createHash("sha256").update(script).digest("base64");
  return [
    renderHead(title, [`script-src 'sha256-${scriptHash}'`, ...permissions], style),
    "<body>",
    '<div id="page"></div>',
    `<noscript>${noscript}</noscript>`,
    ...Object.entries(data).map(([id, json]) =>
      `<script type="application/json" id="${id}">${escapeJson(json)}</script>`
    ),
    `<script>${script}</script>`,
    "</body>",
    "</html>",
    "",
  ].join("\n");
}

/**
 * Renders the document up to the end of its head. The policy in `HTML_PREFIX` forbids loading
 * anything, and `permissions` are the page's own exceptions.
 */
function renderHead(title: string, permissions: readonly string[], style: string): string {
  const policy = [
    ...permissions,
    "style-src 'unsafe-inline'",
    "img-src data:",
    "base-uri 'none'",
    "form-action 'none'",
  ].join("; ");
  return [
    `${HTML_PREFIX}${policy}">`,
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    '<meta name="color-scheme" content="light dark">',
    '<link rel="icon" href="data:,">',
    `<title>${escapeHtml(title)}</title>`,
    `<style>${style}</style>`,
    "</head>",
  ].join("\n");
}

export function escapeHtml(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

/** Escapes JSON so that it can't contain HTML tags. */
function escapeJson(json: string): string {
  return json.replaceAll("<", "\\u003c");
}
