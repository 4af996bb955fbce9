/**
 * Takes the place of `node:crypto` and `libsodium` in the worker's bundle. Only a simulated
 * attacker needs them, and no scenario has one.
 */

function unavailable(): never {
  throw new Error("The playground can't simulate encryption");
}

export {
  unavailable as createCipheriv,
  unavailable as createDecipheriv,
  unavailable as default,
  unavailable as hkdfSync,
};
