/**
 * A machine that has nothing but what every Linux has, and somebody at it who has downloaded two
 * files of a release.
 */

import { mpcommWords } from "../cli/mpcomm.ts";
import { Machines } from "../cli/network_namespaces.ts";
import { makeFolder } from "./desk.ts";
import type { Place } from "./session.ts";

/** The sections that a new user reads, in order: the page, and the heading. */
export const NEWCOMERS_SECTIONS: ReadonlyMap<string, string> = new Map([
  ["docs/install.md", "The single file"],
  ["README.md", "Learn"],
]);

const HOME = "newcomer";

/**
 * Goes into a folder as if it were all there is: the machine's programs are there to be run, and
 * neither homes nor settings nor anybody's files. What it mounts is gone when the program ends.
 */
const ENTER = `
set -e
root=$1
shift
for part in bin sbin lib lib32 lib64 libx32; do
  if [ -L "/$part" ]; then cp -P "/$part" "$root/$part"
  elif [ -d "/$part" ]; then mkdir -p "$root/$part" && mount --rbind "/$part" "$root/$part"; fi
done
for part in usr dev proc; do mkdir -p "$root/$part" && mount --rbind "/$part" "$root/$part"; done
mount -t tmpfs none "$root/usr/local"
exec chroot "$root" "$@"
`;

/**
 * Makes such a machine, which goes away with `owned`, where the files of a release are: the
 * executable under test, by the name that `page` calls it, and the checksums of all.
 */
export async function makeNewcomersMachine(
  owned: AsyncDisposableStack,
  page: string,
): Promise<Place> {
  const machines = owned.use(await Machines.create(1));
  const root = await makeFolder(owned);
  for (const folder of [HOME, "tmp"]) await Deno.mkdir(`${root}/${folder}`);
  const [name] = /mpcomm-linux-\w+(?=\n)/.exec(page)!;
  await Deno.copyFile(mpcommWords()[0], `${root}/${HOME}/${name}`);
  await Deno.chmod(`${root}/${HOME}/${name}`, 0o644); // As a browser leaves it.
  await Deno.writeTextFile(
    `${root}/${HOME}/SHA256SUMS`,
    `${await digest(`${root}/${HOME}/${name}`)}  ${name}\n${"0".repeat(64)}  mpcomm-macos-arm64\n`,
  );
  return {
    folder: root,
    env: { PATH: "/usr/bin:/bin:/usr/sbin:/sbin", HOME: `/${HOME}` },
    prefix: [...machines.all[0]!.prefix, "unshare", "--mount", "sh", "-c", ENTER, "enter", root],
    before: `cd /${HOME} && `,
  };
}

async function digest(file: string): Promise<string> {
  const bytes = await Deno.readFile(file);
  return new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)).toHex();
}
