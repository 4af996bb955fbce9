/** Disk errors that a test can't provoke for real, injected into this process. */

/**
 * Makes syncs of folders fail with this errno, until it is disposed of.
 *
 * @param fails Chooses which, by their numbers from 1.
 */
export function failFolderSyncs(code: string, fails = (_number: number) => true): Disposable {
  const { prototype } = Deno.FsFile;
  const { sync, syncSync } = prototype;
  let count = 0;
  const inject = (file: Deno.FsFile) => {
    if (file.statSync().isDirectory && fails(++count)) {
      throw Object.assign(new Error(`injected ${code}`), { code });
    }
  };
  prototype.sync = async function () {
    inject(this);
    await sync.call(this);
  };
  prototype.syncSync = function () {
    inject(this);
    syncSync.call(this);
  };
  return { [Symbol.dispose]: () => void Object.assign(prototype, { sync, syncSync }) };
}

/** Makes all of Deno's syncs fail, but not fsync(2), until it is disposed of. */
export function failFullSyncs(error: Error): Disposable {
  const { prototype } = Deno.FsFile;
  const { sync, syncSync, syncData, syncDataSync } = prototype;
  prototype.sync = prototype.syncData = () => Promise.reject(error);
  prototype.syncSync = prototype.syncDataSync = () => {
    throw error;
  };
  const originals = { sync, syncSync, syncData, syncDataSync };
  return { [Symbol.dispose]: () => void Object.assign(prototype, originals) };
}
