import assert from "node:assert/strict";
import { JsonDigest } from "../../../src/member/wire/json_digest.ts";

function read(json: string, partBytes = Infinity): JsonDigest {
  const bytes = new TextEncoder().encode(json);
  const digest = new JsonDigest();
  for (let i = 0; i < bytes.length; i += partBytes) digest.push(bytes.subarray(i, i + partBytes));
  digest.end();
  return digest;
}

function digestOf(json: string, partBytes = Infinity): string | null {
  return read(json, partBytes).value?.ordered ?? null;
}

/** Each row has the spellings of one value. */
const VALUES = [
  ['{"a":1,"b":{"c":[],"d":2}}', ' { "b" : {"d":2, "c":[ ]},\r\n\t"a": 1 }\nthe rest ]'],
  ['"é😀<\\n/\\"\\\\"', '"\\u00e9\\ud83d\\uDE00\\u003c\\u000a\\/\\u0022\\u005c"'],
  ["100", "100.0", "1e2", "1E+02", "0.1e3"],
  ["0.00001", "1e-05", "1e-5"],
  ["0", "-0", "0.0", "0e9"],
  ["null", "[]", "{ }"],
  ...[
    "9007199254740992",
    "9007199254740993",
    "-100",
    "10",
    '"100"',
    '"null"',
    "true",
    "false",
    '""',
    '"\\u0000"',
    "[[]]",
    "[1,2]",
    "[2,1]",
    "[[1],2]",
    "[1,[2]]",
    '["ab",""]',
    '["a","b"]',
    '{"a":"b"}',
    '{"b":"a"}',
    '{"a":1,"b":2}',
    '{"a":2,"b":1}',
    '{"a":null}',
    '{"x":{"a":1},"y":{"b":2}}',
    '{"x":{"b":2},"y":{"a":1}}',
  ].map((json) => [json]),
];

Deno.test("a value has one digest, however it is written and split", () => {
  for (const spellings of VALUES) {
    const digests = spellings.flatMap((json) => [digestOf(json), digestOf(json, 1)]);
    assert.equal(new Set(digests).size, 1, spellings[0]);
  }
});

Deno.test("different values have different digests", () => {
  const transfers = Array.from({ length: 5000 }, (_, i) => `{"a":${i},"b":${5000 - i}}`);
  const values = [...VALUES.map(([json]) => json!), ...transfers];
  assert.equal(new Set(values.map((json) => digestOf(json))).size, values.length);
});

Deno.test("the unordered digest ignores the order of lists, and nothing else", () => {
  const unordered = (json: string) => read(json).value!.unordered;
  assert.equal(unordered('{"a":[1,{"b":["x","y"]}]}'), unordered('{"a":[{"b":["y","x"]},1]}'));
  const others = ["[[1,2],[3]]", "[[1],[2,3]]", "[1,1]", "[2,2]", "[1,1,1]", "[1,4]", "[2,3]"];
  const values = [...VALUES.map(([json]) => json!).filter((json) => json !== "[2,1]"), ...others];
  assert.equal(new Set(values.map(unordered)).size, values.length);
});

Deno.test("the form has the fields' names and types, but not the values or keys with digits", () => {
  const { form } = read('{"n":1,"jobs":{"j1":{"by":"x"}},"list":[]}');
  assert.equal(read('{"list":[3],"jobs":{"j2":{"by":""},"j3":{"by":"y"}},"n":7}', 1).form, form);
  for (
    const json of [
      '{"n":1,"jobs":{"j1":{"by":"x"}},"list":[],"quotas":{}}',
      '{"n":1,"jobs":{"j1":{"by":"x","priority":0}},"list":[]}',
      '{"count":1,"jobs":{"j1":{"by":"x"}},"list":[]}',
      '{"n":"1","jobs":{"j1":{"by":"x"}},"list":[]}',
      '{"n":1,"jobs":[{"by":"x"}],"list":[]}',
      '[{"n":1,"jobs":{"j1":{"by":"x"}},"list":[]}]',
    ]
  ) assert.notEqual(read(json).form, form, json);
});

Deno.test("an unfinished value has no digest", () => {
  for (const json of ["", "[1", '{"a":"b']) assert.equal(digestOf(json), null);
});

Deno.test("the digest is the one that other releases compute", () => {
  assert.equal(digestOf('{"a":[1.5,"é",null],"b":{}}'), "47c645217a6543fd");
});
