/**
 * Converts between ASCII text and payloads. Short texts are converted in a plain loop, which is
 * several times faster than `TextEncoder` and `TextDecoder`.
 */

const MAX_FAST_PATH_LENGTH = 64;

export function encodePayload(text: string): Uint8Array {
  if (text.length > MAX_FAST_PATH_LENGTH) return new TextEncoder().encode(text);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < bytes.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

export function decodePayload(payload: Uint8Array): string {
  if (payload.length > MAX_FAST_PATH_LENGTH) return new TextDecoder().decode(payload);
  let text = "";
  for (let i = 0; i < payload.length; i++) text += String.fromCharCode(payload[i]!);
  return text;
}
