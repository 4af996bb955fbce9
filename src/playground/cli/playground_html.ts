/** The playground as one HTML file. */

import { renderDocument } from "../../report/html_report.ts";
import { PLAYGROUND_SCRIPT, PLAYGROUND_STYLE, WORKER_SCRIPT } from "./playground.generated.ts";

/** Renders the page. Its content security policy forbids every network request. */
export function renderPlaygroundHtml(): string {
  return renderDocument({
    title: "mpcomm playground",
    data: { worker: JSON.stringify(WORKER_SCRIPT) },
    noscript: "<p>The playground needs JavaScript, which is disabled.</p>",
    permissions: ["worker-src blob:"],
    script: PLAYGROUND_SCRIPT,
    extraStyle: PLAYGROUND_STYLE,
  });
}
