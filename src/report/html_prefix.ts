/** The prefix of every page that mpcomm writes. */

/**
 * The first lines of every page. Other files are very unlikely to start with these lines, so mpcomm
 * may overwrite any file that does.
 */
export const HTML_PREFIX = [
  "<!DOCTYPE html>",
  '<html lang="en">',
  "<head>",
  '<meta charset="utf-8">',
  `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; `,
].join("\n");
