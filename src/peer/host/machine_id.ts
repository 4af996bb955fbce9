/** Identifies the machine, so that processes can determine whether they share a clock. */

/**
 * Returns an ID that is equal only for processes that read the same clock. It hashes the host name
 * and the MAC addresses, so that clones of a virtual machine differ. Containers on one machine may
 * differ too; their clocks are then not compared, which is safe.
 */
export async function computeMachineId(): Promise<string> {
  const parts = [readOrEmpty(() => Deno.hostname()), ...readOrEmpty(listMacAddresses).split(" ")];
  const bytes = new TextEncoder().encode(parts.join("\n"));
  const digest = await crypto.subtle.digest("SHA-256", bytes);
  return new Uint8Array(digest).toHex().slice(0, 32);
}

function listMacAddresses(): string {
  const addresses = new Set(Deno.networkInterfaces().map(({ mac }) => mac));
  return [...addresses].sort().join(" ");
}

/**
 * Returns an empty string if the value can't be read, because reading it isn't permitted or
 * supported.
 */
function readOrEmpty(read: () => string): string {
  try {
    return read();
  } catch {
    return "";
  }
}
