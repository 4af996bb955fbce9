/** The script and style of reports. This module is large once bundled, so import it late. */

import type { PageAssets } from "../html_report.ts";
import { pageLoader } from "./page_assets.ts";

export const loadReportAssets = pageLoader<PageAssets>("@MPCOMM_PAGE:report@");
