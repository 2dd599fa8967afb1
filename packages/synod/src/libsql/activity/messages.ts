/**
 * The messages with which members list and stop each other's statements. Release 0.5.0 ignores them. See "Running
 * statements" in docs/contribute/formats.md.
 *
 * @module
 */
import { Reader, Writer } from '../../core/index.ts'
import type { RunningStatement } from '../../replicate/admin/running-statements.ts'

/** `call` is a number that the asking member chooses, and that the response repeats. */
export type ActivityMessage =
  | { readonly type: 'list'; readonly call: number }
  | { readonly type: 'stop'; readonly call: number; readonly id: string }
  /** The response to both. After `stop`, it has only the statement that was stopped, if any. */
  | { readonly type: 'statements'; readonly call: number; readonly statements: readonly RunningStatement[] }

/** The first byte of a message. Lower numbers belong to the messages about commands, writes and the archive. */
const kinds = { list: 64, stop: 65, statements: 66 } as const

export function isActivityMessage([kind]: Uint8Array): boolean {
  return kind === kinds.list || kind === kinds.stop || kind === kinds.statements
}

export function encodeActivityMessage(message: ActivityMessage): Uint8Array {
  const out = new Writer()
  out.u8(kinds[message.type])
  out.u53(message.call)

  if (message.type === 'stop') out.text(message.id)
  if (message.type !== 'statements') return out.written

  out.u32(message.statements.length)
  for (const { id, kind, seconds, sql } of message.statements) {
    out.text(id)
    out.text(kind)
    out.u53(Math.round(seconds * 1000))
    out.text(sql.toWellFormed())
  }
  return out.written
}

/** The bytes must pass `isActivityMessage`. Throws `Malformed`. */
export function decodeActivityMessage(bytes: Uint8Array): ActivityMessage {
  const input = new Reader(bytes)
  const kind = input.u8()
  const call = input.u53()

  if (kind === kinds.list) return { type: 'list', call }
  if (kind === kinds.stop) return { type: 'stop', call, id: input.text() }
  return { type: 'statements', call, statements: Array.from({ length: input.count(1) }, () => readStatement(input)) }
}

function readStatement(input: Reader): RunningStatement {
  return { id: input.text(), kind: input.text(), seconds: input.u53() / 1000, sql: input.text() }
}
