/** Looks at the start of a stream of bytes without consuming it. */

export interface PeekedStream {
  /** The first bytes: as many as were requested, unless the stream is shorter. */
  readonly head: Uint8Array;
  /** The whole stream, including the head. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

export async function peek(
  source: AsyncIterable<Uint8Array>,
  headBytes: number,
): Promise<PeekedStream> {
  const iterator = source[Symbol.asyncIterator]();
  const firstChunks: Uint8Array[] = [];
  const head = new Uint8Array(headBytes);
  let length = 0;
  while (length < headBytes) {
    const { done, value } = await iterator.next();
    if (done) break;
    firstChunks.push(value.slice()); // The source may reuse its buffer.
    const part = value.subarray(0, headBytes - length);
    head.set(part, length);
    length += part.length;
  }
  async function* allChunks(): AsyncGenerator<Uint8Array> {
    try {
      yield* firstChunks;
      yield* { [Symbol.asyncIterator]: () => iterator };
    } finally {
      await iterator.return?.(); // Close the source even if the reader stops within the head.
    }
  }
  return { head: head.subarray(0, length), chunks: allChunks() };
}
