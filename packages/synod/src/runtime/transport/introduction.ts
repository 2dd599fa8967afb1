import { once } from 'node:events'
import {
  isError,
  type Introduction,
  isSameMembership,
  Malformed,
  Reader,
  readMembership,
  Writer,
  writeMembership,
} from '../../core/index.ts'
import type { Address } from '../../member/index.ts'
import { startTimeout } from '../../platform/index.ts'
import { shouldOfferNextKey } from '../tls/secret-handshake.ts'
import { isSecret } from '../tls/secrets.ts'
import { dialFailure, dialPeer, tlsRequiredProblem } from './dial.ts'
import { membershipProblem } from './member-certificate.ts'
import type { PeerSecurity } from './tls-settings.ts'

/*
 * A process that wants to join a cluster knows only the peer addresses of some members, called seeds. To learn the
 * cluster's membership, it connects to a seed, sends a question, and gets one answer:
 *
 * - The question is `'SYNQ'` and a u32 version.
 * - The answer is `'SYNI'`, a u32 version, the u32 length of the body, and the body.
 *
 * The body is the seed's _introduction_: the cluster's ID, the commit index (`decided`), the membership, and the name
 * of the consensus engine (`protocol`). A seed that is still starting answers with version 0 and an empty body.
 *
 * A question in version 3 is an _inquiry_. It has a length and a body too, and the transport looks into neither body. A
 * seed that takes no inquiries, as no earlier release does, answers with its introduction.
 */

const questionMagic = 'SYNQ'
const answerMagic = 'SYNI'
const version = 2
const inquiryVersion = 3
/** The "version" in the answer of a seed that is still starting. */
const stillStarting = 0
const questionLength = 8
/** The length of everything before the body of an answer or an inquiry. */
const headLength = 12
const inquiryLengthMax = 2048
/** The greatest length of an answer's body. It is more than a membership of thousands needs. */
const bodyLengthMax = 4 * 1024 * 1024

/** Starts a message with its magic and some u32 numbers. */
function writeHead(magic: string, ...numbers: readonly number[]): Writer {
  const out = new Writer(256)
  for (const character of magic) out.u8(character.charCodeAt(0))
  for (const number of numbers) out.u32(number)
  return out
}

/**
 * Whether the first bytes of a connection are a question. If they are not, they should be a member's normal handshake.
 * Returns undefined if more bytes are needed.
 */
export function isQuestion(bytes: Uint8Array): boolean | undefined {
  for (let i = 0; i < Math.min(questionMagic.length, bytes.length); i++) {
    if (bytes[i] !== questionMagic.charCodeAt(i)) return false
  }
  return bytes.length < questionLength ? undefined : true
}

/** Encodes the answer. `introduction` is undefined if this member is still starting. */
export function encodeIntroduction(introduction: Introduction | undefined): Uint8Array {
  const body = new Writer(1024)
  if (introduction !== undefined) {
    body.text(introduction.cluster)
    body.u53(introduction.decided)
    writeMembership(introduction.membership, body)
    body.text(introduction.protocol)
  }

  const out = writeHead(answerMagic, introduction === undefined ? stillStarting : version)
  // `bytes` writes the body's length, and then the body.
  out.bytes(body.written)
  return out.written.slice()
}

/** Whether a complete question is the start of an inquiry. */
export function isInquiry(question: Uint8Array): boolean {
  return new Reader(question.subarray(questionMagic.length)).u32() === inquiryVersion
}

/** Returns an inquiry's body, or undefined if more bytes are needed. Throws `Malformed`. */
export function readInquiry(bytes: Uint8Array): Uint8Array | undefined {
  return readBody(bytes, inquiryLengthMax)
}

/** Encodes the answer to an inquiry. `body` is undefined if this member is still starting. */
export function encodeInquiryAnswer(body: Uint8Array | undefined): Uint8Array {
  return body === undefined ? encodeIntroduction(undefined) : withBody(answerMagic, body)
}

function withBody(magic: string, body: Uint8Array): Uint8Array {
  const out = writeHead(magic, inquiryVersion)
  out.bytes(body)
  return out.written.slice()
}

function readBody(bytes: Uint8Array, lengthMax: number): Uint8Array | undefined {
  if (bytes.length < headLength) return undefined

  const length = new Reader(bytes.subarray(questionLength)).u32()
  if (length > lengthMax) throw new Malformed(`a message of ${length} bytes exceeds the limit of ${lengthMax}`)
  return bytes.length < headLength + length ? undefined : bytes.subarray(headLength, headLength + length)
}

/** A complete answer. `said` is undefined if the seed is still starting. */
interface Answer<Said> {
  readonly said: Said | undefined
}

/** Returns the version in which a seed answers, or undefined if more bytes are needed. Throws `Malformed`. */
function readAnswerVersion(bytes: Uint8Array): number | undefined {
  for (let i = 0; i < Math.min(answerMagic.length, bytes.length); i++) {
    if (bytes[i] !== answerMagic.charCodeAt(i)) throw new Malformed('the process at this address is not a Synod peer')
  }
  return bytes.length < headLength ? undefined : new Reader(bytes.subarray(answerMagic.length)).u32()
}

