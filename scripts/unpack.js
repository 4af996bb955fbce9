// The first start of a self-extracting file runs this, with the text of all modules as MODULES in front
// of it (packed_program.ts), to write them into the folder that it is given. A module gets its name
// only once it is on disk, so neither a power cut nor another first start can leave a torn one. A
// power cut may lose names, which head.sh notices by counting them.

/* global MODULES */

const IS_MACOS = Deno.build.os === "darwin";

/** How macOS refuses an F_FULLFSYNC: EINVAL, ENOTTY, ENOTSUP, ENOSYS and EOPNOTSUPP. */
const UNSUPPORTED = /\(os error (?:22|25|45|78|102)\)/;

const encoder = new TextEncoder();

function unpack(folder) {
  const staging = Deno.makeTempDirSync({ dir: folder, prefix: "staging." });
  try {
    for (const [name, text] of MODULES) {
      Deno.writeTextFileSync(`${staging}/${name}`, text, { mode: 0o700 });
    }
    syncAll(MODULES.map(([name]) => `${staging}/${name}`));
    for (const [name] of MODULES) Deno.renameSync(`${staging}/${name}`, `${folder}/${name}`);
  } finally {
    Deno.removeSync(staging, { recursive: true });
  }
}

/**
 * Syncs files with one flush of the drive's cache, whereas each of Deno's syncs makes its own. On
 * Linux, syncfs does that. On macOS, fsync only passes a file to the drive, and a full sync of one
 * file then flushes them all.
 */
function syncAll(paths) {
  const takesDescriptor = { parameters: ["i32"], result: "i32" };
  const { symbols: libc } = Deno.dlopen(IS_MACOS ? "/usr/lib/libSystem.B.dylib" : "libc.so.6", {
    open: { parameters: ["buffer", "i32"], result: "i32" },
    close: takesDescriptor,
    fsync: takesDescriptor,
    syncfs: { ...takesDescriptor, optional: true },
  });
  const succeeds = (sync, path) => {
    const descriptor = libc.open(encoder.encode(`${path}\0`), 0);
    const result = sync(descriptor);
    libc.close(descriptor);
    return result === 0;
  };
  // A failure of syncfs may concern another program's file, so fsync decides then.
  if (!IS_MACOS && succeeds(libc.syncfs, paths[0])) return;
  if (!paths.every((path) => succeeds(libc.fsync, path))) {
    throw new Error("cannot sync its files: is the disk full or failing?");
  }
  using file = Deno.openSync(paths[0], { write: true });
  try {
    file.syncSync();
  } catch (error) {
    if (!UNSUPPORTED.test(error.message)) throw error;
  }
}

let code = 0;
try {
  unpack(Deno.args[0]);
} catch (error) {
  Deno.stderr.writeSync(encoder.encode(`${error.message.replace(/ \(os error .*/s, "")}\n`));
  code = 1;
}
// At once: Deno would keep what it has compiled of this for another start.
Deno.exit(code);
