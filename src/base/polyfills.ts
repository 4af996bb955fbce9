/** Adds the newest built-in methods that mpcomm uses, which browsers before 2026 lack. */

interface MapLike {
  has(key: unknown): boolean;
  get(key: unknown): unknown;
  set(key: unknown, value: unknown): unknown;
}

function getOrInsertComputed(
  this: MapLike,
  key: unknown,
  compute: (key: unknown) => unknown,
): unknown {
  if (!this.has(key)) this.set(key, compute(key));
  return this.get(key);
}

function getOrInsert(this: MapLike, key: unknown, value: unknown): unknown {
  return getOrInsertComputed.call(this, key, () => value);
}

for (const prototype of [Map.prototype, WeakMap.prototype]) {
  for (const [name, value] of Object.entries({ getOrInsert, getOrInsertComputed })) {
    if (!(name in prototype)) Object.defineProperty(prototype, name, { value });
  }
}
