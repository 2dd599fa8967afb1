/**
 * A member forwards its commands to the leader as `Requests`, and the leader may respond with a `Refusal`. No message
 * carries a command's outcome: the member reads that from the log. The other messages deal with slow commands. See
 * "Forwarded commands" in docs/contribute/formats.md.
 *
 * @module
 */
import { Malformed, Reader, Rejected, type Term, type Writer } from '../../core/index.ts'
import { readCommand, readTexts, writeCommand, writeTexts, type CommandOperation } from '../../machine/index.ts'
import { readFailure, writeFailure } from '../base/failures.ts'

/** The commands that a member sends to the leader in one message. */
export interface Requests {
  readonly type: 'requests'
  /** Only the leader of this term may run or refuse the commands. */
  readonly term: Term
  /**
   * The number of this message in the sender's incarnation. A command may be sent in several messages, and a
   * refusal uses this number to say which of those attempts it refuses.
   */
  readonly attempt: number
  /** The newest version of the user's state machine that the sender's code has. */
  readonly codeVersion: number
  /** Whether an earlier leader has had some of these commands, and may have been lost because one of them is slow. */
  readonly isSuspect: boolean
  readonly requests: readonly Request[]
}

/**
 * One forwarded command. The sender has already validated its input with the schema in the sender's code. During a
 * deployment, the leader may have other code, so it gets what it needs to check the input against its own.
 */
export interface Request {
  /** The command. Its `text` has the input as the sender's schema has returned it, with any defaults filled in. */
  readonly command: CommandOperation
  /** For how many more milliseconds the caller waits. */
  readonly timeLeft: number
  /**
   * The encoded command as the caller gave it, for the leader's schema. Undefined if it must not be validated again.
   */
  readonly unvalidated: string | undefined
  /**
   * Which fields of the input the sender's code uses, so that the leader notices if its own code would ignore one.
   * Undefined if the sender's code does not declare the command.
   */
  readonly use: FieldUse | undefined
}

/** What a member's code does with the fields of a command's input. */
export interface FieldUse {
  /** The paths of the fields that the schema removes. Array indexes are left out: `items[3].note` is `items.note`. */
  readonly dropped: readonly string[]
  /** The names of the remaining fields that the source of the command's function mentions. */
  readonly named: readonly string[]
}

/**
 * The leader's promise that one attempt of a call will never be applied. `session` and `sequence` identify the call.
 */
export interface Refusal {
  readonly type: 'refusal'
  readonly session: number
  readonly sequence: number
  readonly attempt: number
  readonly reason: Rejected
}

/** The leader asks its followers to wait for it for `duration` milliseconds. With 0, it ends the pause. */
export interface Pause {
  readonly type: 'pause'
  readonly term: Term
  /** Rises with each new announcement in the leader's incarnation. */
  readonly id: number
  readonly duration: number
}

/** A follower's response to a `Pause`. */
export interface PauseAccepted {
  readonly type: 'pauseAccepted'
  readonly term: Term
  readonly id: number
}

/** A leader's report that a timer's command has exceeded `commandTimeLimit`, and that its run was discarded. */
export interface Overrun {
  readonly type: 'overrun'
  /** The timer's name, and when it was due. */
  readonly name: string
  readonly time: number
  /** The ID with which the leader has recorded its attempt. */
  readonly executor: number
  readonly tookMs: number
}

export type Message = Requests | Refusal | Pause | PauseAccepted | Overrun

/** The first byte of a message. */
const kinds = { requests: 1, refusal: 2, suspectRequests: 3, pause: 4, pauseAccepted: 5, overrun: 6 } as const

/** The byte that says how a request encodes `unvalidated`. */
const unvalidatedForms = {
  none: 0,
  /** Validation has not changed the command, so the text is not repeated. */
  same: 1,
  /** The text follows this byte. */
  follows: 2,
} as const

/**
 * Writes the header of a `Requests` message. The caller then adds each request with `writeRequest`. There is no count:
 * the requests simply fill the rest of the message.
 */
export function beginRequests(out: Writer, header: Omit<Requests, 'type' | 'requests'>): void {
  const { term, attempt, codeVersion, isSuspect } = header
  out.u8(isSuspect ? kinds.suspectRequests : kinds.requests)
  out.u53(term)
  out.u53(attempt)
  out.u53(codeVersion)
}

export function writeRequest(out: Writer, { command, timeLeft, unvalidated, use }: Request): void {
  writeCommand(out, command)
  out.u53(timeLeft)
  writeUnvalidated(out, unvalidated, command)

  out.flag(use !== undefined)
  if (use === undefined) return
  writeTexts(out, use.dropped)
  writeTexts(out, use.named)
}

function writeUnvalidated(out: Writer, unvalidated: string | undefined, { text }: CommandOperation): void {
  if (unvalidated === undefined) {
    out.u8(unvalidatedForms.none)
  } else if (unvalidated === text) {
    out.u8(unvalidatedForms.same)
  } else {
    out.u8(unvalidatedForms.follows)
    out.text(unvalidated)
  }
}

export function writeRefusal(out: Writer, { session, sequence, attempt, reason }: Refusal): void {
  out.u8(kinds.refusal)
  out.u53(session)
  out.u53(sequence)
  out.u53(attempt)
  out.text(writeFailure(reason))
}

export function writePause(out: Writer, { term, id, duration }: Omit<Pause, 'type'>): void {
  out.u8(kinds.pause)
  out.u53(term)
  out.u53(id)
  out.u53(duration)
}

export function writePauseAccepted(out: Writer, { term, id }: Omit<PauseAccepted, 'type'>): void {
  out.u8(kinds.pauseAccepted)
  out.u53(term)
  out.u53(id)
}

export function writeOverrun(out: Writer, { name, time, executor, tookMs }: Omit<Overrun, 'type'>): void {
  out.u8(kinds.overrun)
  out.text(name)
  out.u53(time)
  out.u53(executor)
  out.u53(tookMs)
}

/** Decodes a message of any kind. Throws `Malformed` if it is invalid. */
export function readMessage(bytes: Uint8Array): Message {
  const input = new Reader(bytes)
  const message = readFields(input, input.u8())
  input.done()
  return message
}

function readFields(input: Reader, kind: number): Message {
  switch (kind) {
    case kinds.requests:
    case kinds.suspectRequests:
      return readRequests(input, kind === kinds.suspectRequests)
    case kinds.refusal:
      return readRefusal(input)
    case kinds.pause:
      return { type: 'pause', term: input.u53(), id: input.u53(), duration: input.u53() }
    case kinds.pauseAccepted:
      return { type: 'pauseAccepted', term: input.u53(), id: input.u53() }
    case kinds.overrun:
      return { type: 'overrun', name: input.text(), time: input.u53(), executor: input.u53(), tookMs: input.u53() }
    default:
      throw new Malformed(`a message has the unknown kind ${kind}`)
  }
}

function readRequests(input: Reader, isSuspect: boolean): Requests {
  const header = { term: input.u53(), attempt: input.u53(), codeVersion: input.u53(), isSuspect }

  const requests: Request[] = []
  while (input.at < input.end) requests.push(readRequest(input))
  return { type: 'requests', ...header, requests }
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

  if (!(reason instanceof Rejected)) throw new Malformed('a refusal leaves its outcome open')
  return { type: 'refusal', ...call, reason }
}
