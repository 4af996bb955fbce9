import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { ioTest } from "../permissions.ts";

const DOCS = new URL("../../docs/", import.meta.url);

ioTest("the index of the documentation has a line for every page", () => {
  const index = Deno.readTextFileSync(new URL("README.md", DOCS));
  const listed = [...index.matchAll(/^- \[[^\]]+\]\(([^)]+)\)/gm)].map(([, path]) => path);
  const pages = readdirSync(DOCS, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => path.endsWith(".md") && path !== "README.md");
  assert.ok(pages.includes("wire/frames.md"), "the pages in subfolders are found");
  assert.deepEqual(pages.filter((path) => !listed.includes(path)), []);
});
