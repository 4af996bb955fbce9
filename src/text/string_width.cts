/**
 * Loads the package `string-width` at its first use. Loading takes about as long as the rest of a
 * command's start, and only CommonJS can load a package both lazily and synchronously in a bundle.
 */

function loadStringWidth(): typeof import("string-width").default {
  return require("string-width").default;
}

export = loadStringWidth;
