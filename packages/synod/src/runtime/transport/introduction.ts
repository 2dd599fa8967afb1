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
 */

const questionMagic = 'SYNQ'
const answerMagic = 'SYNI'
const version = 2
/** The "version" in the answer of a seed that is still starting. */
const stillStarting = 0
const questionLength = 8
/** The length of everything before an answer's body. */
const answerHeadLength = 12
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

/**
 * Decodes a seed's answer. Returns undefined if more bytes are needed. In a complete answer, `said` is the seed's
 * introduction, or undefined if the seed is still starting. Throws `Malformed`.
 */
export function readIntroduction(bytes: Uint8Array): { readonly said: Introduction | undefined } | undefined {
  for (let i = 0; i < Math.min(answerMagic.length, bytes.length); i++) {
    if (bytes[i] !== answerMagic.charCodeAt(i)) throw new Malformed('the process at this address is not a Synod peer')
  }
  if (bytes.length < answerHeadLength) return undefined

  const input = new Reader(bytes.subarray(answerMagic.length))
  const answerVersion = input.u32()
  if (answerVersion !== stillStarting && answerVersion !== version)
    throw new Malformed(`it responds in version ${answerVersion}, but this release supports version ${version}`)

  const length = input.u32()
  if (length > bodyLengthMax) throw new Malformed(`a response of ${length} bytes exceeds the limit of ${bodyLengthMax}`)
  if (bytes.length < answerHeadLength + length) return undefined
  if (answerVersion === stillStarting) return { said: undefined }

  const body = new Reader(bytes.subarray(answerHeadLength, answerHeadLength + length))
  const cluster = body.text()
  const decided = body.u53()
  const membership = readMembership(body)
  const protocol = body.text()
  return { said: { cluster, protocol, decided, membership } }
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
  return askWithKey(address, timeoutMs, tls, 0)
}

/** With a list of secrets, this offers the one at `keyIndex`, and then the later ones if the member refuses it. */
async function askWithKey(
  address: Address,
  timeoutMs: number,
  tls: PeerSecurity | undefined,
  keyIndex: number,
): Promise<Introduction> {
  const { socket, ready } = dialPeer(address, tls, keyIndex)
  const timer = startTimeout(() => socket.destroy(new Error(`no response within ${timeoutMs} ms`)), timeoutMs)
  for (const step of ['connect', 'secureConnect']) socket.once(step, () => timer.refresh())

  try {
    await once(socket, ready)
    const hasCertificate = address.secure && tls !== undefined && !isSecret(tls)
    const problem = hasCertificate ? membershipProblem(socket, tls) : undefined
    if (problem !== undefined) throw new Error(`the process at this address is not a member: ${problem}`)
    socket.write(writeHead(questionMagic, version).control.slice(0, questionLength))

    // Read until the answer is complete.
    let received: Uint8Array = new Uint8Array(0)
    for await (const chunk of socket) {
      received = Buffer.concat([received, chunk as Uint8Array])
      const tlsProblem = tlsRequiredProblem(received)
      if (tlsProblem !== undefined) throw new Error(tlsProblem)

      const answer = readIntroduction(received)
      if (answer === undefined) continue

      if (answer.said === undefined) throw new Error('it is still starting')
      return answer.said
    }
    throw new Error('it closed the connection')
  } catch (error) {
    if (!isError(error)) throw error
    if (isSecret(tls) && shouldOfferNextKey(error, tls, keyIndex))
      return askWithKey(address, timeoutMs, tls, keyIndex + 1)

    // OpenSSL's errors are cryptic. `dialFailure` explains those that it knows.
    const tlsProblem = dialFailure(error, tls)
    throw tlsProblem === undefined ? error : new Error(tlsProblem, { cause: error })
  } finally {
    clearTimeout(timer)
    socket.destroy()
  }
}
