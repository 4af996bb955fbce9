import assert from "node:assert/strict";
import fc from "fast-check";
import { formatScenario, parseScenario } from "../../../src/playground/model/scenario.ts";

const FULL =
  "order?order=lamport&compare=fifo&bug=no-tie-break&peers=4&regions=sa-east-1,eu-west-1" +
  "&loss=5%25&workload=off&seed=7&send=0@1s,1@1.5s&crash=2@2s&restart=2@3s&stop=3@1s-2s" +
  "&cut=0/1,2@4s-5s&slow-link=0/3@500ms-8s&drop=1/0@1.234567s";

Deno.test("a scenario's text holds every setting and action, and omits the defaults", () => {
  assert.equal(formatScenario(parseScenario(FULL)), FULL);
  assert.equal(formatScenario(parseScenario("order?peers=3&loss=0%25&")), "order");
});

Deno.test("a link still works after a chat program has encoded or decoded its values", () => {
  const encoded = FULL.replace(/[@,/]/g, encodeURIComponent);
  for (const text of [encoded, decodeURI(FULL)]) {
    assert.equal(formatScenario(parseScenario(text)), FULL);
  }
});

Deno.test("nothing in a scenario is skipped: each problem has a message", () => {
  const problems: [string, RegExp][] = [
    ["oder", /no scene "oder": did you mean order/],
    ["order?peer=4", /no setting "peer": did you mean peers/],
    ["order?__proto__=1", /no setting/],
    ["order?send=0@1s&send=1@1s", /send is given twice/],
    ["order?peers=9", /peers: /],
    ["order?loss=90%25", /limit is 50%/],
    ["order?regions=mars", /no region "mars"/],
    ["order?bug=no-tie-break", /no bug "no-tie-break" in none/],
    ["gossip?order=fifo", /Only ordered multicast/],
    ["gossip?offline=0@1s-2s", /Only the participants/],
    ["order?send=0@1", /send: /],
    ["order?send=3@1s", /no process 3/],
    ["persistent?send=3@1s", /no process 3/],
    ["persistent?cut=0/1@1s-2s", /lead to the coordinator/],
    ["order?drop=0/0@1s", /a sender and another process/],
    ["order?drop=0/5@1s", /no process 5/],
    ["order?slow-link=0/5@1s-2s", /no process 5/],
    ["order?crash=0@1s&send=0@2s", /process 0 is dead/],
    ["order?order=fifo&restart=0@1s", /process 0 is alive/],
    ["order?crash=0@1s&restart=0@2s", /fixed membership/],
    ["order?stop=0@1s-60m", /within the first 8 s/],
    [`order?send=${"0,".repeat(200)}0@1s`, /at most 200 actions/],
    [`order?regions=${"us-east-1,".repeat(100)}us-east-1`, /at most 100 regions/],
  ];
  for (const [text, message] of problems) assert.throws(() => parseScenario(text), message, text);
});

Deno.test("a damaged link is refused with a message, or is a valid scenario", () => {
  fc.assert(
    fc.property(
      fc.nat(FULL.length),
      fc.nat(20),
      fc.string({ maxLength: 2 }),
      (at, removedCount, inserted) => {
        let text: string;
        try {
          text = formatScenario(
            parseScenario(FULL.slice(0, at) + inserted + FULL.slice(at + removedCount)),
          );
        } catch (error) {
          return assert.match((error as Error).name, /^(Syntax|Range|Usage)Error$/);
        }
        assert.equal(formatScenario(parseScenario(text)), text);
      },
    ),
  );
});
