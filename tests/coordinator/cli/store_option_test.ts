import assert from "node:assert/strict";
import { formatNatsUrl, parseNatsUrl } from "../../../src/coordinator/cli/store_option.ts";

const parse = (text: string) => parseNatsUrl("--store", text, () => undefined);

Deno.test("the URL of a replicated store is read as people write it", () => {
  for (
    const [text, defaults] of [
      ["nats://a:1,b:2,c:3", "nats://a:1,b:2,c:3"],
      ["nats://a:1,nats://b:2, nats://c:3", "nats://a:1,b:2,c:3"],
      ["NATS://a, b/", "nats://a:4222,b:4222"],
      ["nats://a:1/,nats://b:2/orders/", "nats://a:1,b:2/orders"],
      ["tls://[::1],[::2]:5/mpcomm", "tls://[::1]:4222,[::2]:5"],
      ["nats://u:p@a:1,nats://u:p@b:2", "nats://a:1,b:2"],
    ]
  ) assert.equal(formatNatsUrl(parse(text!)!), defaults);
  for (const path of ["group.db", ":memory:", "nats.db", "./nats://a", "C:\\a.db"]) {
    assert.equal(parse(path), null);
  }
});

Deno.test("a login in the URL is a token, or a user and a password", () => {
  assert.equal(parse("nats://t0ken@a")!.token, "t0ken");
  const { user, pass } = parse("nats://ada:1:2%40%C3%A9%@a")!;
  assert.deepEqual([user, pass], ["ada", "1:2@é%"]);
});

Deno.test("a wrong URL is refused without its password", () => {
  for (
    const [text, reason] of [
      ["nats://", /a server is missing/],
      ["nats://u:secret@a,,b", /a server is missing/],
      ["nats://u:secret@a:0", /has no port from 1/],
      ["nats://u:secret@a/my group", /isn't a valid group name/],
      ["nats:u:secret@a", /expected a file, or nats:/],
      ["redis://u:secret@a", /expected a file, or nats:/],
    ] as const
  ) {
    assert.throws(() => parse(text), ({ message }: Error) => {
      assert.match(message, reason);
      return message.startsWith("--store: ") && !message.includes("secret");
    });
  }
});
