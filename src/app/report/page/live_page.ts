/**
 * The live view of a running experiment. It follows the events of the server that served the page,
 * and turns into the report when the experiment ends.
 */

import type { LiveMessage } from "../../../report/live_message.ts";
import { LiveView } from "../../../report/page/live/live_view.ts";
import { pageRoot } from "../../../report/page/page_data.ts";
import { showReport } from "./show_report.ts";

/** The path of the event stream. It is relative, because the page may have a secret path. */
const EVENTS_PATH = "events";

export function showLivePage(): void {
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
        return view.begin(message);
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

/** The browser reconnects automatically, unless the server has refused the connection. */
function describeConnectionError({ readyState }: EventSource): string {
  return readyState === EventSource.CLOSED
    ? "The server refused the connection, maybe because too many people are watching. Reload the page later."
    : "Connection lost. Reconnecting ...";
}
