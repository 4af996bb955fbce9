/**
 * Tells failures that a retry may fix from those that need a change to the command or its files.
 *
 * @module
 */

/** A failure that may pass without a change to the command or its files, and that has no errno to
 * show it: a host name that doesn't resolve, a lock that another process holds. */
export class TransientError extends Error {}

/**
 * The errno values that blame the path or what is there. All others describe the state of the
 * machine or the network (ENOSPC, EDQUOT, EIO, EROFS, EMFILE, ENOMEM, EADDRINUSE, ESTALE, ...). An
 * unlisted one counts as transient, because a needless restart costs less than a missing one.
 */
const PERMANENT_ERRNOS: ReadonlySet<string> = new Set([
  "EACCES",
  "EEXIST",
  "EILSEQ",
  "EINVAL",
  "EISDIR",
  "ELOOP",
  "ENAMETOOLONG",
  "ENOENT",
  "ENOEXEC",
  "ENOTDIR",
  "ENOTEMPTY",
  "ENXIO", // A socket, opened as a file.
  "EPERM",
  "ESPIPE", // A pipe, where a regular file is needed.
]);

/** Whether a retry may succeed, judged by the error and its chain of causes. Code that rewords an
 * error must therefore keep the original as the `cause`. */
export function isTransient(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (error instanceof TransientError) return true;
  const errno = errnoOf(error);
  return errno === undefined ? isTransient(error.cause) : !PERMANENT_ERRNOS.has(errno);
}

/** The name of a failed system call's errno. Node's own codes, such as ERR_INVALID_URL, aren't. */
function errnoOf(error: Error): string | undefined {
  const { code } = error as { readonly code?: unknown };
  if (typeof code === "string" && /^E(?!RR_)[A-Z\d_]+$/.test(code)) return code;
  // Deno has no name for some numbers, among them EDQUOT and ESTALE.
  const isUnnamed = error.cause === undefined && /^[^:]* \(os error \d+\)/.test(error.message);
  return isUnnamed ? "UNKNOWN" : undefined;
}
