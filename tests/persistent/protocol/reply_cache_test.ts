import assert from "node:assert/strict";
import { Random } from "../../../src/base/random.ts";
import { ReplyCache } from "../../../src/persistent/protocol/reply_cache.ts";

Deno.test("an index finds the latest answers, and none that were truncated", () => {
  const random = new Random([1]);
  const index = new ReplyCache(16, 7);
  /** The answers that were added and not truncated. Null where a later one has overwritten it. */
  const added: (string | null)[] = [];
  const gone: string[] = [];
  for (let n = 1; n < 3000; n++) {
    index.add(`ada ${n}`, n);
    added.push(`ada ${n}`);
    if (added.length > 16) gone.push(...added.splice(-17, 1, null).filter((one) => one !== null));
    if (random.chance(0.1)) {
      const count = Math.max(0, added.length - random.below(random.chance(0.1) ? 30 : 5));
      gone.push(...added.splice(count).filter((one) => one !== null));
      index.truncate(count);
    }
    for (const request of added.slice(-16)) {
      if (request !== null) assert.equal(index.find(request), Number(request.slice(4)));
    }
    for (const request of gone.slice(-40)) assert.equal(index.find(request), undefined);
  }
});

Deno.test("no request is mistaken for a similar one", () => {
  const index = new ReplyCache(2 ** 18, 0);
  const name = (n: number) => `${n % 3} 66d8c408-d1f1-49f6-b91a-f200a935dcbb-${n}`;
  for (let n = 1; n <= 2 ** 18; n++) {
    assert.equal(index.find(name(n)), undefined);
    index.add(name(n), n);
  }
  for (let n = 1; n <= 2 ** 18; n++) assert.equal(index.find(name(n)), n);
  assert.equal(index.find(`${name(1)}\0`), undefined);
});