/** Decodes a seed's answer. Returns undefined if more bytes are needed. Throws `Malformed`. */
export function readIntroduction(bytes: Uint8Array): Answer<Introduction> | undefined {
  const answerVersion = readAnswerVersion(bytes)
  if (answerVersion === undefined) return undefined
  if (answerVersion !== stillStarting && answerVersion !== version)
    throw new Malformed(`it responds in version ${answerVersion}, but this release supports version ${version}`)

  const bodyBytes = readBody(bytes, bodyLengthMax)
  if (bodyBytes === undefined) return undefined
  if (answerVersion === stillStarting) return { said: undefined }

  const body = new Reader(bodyBytes)
  const cluster = body.text()
  const decided = body.u53()
  const membership = readMembership(body)
  const protocol = body.text()
  return { said: { cluster, protocol, decided, membership } }
}

/** Like `readIntroduction`, for the answer to an inquiry. */
function readInquiryAnswer(bytes: Uint8Array): Answer<Uint8Array | Introduction> | undefined {
  if (readAnswerVersion(bytes) !== inquiryVersion) return readIntroduction(bytes)

  const said = readBody(bytes, bodyLengthMax)
  return said && { said }
}

/**
 * Returns those answers that at least `witnesses` seeds have given, counting answers as equal if they have the same
 * cluster, engine and membership. This keeps a lying seed from misleading a joining process.
 */
export function saidBy(witnesses: number, answers: readonly Introduction[]): readonly Introduction[] {
  return answers.filter(({ cluster, protocol, membership }) => {
    const agreeing = answers.filter(
      (other) =>
        other.cluster === cluster && other.protocol === protocol && isSameMembership(other.membership, membership),
    )
    return agreeing.length >= witnesses
  })
}

/**
 * Asks the member at this address for the members of its cluster. Rejects with an `Error` whose message says why there
 * was no answer. The timeout applies to each step separately: connecting, the TLS handshake, and the answer.
 */
export async function askForIntroduction(
  address: Address,
  timeoutMs: number,
  tls?: PeerSecurity,
): Promise<Introduction> {
  const question = writeHead(questionMagic, version).control.slice(0, questionLength)
  return ask(address, timeoutMs, tls, { question, readAnswer: readIntroduction })
}

/** Like `askForIntroduction`, but sends an inquiry. A peer that takes none answers with its introduction. */
export async function inquire(
  address: Address,
  timeoutMs: number,
  tls: PeerSecurity | undefined,
  { body, signal }: { readonly body: Uint8Array; readonly signal: AbortSignal | undefined },
): Promise<Uint8Array | Introduction> {
  const question = withBody(questionMagic, body)
  return ask(address, timeoutMs, tls, { question, readAnswer: readInquiryAnswer, signal })
}

interface Exchange<Said> {
  readonly question: Uint8Array
  readonly readAnswer: (received: Uint8Array) => Answer<Said> | undefined
  readonly signal?: AbortSignal | undefined
}

/** With a list of secrets, this offers the one at `keyIndex`, and then the later ones if the member refuses it. */
async function ask<Said>(
  address: Address,
  timeoutMs: number,
  tls: PeerSecurity | undefined,
  exchange: Exchange<Said>,
  keyIndex = 0,
): Promise<Said> {
  const { question, readAnswer, signal } = exchange
  signal?.throwIfAborted()

  const { socket, ready } = dialPeer(address, tls, keyIndex)
  const timer = startTimeout(() => socket.destroy(new Error(`no response within ${timeoutMs} ms`)), timeoutMs)
  for (const step of ['connect', 'secureConnect']) socket.once(step, () => timer.refresh())

  const abort = (): void => void socket.destroy(new Error('the question was canceled'))
  signal?.addEventListener('abort', abort)

  try {
    await once(socket, ready)
    const hasCertificate = address.secure && tls !== undefined && !isSecret(tls)
    const problem = hasCertificate ? membershipProblem(socket, tls) : undefined
    if (problem !== undefined) throw new Error(`the process at this address is not a member: ${problem}`)
    socket.write(question)

    // Read until the answer is complete.
    let received: Uint8Array = new Uint8Array(0)
    for await (const chunk of socket) {
      received = Buffer.concat([received, chunk as Uint8Array])
      const tlsProblem = tlsRequiredProblem(received)
      if (tlsProblem !== undefined) throw new Error(tlsProblem)

      const answer = readAnswer(received)
      if (answer === undefined) continue

      if (answer.said === undefined) throw new Error('it is still starting')
      return answer.said
    }
    throw new Error('it closed the connection')
  } catch (error) {
    if (!isError(error)) throw error
    if (isSecret(tls) && shouldOfferNextKey(error, tls, keyIndex))
      return ask(address, timeoutMs, tls, exchange, keyIndex + 1)

    // OpenSSL's errors are cryptic. `dialFailure` explains those that it knows.
    const tlsProblem = dialFailure(error, tls)
    throw tlsProblem === undefined ? error : new Error(tlsProblem, { cause: error })
  } finally {
    signal?.removeEventListener('abort', abort)
    clearTimeout(timer)
    socket.destroy()
  }
}
