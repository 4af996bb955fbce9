/** Makes this process take its Windows code paths, under the rules that Wine doesn't enforce. */

/**
 * Until it is disposed of, `Deno.build.os` is "windows", and a file that was opened for appending
 * can't be truncated.
 */
export function asWindows(): Disposable {
  const build = Object.getOwnPropertyDescriptor(Deno, "build")!;
  const { open } = Deno;
  Object.defineProperty(Deno, "build", { value: { ...Deno.build, os: "windows" } });
  Deno.open = async (path, options) => {
    const file = await open(path, options);
    if (options?.append) file.truncate = () => Promise.reject(new Deno.errors.PermissionDenied());
    return file;
  };
  return {
    [Symbol.dispose]() {
      Object.defineProperty(Deno, "build", build);
      Deno.open = open;
    },
  };
}
