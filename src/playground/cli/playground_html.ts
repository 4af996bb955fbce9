/** The playground as one HTML file. */

import { pageLoader } from "../../report/cli/page_assets.ts";
import { type PageAssets, renderDocument } from "../../report/html_report.ts";

export interface PlaygroundAssets extends PageAssets {
  /** The script of the thread that simulates. */
  readonly worker: string;
}

const loadAssets = pageLoader<PlaygroundAssets>("@MPCOMM_PAGE:playground@");

/** Renders the page. Its content security policy forbids every network request. */
export async function renderPlaygroundHtml(): Promise<string> {
  const assets = await loadAssets();
  return renderDocument(assets, {
    title: "mpcomm playground",
    data: { worker: JSON.stringify(assets.worker) },
    noscript: "<p>The playground needs JavaScript, which is disabled.</p>",
    permissions: ["worker-src blob:"],
  });
}
