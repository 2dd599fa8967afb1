import { isUtf8 } from 'node:buffer'
import { UsageError } from './exit.ts'

// Decodes the text that users give to a command. Invalid bytes are never replaced: the error says where they are.

const newline = 0x0a

/** The input cannot be used as text: either its encoding is invalid, or it exceeds the size limit. */
export class NotText extends UsageError {}

/**
 * Decodes text in UTF-8 or UTF-16, and removes its byte-order mark. Throws `NotText` for anything else. Other encodings
 * are not guessed, because a wrong guess could decode two different values to the same one.
 */
export function decodeText(bytes: Buffer, name: string): string {
  // UTF-16 shows in the first two bytes. They are either a byte-order mark, or an ASCII character, of which one byte is
  // zero: the second in little-endian order, and the first in big-endian order.
  const firstTwoBytes = bytes.length < 2 ? undefined : bytes.readUInt16BE(0)
  const isLittleEndianAscii = bytes[0] !== 0 && bytes[1] === 0
  const isBigEndianAscii = bytes.length > 1 && bytes[0] === 0 && bytes[1] !== 0
  const isLittleEndian = firstTwoBytes === 0xfffe || isLittleEndianAscii
  const isBigEndian = firstTwoBytes === 0xfeff || isBigEndianAscii
  if (isLittleEndian) return decodeUtf16(bytes, name)
  if (isBigEndian) return decodeUtf16(toLittleEndian(bytes), name)
  if (isUtf8(bytes)) return bytes.toString('utf8').replace(/^\uFEFF/, '')

  const { line, offset } = firstInvalid(bytes)
  const byte = (bytes[offset] ?? 0).toString(16).padStart(2, '0')
  throw new NotText(
    `${name}: line ${line}: expected UTF-8, found the byte 0x${byte} at offset ${offset} of the file: ` +
      (isBinary(bytes) ? 'this is not a text file' : 'convert it, for example with iconv -f WINDOWS-1252 -t UTF-8'),
  )
}

function decodeUtf16(littleEndian: Buffer, name: string): string {
  try {
    return new TextDecoder('utf-16le', { fatal: true }).decode(littleEndian)
  } catch (cause) {
    const message = `${name}: expected UTF-16 because of its first bytes, but part of it is invalid: save it as UTF-8`
    throw new NotText(message, { cause })
  }
}

/** Converts big-endian UTF-16 in place. An odd length is invalid anyway, and is left for the decoder to reject. */
function toLittleEndian(bytes: Buffer): Buffer {
  return bytes.length % 2 === 0 ? bytes.swap16() : bytes
}

/**
 * Whether the bytes have a control character that text does not use. The error message must not advise converting such
 * a file to UTF-8, which would destroy it.
 */
function isBinary(bytes: Uint8Array): boolean {
  // Text may have the characters from bell to carriage return, and escape.
  return bytes.some((byte) => byte < 0x20 && (byte < 0x07 || byte > 0x0d) && byte !== 0x1b)
}

/** Finds where the first character that is not valid UTF-8 begins. Offsets count from 0, and lines from 1. */
function firstInvalid(bytes: Uint8Array): { readonly line: number; readonly offset: number } {
  let line = 1
  let offset = 0
  while (offset < bytes.length) {
    const lead = bytes[offset] ?? 0
    const length = utf8Length(lead)
    if (length > 1 && !isUtf8(bytes.subarray(offset, offset + length))) return { line, offset }
    if (lead === newline) line++
    offset += length
  }
  return { line, offset: bytes.length }
}

/**
 * The length of the UTF-8 character that begins with this byte. A byte that can begin no character also gets a length
 * above 1, so that the caller checks it and finds it invalid.
 */
function utf8Length(lead: number): number {
  if (lead < 0x80) return 1
  if (lead < 0xe0) return 2
  return lead < 0xf0 ? 3 : 4
}
