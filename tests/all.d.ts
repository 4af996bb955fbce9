// The types of `all.js`. They keep `deno test` from type-checking the tests that it imports.
export {};
