/** The prefix of every page that mpcomm writes. */

/** Hardly any other file starts with these lines, so mpcomm may overwrite a file that does. */
export const HTML_PREFIX = [
  "<!DOCTYPE html>",
  '<html lang="en">',
  "<head>",
  '<meta charset="utf-8">',
  `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; `,
].join("\n");
