import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { deobfuscate, networks } from 'synod/internal/chain/bitcoin'
import { UsageError } from '../../base/exit.ts'
import { readBytes, readStandardBytes } from '../../base/input.ts'
import { decodeHexadecimal } from './hexadecimal.ts'

// Reads the input files of `synod chain verify`: Bitcoin headers, blocks, transactions and proofs, as other programs
// have written them.

/** The size limit for one file. It allows 12 million headers in hexadecimal. Bitcoin Core's block files have 134 MB. */
const limit = { bytes: 2_000_000_000, advice: 'Split it into several files, and name them in order' }

/** The name of a file in messages. */
export function nameOf(file: string): string {
  return file === '-' ? 'standard input' : file
}

/** Returns the bytes of a file, which may be binary, or hexadecimal text as `bitcoin-cli` prints it. `-` is stdin. */
export async function readChainFile(file: string): Promise<Uint8Array> {
  const name = nameOf(file)
  const bytes = file === '-' ? await readStandardBytes(limit) : readBytes(file, name, limit)

  // Besides digits, allow `0x`, white space, and the punctuation that other programs put into lists.
  const looksHexadecimal = /^[\s0-9a-fx,;|"'[\]]+$/i.test(beginningAsText(bytes))
  if (looksHexadecimal) return decodeHexadecimal(bytes, name)

  if (file !== '-') undoXor(bytes, join(dirname(file), 'xor.dat'))
  rejectUnsupported(name, bytes)
  return bytes
}

/** The bytes that occur in the byte order marks of UTF-8 and UTF-16. */
const byteOrderMarks = new Set([0xef, 0xbb, 0xbf, 0xfe, 0xff])

/** The first bytes as text, for guessing the format. A byte order mark and the zero bytes of UTF-16 are left out. */
function beginningAsText(bytes: Uint8Array): string {
  const isByteOrderMark = (byte: number, position: number): boolean => position < 3 && byteOrderMarks.has(byte)
  const beginning = bytes.subarray(0, 200).filter((byte, i) => byte !== 0 && !isByteOrderMark(byte, i))
  return Buffer.from(beginning).toString('latin1')
}

/** How compressed files begin: gzip, bzip2, xz, Zstandard, zip. */
const compressed = ['1f8b', '425a68', 'fd377a58', '28b52ffd', '504b0304']

/** Throws `UsageError` for a file that is empty, compressed, or text of another kind, such as JSON. */
function rejectUnsupported(file: string, bytes: Uint8Array): void {
  if (bytes.length === 0) throw new UsageError(`${file} is empty`)

  const begin = Buffer.from(bytes.subarray(0, 4)).toString('hex')
  if (compressed.some((mark) => begin.startsWith(mark))) throw new UsageError(`${file} is compressed: unpack it first`)

  const isPrintableText = /^[\s\x20-\x7e]+$/.test(beginningAsText(bytes))
  if (isPrintableText)
    throw new UsageError(
      `${file} is text, but not hexadecimal. These bitcoin-cli commands print plain hexadecimal: ` +
        'getblockheader HASH false, getblock HASH 0, getrawtransaction ID 0 BLOCK, gettxoutproof',
    )
}

/**
 * From version 28, Bitcoin Core obfuscates its block files by XORing them with a key, which it keeps in xor.dat. If the
 * bytes are from such a file, this restores them in place.
 */
function undoXor(bytes: Uint8Array, keyFile: string): void {
  const isPlainBlockFile = hasMagic(bytes)
  if (isPlainBlockFile || !existsSync(keyFile)) return

  // The file may be of another kind, and only lie beside xor.dat. So try the key on the first four bytes.
  const key = readBytes(keyFile)
  const begin = bytes.slice(0, 4).map((byte, i) => byte ^ (key[i] ?? 0))
  if (!hasMagic(begin)) return

  if (key.length !== 8) throw new UsageError(`${keyFile} has ${key.length} bytes: expected a key of 8 bytes`)
  deobfuscate(bytes, key)
}

/** Whether the bytes begin like one of Bitcoin Core's block files: with the "magic number" that names the network. */
export function hasMagic(bytes: Uint8Array): boolean {
  if (bytes.length < 4) return false

  const magic = Buffer.from(bytes.subarray(0, 4)).readUInt32LE()
  return networks.some((network) => network.magic === magic)
}
