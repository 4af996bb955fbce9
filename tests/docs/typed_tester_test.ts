import { typeShare } from "./typed_pages.ts";

await typeShare("tester");
