import assert from "node:assert/strict";
import { cachedPage } from "../../scripts/page/cache.ts";
import { pageLoader } from "../../src/report/cli/page_assets.ts";
import { loadReportAssets } from "../../src/report/cli/report_assets.ts";
import { ioTest } from "../permissions.ts";
import { TemporaryFolder } from "../temporary_folder.ts";

/** A project whose page is the number of the build that made it. */
class Project extends TemporaryFolder {
  #builds = 0;

  constructor() {
    super();
    for (const folder of ["scripts", "src"]) Deno.mkdirSync(`${this}/${folder}`);
    for (const file of ["deno.json", "deno.lock", "src/a.ts"]) this.edit(file, "1");
  }

  /** Writes a file with an old timestamp, as tar does. */
  edit(file: string, text: string) {
    Deno.writeTextFileSync(`${this}/${file}`, text);
    Deno.utimeSync(`${this}/${file}`, 1e9, 1e9);
  }

  page(duringBuild = () => {}) {
    return cachedPage(`${this}`, "report", () => {
      duringBuild();
      return Promise.resolve(++this.#builds);
    });
  }
}

ioTest("a page is built once for each state of the sources", async () => {
  using project = new Project();
  for (const [i, file] of ["deno.json", "src/a.ts", "src/new.css", "deno.lock"].entries()) {
    project.edit(file, "2");
    assert.deepEqual([await project.page(), await project.page()], [i + 1, i + 1]);
  }
});

ioTest("a page isn't cached if a source changes during its build", async () => {
  using project = new Project();
  await project.page(() => project.edit("src/a.ts", "2"));
  project.edit("src/a.ts", "1");
  assert.equal(await project.page(), 2);
});

ioTest("a damaged cache is replaced", async () => {
  using project = new Project();
  await project.page();
  Deno.truncateSync(`${project}/dist/cache/report.json`, 20);
  assert.deepEqual([await project.page(), await project.page()], [2, 2]);
});

ioTest("a page is built even if it can't be cached", async () => {
  using project = new Project();
  project.edit("dist", "not a folder");
  assert.deepEqual([await project.page(), await project.page()], [1, 2]);
});

ioTest("a page that can't be built gives one line with the reason", async () => {
  await assert.rejects(pageLoader("@MPCOMM_PAGE:other@"), {
    message: /^Cannot build the other page.*: there is no page "other"$/,
  });
});

ioTest("the licenses of the packages in the page go with it", async () => {
  const { script } = await loadReportAssets();
  const notice = script.slice(0, script.indexOf("*/"));
  for (const name of ["@observablehq/plot@", "d3-scale@"]) {
    assert.ok(notice.includes(name), name);
  }
  assert.ok(notice.startsWith("/*!") && notice.includes("Copyright"));
});
