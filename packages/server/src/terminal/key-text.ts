import { printable } from 'synod/internal/core'

// Formats keys and values, which may be any bytes, for the terminal.

/** Throws on invalid UTF-8. Despite its name, `ignoreBOM` keeps a byte-order mark as part of the text. */
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Decodes the bytes as UTF-8. Returns undefined if they are not valid UTF-8. */
export function asText(bytes: Uint8Array): string | undefined {
  try {
    return strictDecoder.decode(bytes)
  } catch {
    // Not UTF-8: the caller prints it in another way.
    return undefined
  }
}

/**
 * Bytes in double quotes, on one line. Control characters are escaped, and so are bytes that are not UTF-8 (`\xff`).
 */
export function quotedBytes(bytes: Uint8Array): string {
  const text = asText(bytes)
  // `printable` escapes the control characters that JSON leaves as they are.
  if (text !== undefined) return printable(JSON.stringify(text))

  return `"${Array.from(bytes, escapedByte).join('')}"`
}

function escapedByte(byte: number): string {
  const isPrintableAscii = byte >= 0x20 && byte <= 0x7e
  if (!isPrintableAscii) return `\\x${byte.toString(16).padStart(2, '0')}`

  // JSON escapes quotes and backslashes. Drop the quotes that it adds.
  return JSON.stringify(String.fromCharCode(byte)).slice(1, -1)
}

/** A key within a message: unchanged if it is plain text, otherwise quoted. */
export function keyText(key: Uint8Array): string {
  const text = asText(key)
  return text !== undefined && printable(text) === text ? text : quotedBytes(key)
}
