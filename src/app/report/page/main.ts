/** The entry point of the page: reads the embedded data and builds the sections. */

import { isLive, reportText } from "../../../report/page/page_data.ts";
import type { ReportData } from "../../../report/report_data.ts";
import { showLivePage } from "./live_page.ts";
import { showReport } from "./show_report.ts";

/** Shows the embedded report, or the live view until a report is ready. */
async function main(): Promise<void> {
  if (isLive()) return showLivePage();
  const text = reportText();
  if (text === null) return;
  const report: ReportData = JSON.parse(text);
  await showReport(report);
}

main().catch((error: unknown) => {
  const message = document.createElement("p");
  message.setAttribute("role", "alert");
  message.className = "failure";
  message.textContent = `This report can't be shown: ${error}`;
  document.body.prepend(message);
  throw error;
});
