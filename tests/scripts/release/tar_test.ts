import assert from "node:assert/strict";
import { findInTar } from "../../../scripts/release/tar.ts";
import { ioTest } from "../../permissions.ts";

/** A tar archive as `tar` makes it, of files of the given sizes. */
async function archive(sizes: Readonly<Record<string, number>>): Promise<Uint8Array> {
  const folder = await Deno.makeTempDir();
  try {
    for (const [name, size] of Object.entries(sizes)) {
      await Deno.writeFile(`${folder}/${name}`, new Uint8Array(size).fill(name.charCodeAt(0)));
    }
    const args = ["-C", folder, "-cf", "-", ...Object.keys(sizes)];
    return (await new Deno.Command("tar", { args }).output()).stdout;
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

ioTest("a file is found by its name, wherever it lies", async () => {
  const sizes = { first: 3, empty: 0, whole: 512, last: 1025 };
  const tar = await archive(sizes);
  for (const [name, size] of Object.entries(sizes)) {
    const { offsetBytes, sizeBytes } = findInTar(tar, name);
    assert.equal(sizeBytes, size);
    const content = tar.subarray(offsetBytes, offsetBytes + sizeBytes);
    assert.ok(content.every((byte) => byte === name.charCodeAt(0)), name);
  }
});

ioTest("what isn't in the archive, or not whole, is named", async () => {
  const tar = await archive({ first: 3, last: 1025 });
  const cases: [Uint8Array, string][] = [
    [tar, "firs"],
    [tar.subarray(0, 2560), "last"],
    [new Uint8Array(2048), "first"],
    [new Uint8Array(2048).fill(65), "first"],
    [new Uint8Array(0), "first"],
  ];
  for (const [bytes, name] of cases) {
    assert.throws(() => findInTar(bytes, name), {
      message: `There is no ${name} in the archive`,
    });
  }
});
