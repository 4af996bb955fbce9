/** The entry point of the page: reads the embedded data and builds the sections. */

import "../../../base/polyfills.ts";
import type { LiveMessage } from "../../../report/live_message.ts";
import { LiveView } from "../../../report/page/live/live_view.ts";
import { isLive, pageRoot, readReportJson } from "../../../report/page/page_data.ts";
import type { ReportData } from "../../../report/report_data.ts";
import { showReport } from "./show_report.ts";

/**
 * The URL path of the event stream. It is relative, because the page's URL may contain a secret
 * path.
 */
const EVENTS_PATH = "events";

/** Shows the embedded report, or the live view until a report is ready. */
async function main(): Promise<void> {
  if (isLive()) return showLivePage();
  const text = readReportJson();
  if (text === null) return;
  const report: ReportData = JSON.parse(text);
  await showReport(report);
}

/** Follows the event stream of a running experiment, and shows the report when it ends. */
function showLivePage(): void {
  const source = new EventSource(EVENTS_PATH);
  let view = new LiveView();
  pageRoot().replaceChildren(view.element);
  source.onopen = () => view.showConnectionProblem(null);
  source.onerror = () => view.showConnectionProblem(describeConnectionError(source));
  source.onmessage = ({ data }: MessageEvent<string>) => {
    const message: LiveMessage = JSON.parse(data);
    switch (message.type) {
      case "begin":
        // The current view belongs to an earlier experiment, possibly from an earlier server.
        view.close();
        view = new LiveView();
        pageRoot().replaceChildren(view.element);
        return view.reset(message);
      case "report":
        view.close();
        return void showReport(message.report);
      case "failure":
        return view.fail(message.reason);
      case "end":
        return source.close();
      default:
        return view.handle(message);
    }
  };
}

/**
 * Returns the message for a connection error. The browser reconnects automatically, unless the
 * server has refused the connection.
 */
function describeConnectionError({ readyState }: EventSource): string {
  return readyState === EventSource.CLOSED
    ? "The server refused the connection, maybe because too many people are watching. Reload the page later."
    : "Connection lost. Reconnecting ...";
}

main().catch((error: unknown) => {
  const message = document.createElement("p");
  message.setAttribute("role", "alert");
  message.className = "failure";
  message.textContent = `This report can't be shown: ${error}`;
  document.body.prepend(message);
  throw error;
});
