/** What `subscriber.ts` needs of each broker's client. */

/** What it can subscribe to. */
export type SystemName = "redis" | "mosquitto" | "nats" | "mpcomm";

/** What a feed needs to know. */
export interface FeedOptions {
  readonly port: number;
  readonly name: string;
  /** Told how many messages have come so far. */
  readonly onMessage: (count: number) => void;
}

/** Messages that come. */
export interface Coming {
  /** Resolves when no more will come; rejects if they are not what was sent. */
  readonly ended: Promise<void>;
}

/** Messages from a broker. */
export interface Feed {
  /** Resolves when messages can come. */
  open(): Promise<Coming>;
  /** Goes away as somebody who comes back. */
  close(): Promise<void>;
}
