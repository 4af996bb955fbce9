/** Basic types shared by all protocols: process IDs, time and orders. */

/** A process of the group: its index in the member list, from 0. */
export type ProcessId = number;

/**
 * The maximum number of processes that may appear in one folder of logs. Some checks take time
 * proportional to the number of processes times the number of deliveries.
 */
export const MAX_LOGGED_PROCESSES = 5000;

/**
 * A point in time or a duration in milliseconds, possibly fractional. Time is always passed as an
 * argument, because protocols have no clock.
 */
export type Millis = number;

/** Names of the multicast orders on the command line and in logs. */
export const ORDERS = ["none", "fifo", "causal", "lamport", "sequencer"] as const;

/** The order in which a group delivers messages. */
export type Order = (typeof ORDERS)[number];

/**
 * The maximum group size. The acknowledgement vector in each datagram must leave room for a
 * fragment.
 */
export const MAX_GROUP_SIZE = 200;
