import {
  type Channel,
  encodeUtf8,
  type Hello,
  Malformed,
  Reader,
  readList,
  readLogSummary,
  readWatermark,
  type Refusal,
  type VersionRange,
  writeList,
  Writer,
  writeLogSummary,
  writeWatermark,
} from '../../core/index.ts'

/*
 * The handshake between two peers. The side that dials sends a greeting, and the other side answers it once.
 *
 *   Greeting:    'SYNP' | lowest version | highest version | body length | body
 *   Acceptance:  'SYNA' | chosen version | 0
 *   Refusal:     'SYNA' | 0              | body length | code | message
 *
 * A greeting's body has these fields, in this order:
 *
 *   cluster    the cluster's ID
 *   from, to   the IDs of the sender and the receiver
 *   diskId     the ID of the sender's disk
 *   channel    one byte that says which channel this connection is for, or that it is a tunnel (tunnel.ts)
 *   contact    the text in which the sender publishes its name and URLs
 *   protocol   the name of the sender's engine
 *   process    the ID of the sender's process. After 0.5.0, `@` and the sender's release follow in the same text, where
 *              0.5.0 takes them for a part of the ID.
 *   lastSeen   optional: a _watermark_, which says how far the receiver's disk had progressed when the sender last
 *              heard from it. If that disk is now behind, the receiver runs on an old copy of its directory.
 *   peerUrls   optional: the sender's addresses according to its settings, followed by three constant fields
 *   logSummary optional: what the sender has decided. If the receiver has decided otherwise, the cluster has forked.
 *
 * Versions and lengths are little-endian u32, and a string begins with its length. These layouts are the same in every
 * version, so that any two versions can refuse each other with a reason. A later version may append to a body.
 *
 * After an acceptance, the dialing side sends frames (frames.ts), and the other side sends receipts (receipts.ts).
 */

/** The first message of a connection. */
export interface Greeting {
  readonly versions: VersionRange
  readonly hello: Hello
  readonly channel: Channel | 'tunnel'
  /**
   * Random for each start of a process. It distinguishes two processes that run with copies of one directory. Only a
   * peer that is too old omits it.
   */
  readonly process?: string | undefined
  /** The sender's release, such as "0.6.0". Releases up to 0.5.0 do not state it. */
  readonly release?: string | undefined
}

/** The answer of the side that was dialed. */
export type Answer = { readonly version: number } | { readonly refusal: Refusal }

/** The "version" in an answer that is a refusal. */
const refusalVersion = 0

/** The length of the four letters with which a message begins. */
const magicLength = 4
/** The length of everything before a greeting's body: the magic and three numbers. */
const greetingHeadLength = 16
/** The length of everything before an answer's body: the magic and two numbers. */
const answerHeadLength = 12
/** The greatest length of a body. It is generous, to leave space for what later versions append. */
const bodyMax = 16 * 1024
/** The greatest length of an ID, in bytes. */
const idMax = 64
/** The greatest length of a refusal's message, in bytes. */
const textMax = 900

/** The most bytes that either side sends before the frames. */
export const handshakeMax: number = greetingHeadLength + bodyMax

/** A channel is sent as its index in this list. */
const channels: readonly Greeting['channel'][] = ['urgent', 'bulk', 'snapshot', 'tunnel']

const refusalCodes: readonly Refusal['code'][] = [
  'cluster-mismatch',
  'engine-mismatch',
  'unknown-member',
  'wrong-address',
  'wrong-certificate',
  'lost-disk',
  'removed',
  'version',
  'busy',
  'running-elsewhere',
  'unknown-address',
]

/** Returns the highest version that both sides support, or undefined if there is none. */
export function commonVersion(a: VersionRange, b: VersionRange): number | undefined {
  const version = Math.min(a.highest, b.highest)
  return version >= Math.max(a.lowest, b.lowest) ? version : undefined
}

