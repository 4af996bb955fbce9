/**
 * The markers of encrypted connections and datagrams. Open groups import only this module to
 * recognize such traffic, so they don't load the ciphers.
 */

/**
 * The first bytes from both sides of an encrypted connection. Read as a frame length, they exceed
 * every limit.
 */
export const SEALED_PROLOGUE = "mpcomm 1";

/**
 * The first byte of an encrypted datagram. No other datagram starts with it, because msgpack never
 * uses it.
 */
export const SEALED_MARKER = 0xc1;

/** The maximum overhead of an encrypted datagram. */
export const SEALED_OVERHEAD_BYTES = 48;
