/**
 * With `execution: 'leader'`, a member forwards its commands to the leader as `Requests`, and the leader may respond
 * with a `Refusal`. No message carries a command's outcome: the member reads that from the log. See "Forwarded
 * commands" in docs/contribute/formats.md.
 *
 * @module
 */
import { Malformed, Reader, Rejected, type Term, type Writer } from '../../core/index.ts'
import { readCommand, readTexts, writeCommand, writeTexts, type CommandOperation } from '../../machine/index.ts'
import { readFailure, writeFailure } from '../clients/failures.ts'
import type { FieldUse } from './field-use.ts'

export interface Requests {
  readonly type: 'requests'
  /** Only the leader of this term may run or refuse them. */
  readonly term: Term
  /** Numbers the messages of the sender's process. A refusal repeats it, to say which attempt of a call it refuses. */
  readonly attempt: number
  /** The newest version of the machine that the sender's code has. */
  readonly codeVersion: number
  readonly requests: readonly Request[]
}

export interface Request {
  readonly command: CommandOperation
  /** For how many more milliseconds the caller waits. */
  readonly timeLeft: number
  /**
   * The encoded command before its validation, for the leader's own schema. Undefined if no schema may check it again.
   */
  readonly unvalidated: string | undefined
  /** What the sender's code does with the input. Undefined if it lacks the command. */
  readonly use: FieldUse | undefined
}

/** One attempt of a call will never be applied. */
export interface Refusal {
  readonly type: 'refusal'
  readonly session: number
  readonly sequence: number
  readonly attempt: number
  readonly reason: Rejected
}

const kinds = { requests: 1, refusal: 2 } as const

/** How a request encodes `unvalidated`: it has none, it is the same as the command's text, or its own text follows. */
const unvalidatedForms = { none: 0, same: 1, follows: 2 } as const

/**
 * Writes the beginning of a `Requests` message. Add each request with `writeRequest`: they fill the rest of the
 * message.
 */
export function beginRequests(out: Writer, { term, attempt, codeVersion }: Omit<Requests, 'type' | 'requests'>): void {
  out.u8(kinds.requests)
  out.u53(term)
  out.u53(attempt)
  out.u53(codeVersion)
}

export function writeRequest(out: Writer, { command, timeLeft, unvalidated, use }: Request): void {
  writeCommand(out, command)
  out.u53(timeLeft)

  if (unvalidated === undefined) out.u8(unvalidatedForms.none)
  else if (unvalidated === command.text) out.u8(unvalidatedForms.same)
  else {
    out.u8(unvalidatedForms.follows)
    out.text(unvalidated)
  }

  out.flag(use !== undefined)
  if (use === undefined) return
  writeTexts(out, use.dropped)
  writeTexts(out, use.named)
}

export function writeRefusal(out: Writer, { session, sequence, attempt, reason }: Refusal): void {
  out.u8(kinds.refusal)
  out.u53(session)
  out.u53(sequence)
  out.u53(attempt)
  out.text(writeFailure(reason))
}

/** Throws `Malformed`. */
export function readMessage(bytes: Uint8Array): Requests | Refusal {
  const input = new Reader(bytes)
  const kind = input.u8()

  if (kind === kinds.requests) return readRequests(input)
  if (kind === kinds.refusal) return readRefusal(input)
  throw new Malformed(`a message has the unknown kind ${kind}`)
}

function readRequests(input: Reader): Requests {
  const head = { term: input.u53(), attempt: input.u53(), codeVersion: input.u53() }

  const requests: Request[] = []
  while (input.at < input.end) requests.push(readRequest(input))
  return { type: 'requests', ...head, requests }
}

function readRequest(input: Reader): Request {
  const command = readCommand(input)
  const timeLeft = input.u53()
  const unvalidated = readUnvalidated(input, command)
  const use = input.flag() ? { dropped: readTexts(input), named: readTexts(input) } : undefined
  return { command, timeLeft, unvalidated, use }
}

function readUnvalidated(input: Reader, { text }: CommandOperation): string | undefined {
  const form = input.u8()

  if (form === unvalidatedForms.none) return undefined
  if (form === unvalidatedForms.same) return text
  if (form === unvalidatedForms.follows) return input.text()
  throw new Malformed(`a request has the unknown form ${form}`)
}

function readRefusal(input: Reader): Refusal {
  const call = { session: input.u53(), sequence: input.u53(), attempt: input.u53() }
  const reason = readFailure(input.text())
  input.done()

  if (!(reason instanceof Rejected)) throw new Malformed('a refusal leaves its outcome open')
  return { type: 'refusal', ...call, reason }
}
