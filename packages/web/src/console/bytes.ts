/** Keys and values are bytes. The page keeps them in the API's base64 encoding, so that `===` compares them. */
export type Base64 = string

export function bytesOf(text: Base64): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
}

/** Bytes are converted in chunks of this size, because JavaScript limits the number of arguments in a call. */
const argumentsMax = 8192

export function base64Of(bytes: Uint8Array): Base64 {
  let binary = ''
  for (let at = 0; at < bytes.length; at += argumentsMax)
    binary += String.fromCharCode(...bytes.subarray(at, at + argumentsMax))
  return btoa(binary)
}

export function base64OfText(text: string): Base64 {
  return base64Of(new TextEncoder().encode(text))
}

/** Converts text to a _binary string_ of its UTF-8 bytes, which has one character for each byte. */
export function binaryOf(text: string): string {
  return atob(base64OfText(text))
}

const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Returns undefined if the bytes are not valid UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes)
  } catch {
    return undefined
  }
}

/**
 * Returns the first key after all keys with this prefix, by incrementing its last byte: `ab` gives `ac`. Bytes of 0xff
 * at the end cannot be incremented, and are dropped. If no byte is left, returns `\0`, the API's "no upper bound".
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte < 0xff)
  if (last < 0) return Uint8Array.of(0)

  const end = prefix.slice(0, last + 1)
  end[last] = (end[last] ?? 0) + 1
  return end
}
