/**
 * The messages with which a member gives its writes to the leader. None carries a result, which the member reads from the
 * log. See "Forwarded writes" in docs/contribute/formats.md.
 *
 * @module
 */
import { Malformed, Reader, Writer } from '../../core/index.ts'

/** The number of a call in the session of its member. See `CallIdentity`. */
export interface CallNumber {
  readonly session: number
  readonly sequence: number
  readonly lowest: number
}

/** The version of the descriptions. A leader returns the writes of a bundle that has another one. */
export const version = '3'

/** Writes that must be applied in this order. The descriptions are JSON texts. */
export interface Bundle {
  readonly type: 'bundle'
  readonly version: string
  readonly writes: readonly { readonly call: CallNumber; readonly description: string }[]
}

/** Says that the member should run this write itself. The leader has dropped the later writes of its bundle too. */
export interface Returned {
  readonly type: 'returned'
  readonly call: CallNumber
}

export type ForwardingMessage = Bundle | Returned

/** The first byte of a message. Lower numbers belong to the messages about commands. */
const kinds = { bundle: 32, returned: 33 } as const

export function isForwardingMessage(bytes: Uint8Array): boolean {
  return bytes[0] === kinds.bundle || bytes[0] === kinds.returned
}

export function encodeForwardingMessage(message: ForwardingMessage): Uint8Array {
  const out = new Writer()
  out.u8(kinds[message.type])

  if (message.type === 'returned') {
    writeCall(out, message.call)
    return out.written
  }

  out.text(message.version)
  out.u32(message.writes.length)
  for (const { call, description } of message.writes) {
    writeCall(out, call)
    out.text(description)
  }
  return out.written
}

/** Throws `Malformed`. */
export function decodeForwardingMessage(bytes: Uint8Array): ForwardingMessage {
  const input = new Reader(bytes)
  const kind = input.u8()
  if (kind === kinds.returned) return { type: 'returned', call: readCall(input) }
  if (kind !== kinds.bundle) throw new Malformed(`a message about writes has the unknown kind ${kind}`)

  const sentVersion = input.text()
  const writes = Array.from({ length: input.count(1) }, () => ({ call: readCall(input), description: input.text() }))
  return { type: 'bundle', version: sentVersion, writes }
}

function writeCall(out: Writer, { session, sequence, lowest }: CallNumber): void {
  out.u53(session)
  out.u53(sequence)
  out.u53(lowest)
}

function readCall(input: Reader): CallNumber {
  return { session: input.u53(), sequence: input.u53(), lowest: input.u53() }
}
