import { once } from 'node:events'
import {
  isError,
  type Introduction,
  isSameMembership,
  Malformed,
  Reader,
  readMembership,
  tlsFailure,
  Writer,
  writeMembership,
} from '../../core/index.ts'
import type { Address } from '../../member/index.ts'
import { startTimeout } from '../../platform/index.ts'
import { dialPeer, membershipProblem, type PeerTls } from './authentication.ts'

/**
 * The request with which a joining process, which knows only the addresses of seed peers, learns the cluster's
 * membership. It connects to a peer address, sends a question, and gets one answer:
 *
 * - question: `'SYNQ'`, u32 version
 * - answer: `'SYNI'`, u32 version (0 if the membership is not known yet), u32 length, and a body that is empty or has
 *   cluster, decided, membership and protocol
 */
const question = 'SYNQ'
const answer = 'SYNI'
const version = 2
const questionLength = 8
const answerHead = 12
/** More than a membership of thousands needs. */
const bodyMax = 4 * 1024 * 1024

function head(magic: string, ...numbers: readonly number[]): Writer {
  const out = new Writer(256)
  for (const character of magic) out.u8(character.charCodeAt(0))
  for (const number of numbers) out.u32(number)
  return out
}

/** Whether the connection begins with a question instead of a greeting. Returns undefined if more bytes are needed. */
export function isQuestion(bytes: Uint8Array): boolean | undefined {
  for (let i = 0; i < Math.min(question.length, bytes.length); i++) {
    if (bytes[i] !== question.charCodeAt(i)) return false
  }
  return bytes.length < questionLength ? undefined : true
}

export function encodeIntroduction(introduction: Introduction | undefined): Uint8Array {
  const body = new Writer(1024)
  if (introduction !== undefined) {
    body.text(introduction.cluster)
    body.u53(introduction.decided)
    writeMembership(introduction.membership, body)
    body.text(introduction.protocol)
  }
  const out = head(answer, introduction === undefined ? 0 : version)
  out.bytes(body.control.subarray(0, body.length))
  return out.control.slice(0, out.length)
}

/** Returns undefined if more bytes are needed. Throws `Malformed` for invalid bytes. */
export function readIntroduction(bytes: Uint8Array): { readonly said: Introduction | undefined } | undefined {
  for (let i = 0; i < Math.min(answer.length, bytes.length); i++) {
    if (bytes[i] !== answer.charCodeAt(i)) throw new Malformed('the process at this address is not a Synod peer')
  }
  if (bytes.length < answerHead) return undefined
  const input = new Reader(bytes.subarray(answer.length))
  const spoken = input.u32()
  if (spoken !== 0 && spoken !== version)
    throw new Malformed(`it responds in version ${spoken}, but this release supports version ${version}`)
  const length = input.u32()
  if (length > bodyMax) throw new Malformed(`a response of ${length} bytes exceeds the limit of ${bodyMax}`)
  if (bytes.length < answerHead + length) return undefined
  if (spoken === 0) return { said: undefined }
  const body = new Reader(bytes.subarray(answerHead, answerHead + length))
  const [cluster, decided, membership] = [body.text(), body.u53(), readMembership(body)]
  return { said: { cluster, protocol: body.text(), decided, membership } }
}

/** Returns the responses on which at least `witnesses` seeds agree. */
export function saidBy(witnesses: number, answers: readonly Introduction[]): readonly Introduction[] {
  return answers.filter(({ cluster, protocol, membership }) => {
    const same = answers.filter(
      (one) => one.cluster === cluster && one.protocol === protocol && isSameMembership(one.membership, membership),
    )
    return same.length >= witnesses
  })
}

/**
 * Asks the member at this address for the members of its cluster. Rejects with an `Error` whose message says why there
 * was no answer. The connection, the TLS handshake and the response each take a round trip, and each has `timeoutMs`.
 */
export async function askForIntroduction(address: Address, timeoutMs: number, tls?: PeerTls): Promise<Introduction> {
  const { socket, ready } = dialPeer(address, tls)
  const timer = startTimeout(() => socket.destroy(new Error(`no response within ${timeoutMs} ms`)), timeoutMs)
  for (const step of ['connect', 'secureConnect']) socket.once(step, () => timer.refresh())
  try {
    await once(socket, ready)
    const outsider = address.secure && tls !== undefined ? membershipProblem(socket, tls) : undefined
    if (outsider !== undefined) throw new Error(`the process at this address is not a member: ${outsider}`)
    socket.write(head(question, version).control.slice(0, questionLength))
    let heard: Uint8Array = new Uint8Array(0)
    for await (const chunk of socket) {
      heard = Buffer.concat([heard, chunk as Uint8Array])
      const read = readIntroduction(heard)
      if (read === undefined) continue
      if (read.said === undefined) throw new Error('it is still starting')
      return read.said
    }
    throw new Error('it closed the connection')
  } catch (error) {
    const why = isError(error) ? tlsFailure(error) : undefined
    throw why === undefined ? error : new Error(why, { cause: error })
  } finally {
    clearTimeout(timer)
    socket.destroy()
  }
}