export function encodeGreeting(greeting: Greeting): Uint8Array {
  const body = new Writer(256)
  body.text(greeting.hello.cluster)
  body.text(greeting.hello.from)
  body.text(greeting.hello.to)
  body.text(greeting.hello.diskId)
  body.u8(channels.indexOf(greeting.channel))
  body.text(greeting.hello.contact)
  body.text(greeting.hello.protocol)
  writeOptionalFields(greeting, body)
  return encodeMessage('SYNP', [greeting.versions.lowest, greeting.versions.highest], body)
}

/** Each of these fields needs the ones before it. */
function writeOptionalFields({ process, release, hello }: Greeting, out: Writer): void {
  const { lastSeen, peerUrls = [], logSummary } = hello
  if (process === undefined) return
  out.text(release === undefined ? process : `${process}@${release}`)

  if (lastSeen === undefined) return
  writeWatermark(lastSeen, out)

  if (peerUrls.length === 0) return
  writeList(peerUrls, (url) => out.text(url), out)

  // Release 0.5.0 expects an account of the sender's journal next, and accepts a current one at any address. This
  // account says that the journal is under repair, so that 0.5.0 refuses an unknown address too.
  const isRepairing = true
  const settledEpoch = 0
  const runCount = 0
  out.flag(isRepairing)
  out.u32(settledEpoch)
  out.u32(runCount)

  if (logSummary !== undefined) writeLogSummary(logSummary, out)
}

export function encodeAnswer(answer: Answer): Uint8Array {
  const body = new Writer(256)
  if ('version' in answer) return encodeMessage('SYNA', [answer.version], body)

  body.text(answer.refusal.code)
  body.text(truncate(answer.refusal.message))
  return encodeMessage('SYNA', [refusalVersion], body)
}

/** Writes the magic, the numbers, and the body with its length. */
function encodeMessage(magic: string, numbers: readonly number[], body: Writer): Uint8Array {
  const out = new Writer(256)
  for (const character of magic) out.u8(character.charCodeAt(0))
  for (const number of numbers) out.u32(number)
  out.bytes(body.written)
  return out.written.slice()
}

/** Shortens a text that exceeds `textMax` bytes in UTF-8, and ends it with "...". */
function truncate(text: string): string {
  if (encodeUtf8(text).length <= textMax) return text

  // Each UTF-16 unit of a string takes at most three bytes in UTF-8, so this many units always fit.
  const unitsMax = Math.floor(textMax / 3)
  const ellipsis = '...'
  // The cut may split a surrogate pair, which `toWellFormed` repairs.
  return text.slice(0, unitsMax - ellipsis.length).toWellFormed() + ellipsis
}

/** The start of a greeting. It is read on its own, because the body is not needed if there is no common version. */
export interface GreetingHead {
  readonly versions: VersionRange
  /** The length of the whole greeting, including this head. */
  readonly length: number
}

/** Returns undefined if more bytes are needed. Throws `Malformed` as soon as the bytes cannot be a greeting. */
export function readGreetingHead(bytes: Uint8Array): GreetingHead | undefined {
  expectMagic(bytes, 'SYNP')
  if (bytes.length < greetingHeadLength) return undefined

  const input = new Reader(bytes.subarray(magicLength, greetingHeadLength))
  const lowest = input.u32()
  const highest = input.u32()
  if (lowest === 0 || lowest > highest) throw new Malformed(`invalid version range ${lowest} to ${highest}`)
  return { versions: { lowest, highest }, length: greetingHeadLength + readBodyLength(input) }
}

