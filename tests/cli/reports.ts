/** Reports that mpcomm wrote, read back. */

import type { ReportData } from "../../src/report/report_data.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

/** The data of a report's page. */
export async function readReport(file: string): Promise<ReportData> {
  const html = await Deno.readTextFile(file);
  const json = /<script type="application\/json" id="report">(.*?)<\/script>/s.exec(html)?.[1];
  if (json === undefined) throw new Error(`${file} has no data of a report`);
  return JSON.parse(json);
}

/** Runs an action in a temporary folder. */
export async function inFolder(test: (folder: string) => Promise<void>): Promise<void> {
  using folder = new TemporaryFolder();
  await test(`${folder}`);
}
