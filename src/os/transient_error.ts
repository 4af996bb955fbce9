/** Distinguishes transient failures from those that need a change to the command or its files. */

/** A transient failure that has no errno, such as a lock that another process holds. */
export class TransientError extends Error {}

/**
 * The errno values that indicate a problem with the path or the file. All others describe the state
 * of the machine or the network (ENOSPC, EDQUOT, EIO, EROFS, EMFILE, ENOMEM, EADDRINUSE, ESTALE,
 * ...). An unlisted value counts as transient, because an unnecessary restart costs less than a
 * missed one.
 */
const PERMANENT_ERRNOS: ReadonlySet<string> = new Set([
  "EACCES",
  "EEXIST",
  "EINVAL",
  "EISDIR",
  "ELOOP",
  "ENAMETOOLONG",
  "ENOENT",
  "ENOTDIR",
  "ENOTEMPTY",
  "ENOTSUP",
  "EPERM",
  // Deno has no names for these. The numbers are the same on Linux and macOS.
  "os error 6", // ENXIO: a socket, opened as a file.
  "os error 29", // ESPIPE: a pipe, where a regular file is needed.
]);

/**
 * Whether a retry may succeed, based on the error and its chain of causes. Code that rewords an
 * error must therefore keep the original as the `cause`.
 */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (error instanceof TransientError) return true;
  const errno = findErrno(error);
  return errno === undefined ? isTransient(error.cause) : !PERMANENT_ERRNOS.has(errno);
}

/**
 * Returns a `catch` handler that yields `fallback` for a missing or forbidden file. It rethrows a
 * transient error, which reveals nothing about the file.
 */
export function fallbackUnlessTransient<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (isTransient(error)) throw error;
    return fallback;
  };
}

/** The errno of a failed system call. Node's own codes, such as ERR_INVALID_URL, don't count. */
export function findErrno(error: Error): string | undefined {
  const { code } = error as { readonly code?: unknown };
  if (typeof code === "string" && /^E(?!RR_)[A-Z\d_]+$/.test(code)) return code;
  // Deno sets `code` only for the common values. EDQUOT and ESTALE are not among them.
  return error.cause === undefined
    ? /^[^:]* \((os error \d+)\)/.exec(error.message)?.[1]
    : undefined;
}