/** `bytes` is the whole greeting. */
export function readGreeting(bytes: Uint8Array, head: GreetingHead): Greeting {
  const input = new Reader(bytes.subarray(greetingHeadLength, head.length))
  const cluster = input.text()
  if (!/^[0-9a-f]{16}$/u.test(cluster)) throw new Malformed('a cluster ID must have 16 hexadecimal digits')

  const from = readId(input, 'sender')
  const to = readId(input, 'receiver')
  const diskId = readId(input, 'disk')
  const channelIndex = input.u8()
  const channel = channels[channelIndex]
  if (channel === undefined) throw new Malformed(`unknown channel ${channelIndex}`)
  const contact = input.text()
  const protocol = readId(input, 'engine')
  const greeting = { versions: head.versions, hello: { cluster, from, to, diskId, protocol, contact }, channel }

  // The optional fields follow.
  const bodyLength = head.length - greetingHeadLength
  const isAtEnd = (): boolean => input.at === bodyLength
  if (isAtEnd()) return greeting

  const [process, release] = readId(input, 'process').split('@')
  const sender = release === undefined ? { process } : { process, release }
  if (isAtEnd()) return { ...greeting, ...sender }

  const hello = { ...greeting.hello, lastSeen: readWatermark(input) }
  if (isAtEnd()) return { ...greeting, hello, ...sender }

  // An empty text takes the 4 bytes of its length.
  const urlBytesMin = 4
  const peerUrls = readList(input, urlBytesMin, () => input.text())
  skipJournalAccount(input)
  if (isAtEnd()) return { ...greeting, hello: { ...hello, peerUrls }, ...sender }

  return { ...greeting, hello: { ...hello, peerUrls, logSummary: readLogSummary(input) }, ...sender }
}

/** Skips a flag, an epoch and a list of runs, which only release 0.5.0 fills in. A run takes 4 + 4 + 8 bytes. */
function skipJournalAccount(input: Reader): void {
  const runBytes = 16
  input.flag()
  input.u32()
  readList(input, runBytes, () => [input.u32(), input.u32(), input.u53()])
}

/** Returns undefined if more bytes are needed. Throws `Malformed` as soon as the bytes cannot be an answer. */
export function readAnswer(bytes: Uint8Array): { answer: Answer; length: number } | undefined {
  expectMagic(bytes, 'SYNA')
  if (bytes.length < answerHeadLength) return undefined

  const head = new Reader(bytes.subarray(magicLength, answerHeadLength))
  const version = head.u32()
  const length = answerHeadLength + readBodyLength(head)
  if (bytes.length < length) return undefined
  if (version !== refusalVersion) return { answer: { version }, length }

  const body = new Reader(bytes.subarray(answerHeadLength, length))
  const codeText = body.text()
  const code = refusalCodes.find((known) => known === codeText)
  const reason = body.text()
  // A later version may have other codes. They are treated as 'busy', which is a temporary refusal.
  const refusal: Refusal =
    code === undefined ? { code: 'busy', message: `${reason} (${codeText})` } : { code, message: reason }
  return { answer: { refusal }, length }
}

/** Throws unless the bytes that have arrived so far match the beginning of `magic`. */
function expectMagic(bytes: Uint8Array, magic: string): void {
  for (let i = 0; i < Math.min(magic.length, bytes.length); i++) {
    if (bytes[i] !== magic.charCodeAt(i)) throw new Malformed(`it begins with ${printable(bytes)} instead of ${magic}`)
  }
}

/** Quotes the first eight bytes for an error message, with a dot for each one that is not printable ASCII. */
function printable(bytes: Uint8Array): string {
  const text = Array.from(bytes.subarray(0, 8), (byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : '.'))
  return JSON.stringify(text.join(''))
}

function readBodyLength(input: Reader): number {
  const length = input.u32()
  if (length > bodyMax) throw new Malformed(`a body of ${length} bytes exceeds the limit of ${bodyMax}`)
  return length
}

/** Reads a string, after checking that its length is valid for an ID. `whose` is for the error message. */
function readId(input: Reader, whose: string): string {
  const bytes = input.u32()
  if (bytes === 0 || bytes > idMax) throw new Malformed(`the ${whose}'s ID has ${bytes} bytes, expected 1 to ${idMax}`)

  // Step back over the u32 length, because `text` reads it again.
  input.at -= 4
  return input.text()
}
