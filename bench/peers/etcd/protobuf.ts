/** As much of Protocol Buffers' encoding as the benchmarks' few requests to etcd need. */

const VARINT = 0;
const LENGTH_DELIMITED = 2;

/** Encodes a field of type `bytes`. */
export function bytesField(field: number, text: string): number[] {
  const bytes = new TextEncoder().encode(text);
  return [field << 3 | LENGTH_DELIMITED, ...varint(BigInt(bytes.length)), ...bytes];
}

/** Encodes a field of type `int64` that isn't negative. */
export function integerField(field: number, value: bigint): number[] {
  return [field << 3 | VARINT, ...varint(value)];
}

function varint(value: bigint): number[] {
  return value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)];
}
