import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { deobfuscate, networks } from 'synod/internal/chain/bitcoin'
import { UsageError } from '../../base/exit.ts'
import { readBytes, readStandardBytes } from '../../base/input.ts'

// Reads the input files of `synod chain verify`: Bitcoin headers, blocks, transactions and proofs, as other programs
// have written them.

/** Enough for 12 million headers in hexadecimal. Bitcoin Core's block files have at most 134 MB. */
const limit = { bytes: 2_000_000_000, advice: 'Split it into several files, and name them in order' }

/** The name of a file in messages. */
export function nameOf(file: string): string {
  return file === '-' ? 'standard input' : file
}

/** Reads a file that is either binary or hexadecimal, as `bitcoin-cli` prints it. */
export async function readChainFile(file: string): Promise<Uint8Array> {
  const name = nameOf(file)
  const bytes = file === '-' ? await readStandardBytes(limit) : readBytes(file, name, limit)

  const looksHexadecimal = /^[\s0-9a-fx,;|"'[\]]+$/i.test(beginningAsText(bytes))
  if (looksHexadecimal) return decodeHexadecimal(bytes, name)

  if (file !== '-') undoXor(bytes, join(dirname(file), 'xor.dat'))
  rejectUnsupported(name, bytes)
  return bytes
}

/** The bytes that occur in the byte order marks of UTF-8 and UTF-16. */
const byteOrderMarks = new Set([0xef, 0xbb, 0xbf, 0xfe, 0xff])

// The kinds of bytes that are not digits. They follow the values of the digits, 0 to 15.
const separator = 16
/** The `x` of `0x`. */
const prefix = 17
const other = 18

/**
 * The value of each hexadecimal digit, or the kind of any other byte. Separators are white space, punctuation from the
 * lists of other programs, byte order marks, and the zero bytes of UTF-16, which PowerShell writes.
 */
const kinds = Uint8Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte)
  if (/[0-9a-f]/i.test(character)) return Number.parseInt(character, 16)
  if (/x/i.test(character)) return prefix
  return byte <= 0x20 || byte >= 0x80 || ',;|"\'[]'.includes(character) ? separator : other
})

/** Decodes the digits without making a string, which would not fit on the heap for a whole chain. */
function decodeHexadecimal(text: Uint8Array, file: string): Uint8Array {
  const bytes = new Uint8Array(text.length >> 1)
  let digits = 0
  // The first digit of the byte that is being decoded.
  let high = 0

  for (let at = 0; at < text.length; at++) {
    const kind = kinds[text[at] ?? 0] ?? other
    if (kind < separator) {
      if (digits % 2 === 0) high = kind
      else bytes[digits >> 1] = (high << 4) | kind
      digits++
    } else if (kind === prefix && digits % 2 === 1 && high === 0) {
      // The zero before this byte began `0x`, and was not a digit.
      digits--
    } else if (kind !== separator) {
      throw unexpectedCharacter(text, at, file)
    }
  }

  if (digits === 0) throw new UsageError(`${file} has no hexadecimal digits`)
  if (digits % 2 === 1)
    throw new UsageError(
      `${file} has ${digits} hexadecimal digits, which is an odd number: a digit is missing or extra`,
    )
  return bytes.subarray(0, digits / 2)
}

const lineFeed = 0x0a

function unexpectedCharacter(text: Uint8Array, at: number, file: string): UsageError {
  const line = text.subarray(0, at).reduce((count, byte) => count + Number(byte === lineFeed), 1)
  const found = JSON.stringify(String.fromCharCode(text[at] ?? 0))
  return new UsageError(`${file}: line ${line}: expected hexadecimal digits, found ${found}`)
}

/** The first bytes as text, without byte order marks or UTF-16 padding. */
function beginningAsText(bytes: Uint8Array): string {
  const begin = bytes.subarray(0, 200).filter((byte, i) => byte !== 0 && !(i < 3 && byteOrderMarks.has(byte)))
  return Buffer.from(begin).toString('latin1')
}

/** How compressed files begin: gzip, bzip2, xz, Zstandard, zip. */
const compressed = ['1f8b', '425a68', 'fd377a58', '28b52ffd', '504b0304']

/** Throws `UsageError` for a file that is empty, compressed, or text of another kind, such as JSON. */
function rejectUnsupported(file: string, bytes: Uint8Array): void {
  if (bytes.length === 0) throw new UsageError(`${file} is empty`)

  const begin = Buffer.from(bytes.subarray(0, 4)).toString('hex')
  if (compressed.some((mark) => begin.startsWith(mark))) throw new UsageError(`${file} is compressed: unpack it first`)

  if (/^[\s\x20-\x7e]+$/.test(beginningAsText(bytes)))
    throw new UsageError(
      `${file} is text, but not hexadecimal. These bitcoin-cli commands print plain hexadecimal: ` +
        'getblockheader HASH false, getblock HASH 0, getrawtransaction ID 0 BLOCK, gettxoutproof',
    )
}

/** Bitcoin Core 28 and newer obfuscate their files of blocks with the key in xor.dat. This undoes that in place. */
function undoXor(bytes: Uint8Array, keyFile: string): void {
  if (hasMagic(bytes) || !existsSync(keyFile)) return

  // Change the file only if the key turns its first bytes into a network's magic number.
  const key = readBytes(keyFile)
  const begin = bytes.slice(0, 4).map((byte, i) => byte ^ (key[i] ?? 0))
  if (!hasMagic(begin)) return

  if (key.length !== 8) throw new UsageError(`${keyFile} has ${key.length} bytes: expected a key of 8 bytes`)
  deobfuscate(bytes, key)
}

/** Whether the bytes begin like one of Bitcoin Core's block files. */
export function hasMagic(bytes: Uint8Array): boolean {
  if (bytes.length < 4) return false

  const magic = Buffer.from(bytes.subarray(0, 4)).readUInt32LE()
  return networks.some((network) => network.magic === magic)
}
