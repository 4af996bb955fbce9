/** Small histories in each of Jepsen's forms, with the syntax of their lines. */

import type { Syntax } from "./file_forms.ts";

export const JEPSEN_HISTORIES: readonly (readonly [Syntax, string])[] = [
  [
    "lines",
    `{:process 0, :type :invoke, :f :append, :key "k", :value "a"}
{:process 1, :type :invoke, :f :get, :key "k", :value nil}
{:process 0, :type :ok, :f :append, :key "k", :value "a"}
{:process 1, :type :ok, :f :get, :key "k", :value "aa"}
`,
  ],
  [
    "lines",
    `[{:process 0, :type :invoke, :f :txn, :value [[:write 1 2] [:read 2 nil]]}
{:process 0, :type :ok, :f :txn, :value [[:write 1 2] [:read 2 3]]}]
`,
  ],
  [
    "json lines",
    `{"process":0,"type":"invoke","f":"txn","value":[["append",1,2],["r",1,null]]}
{"process":0,"type":"ok","f":"txn","value":[["append",1,2],["r",1,[2]]]}
`,
  ],
  [
    "lines",
    `0\t:invoke\t:cas\t[1 [2 3]]
1\t:invoke\t:read\t[1 nil]
0\t:info\t:cas\t[1 [2 3]]\t:timeout
1\t:ok\t:read\t[1 3]
`,
  ],
  [
    "lines",
    `{:type :ok, :value [[:r :a] [:append [:b 1] 5]]}
{:type :ok, :value [[:r [:b 1] [5]]]}
`,
  ],
];
