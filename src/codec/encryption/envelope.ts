/**
 * The markers of encrypted connections and datagrams. Groups without a secret import only this
 * module to recognize encrypted traffic, so they don't load the ciphers.
 */

/**
 * The first bytes that each side of an encrypted connection sends. Interpreted as a frame length,
 * they exceed every frame size limit.
 */
export const SEALED_PROLOGUE = "mpcomm 1";

/**
 * The first byte of an encrypted datagram. No other datagram starts with this byte, because msgpack
 * never uses it.
 */
export const SEALED_MARKER = 0xc1;

/** The maximum overhead of an encrypted datagram. */
export const SEALED_OVERHEAD_BYTES = 48;
