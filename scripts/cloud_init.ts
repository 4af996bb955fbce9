/** Puts the systemd units into the cloud-config, which must contain them in full. */

import { fileURLToPath } from "node:url";

const FOLDER = fileURLToPath(new URL("../examples/cloud/", import.meta.url));
const CONFIG = `${FOLDER}cloud-init.yaml`;

/** Where files of `systemd/` go on a machine, and their names there. */
const PLACES: readonly (readonly [place: RegExp, name: string])[] = [
  [/^\/etc\/systemd\/system\/(.+)$/, "$1"],
  [/^\/etc\/sysusers\.d\/(.+)\.conf$/, "$1.sysusers.conf"],
];

/** An entry of `write_files`, with the path first and the text last. */
const ENTRY =
  /^( *- path: (\S+)\n(?: +(?!content:)\w+:.*\n)*( +)content: \|\n)((?:\n*\3 {2}.*\n)*)/gm;

/**
 * Returns a cloud-config with the current files of `systemd/`, in the places where it has them.
 *
 * @param read Returns the text of a file of `systemd/`.
 */
export function withUnits(config: string, read: (name: string) => string): string {
  return config.replaceAll(ENTRY, (entry, head: string, path: string, indent: string) => {
    const place = PLACES.find(([place]) => place.test(path));
    if (place === undefined) return entry;
    const text = read(path.replace(...place)).trimEnd();
    const lines = text.split("\n").map((line) => line === "" ? "" : `${indent}  ${line}`);
    return `${head}${lines.join("\n")}\n`;
  });
}

/** Returns the text of a file of `systemd/`. */
export function readUnit(name: string): string {
  return Deno.readTextFileSync(`${FOLDER}systemd/${name}`);
}

if (import.meta.main) {
  await Deno.writeTextFile(CONFIG, withUnits(await Deno.readTextFile(CONFIG), readUnit));
}
