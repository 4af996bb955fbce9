/**
 * Queries the kernel of 64-bit Windows about processes. `Deno.kill(pid, 0)` won't do there: it reports
 * another user's process as missing. These functions of ntdll return their status, whereas those of
 * kernel32 need `GetLastError`, whose value the runtime may overwrite.
 */

const SYMBOLS = {
  NtQuerySystemInformation: { parameters: ["i32", "buffer", "u32", "pointer"], result: "u32" },
  NtOpenProcess: { parameters: ["buffer", "u32", "buffer", "buffer"], result: "u32" },
  NtQueryInformationProcess: {
    parameters: ["u64", "i32", "buffer", "u32", "pointer"],
    result: "u32",
  },
  NtWaitForSingleObject: { parameters: ["u64", "u8", "buffer"], result: "u32" },
  NtClose: { parameters: ["u64"], result: "u32" },
} as const;

const STATUS_SUCCESS = 0;
const STATUS_INVALID_CID = 0xc000000b;
const SYNCHRONIZE = 0x100000;
const PROCESS_QUERY_LIMITED_INFORMATION = 0x1000;
const SYSTEM_TIME_OF_DAY_INFORMATION = 3;
const PROCESS_TIMES = 4;

/** Windows counts time in units of 100 ns. */
const UNITS_PER_MS = 10_000n;

let library: Deno.DynamicLibrary<typeof SYMBOLS> | undefined;

function ntdll(): Deno.DynamicLibrary<typeof SYMBOLS>["symbols"] {
  return (library ??= Deno.dlopen("ntdll.dll", SYMBOLS)).symbols;
}

/** When the system booted, without later changes of the clock. Null if unknown. */
export function bootTime(): bigint | null {
  const info = new BigInt64Array(6);
  const status = ntdll()
    .NtQuerySystemInformation(SYSTEM_TIME_OF_DAY_INFORMATION, info, info.byteLength, null);
  const [time, , , , bias] = info;
  return status === STATUS_SUCCESS ? time! - bias! : null;
}

/** When a running process was created, in milliseconds. It is "hidden" if access is denied. */
export function creationTimeMs(pid: number): number | "exited" | "hidden" {
  const { NtOpenProcess, NtWaitForSingleObject, NtQueryInformationProcess, NtClose } = ntdll();
  const result = new BigUint64Array(1);
  const attributes = new BigUint64Array(6);
  attributes[0] = BigInt(attributes.byteLength);
  const access = SYNCHRONIZE | PROCESS_QUERY_LIMITED_INFORMATION;
  const openStatus = NtOpenProcess(result, access, attributes, BigUint64Array.of(BigInt(pid), 0n));
  if (openStatus !== STATUS_SUCCESS) return openStatus === STATUS_INVALID_CID ? "exited" : "hidden";
  const handle = result[0]!;
  try {
    // A process that has exited can be opened for as long as anybody has a handle to it.
    if (NtWaitForSingleObject(handle, 0, BigInt64Array.of(0n)) === STATUS_SUCCESS) return "exited";
    const times = new BigInt64Array(4);
    const status = NtQueryInformationProcess(handle, PROCESS_TIMES, times, times.byteLength, null);
    return status === STATUS_SUCCESS ? Number(times[0]! / UNITS_PER_MS) : "hidden";
  } finally {
    NtClose(handle);
  }
}
