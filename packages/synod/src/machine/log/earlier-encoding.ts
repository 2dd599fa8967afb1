/**
 * Reads the log operations of cluster levels 0 and 1. Later levels use plain-encoding.ts.
 *
 * Release 0.1.0 could not read a new field or a new kind of operation. So these levels _disguise_ each addition as
 * something that it either ignored or safely stopped at:
 *
 * - The flag `isStrict` is a space before the command's JSON text. A _rich_ text, which has values beyond JSON, has no
 *   space, because it is always strict.
 * - The flag `isAmongDialects` is a tab after the text.
 * - A _note_, which is a message between members, is JSON in a command of session 0. That session never exists. The
 *   same holds for an entry's _inputs_: the time and the random seed of its commands.
 * - A _raise_ of the cluster level is an `upgrade`, the operation that switches the user's machine to another version.
 *   It names `reservedVersion`.
 *
 * No member serves at these levels, so `writeEarlier` writes only what a member needs until the cluster has left them.
 *
 * @module
 */
import { Malformed, present, type Reader, type Writer } from '../../core/index.ts'
import { isRichText } from '../values/values.ts'
import { parseNote } from './earlier-notes.ts'
import { commandParts, readClient, readDigest, readKey, readTime } from './fields.ts'
import type { CommandOperation, Operation } from './operations.ts'
import { encodingOf } from './plain-encoding.ts'

/**
 * An operation's _kind_ is its first byte. It is unrelated to a machine's kind, a text that only `reservedKinds` and
 * the field `kind` of an `upgrade` hold here.
 *
 * A timed command has a time, and an identified one has an idempotency key or a client.
 */
const kinds = { command: 2, digest: 4, timedCommand: 5, identifiedCommand: 7 } as const

/** A version that no machine has. */
export const reservedVersion: number = Number.MAX_SAFE_INTEGER

/**
 * An `upgrade` also names the kind of machine, such as `sqlite`. A disguised raise has no field for its level, so it
 * uses one of these made-up machine kinds, by level.
 */
export const reservedKinds: ReadonlyMap<number, string> = new Map([
  [1, "newer Synod release's"],
  [2, "newer Synod release's level-2"],
])

/** The first level that uses plain-encoding.ts. From there on, a raise is an operation of its own, with any level. */
export const firstPlainLevel = 2

/**
 * Writes the operation and returns true. Returns false, and writes nothing, if it has only its plain encoding.
 *
 * Under PBFT, members skip an entry with the plain encoding until level 2. So the raise to that level is disguised, and
 * so are the inputs of its entry. Members of 0.5.0 may serve until then, and need this member's clock and votes.
 */
export function writeEarlier(operation: Operation, out: Writer): boolean {
  if (operation.type === 'raise' && operation.level <= firstPlainLevel) {
    writeRaise(operation.level, out)
    return true
  }

  const isDisguisedAsCommand = operation.type === 'inputs' || operation.type === 'clock' || operation.type === 'votes'
  if (!isDisguisedAsCommand) return false

  // The command's session, sequence and lowest sequence are all 0.
  out.u8(kinds.command)
  for (let field = 0; field < 3; field++) out.u53(0)
  out.text(JSON.stringify(operation))
  return true
}

function writeRaise(level: number, out: Writer): void {
  const machineKind = present(reservedKinds.get(level), `level ${level} can be reached from an earlier encoding`)
  const encoding = encodingOf('upgrade')

  out.u8(encoding.kind)
  encoding.write(out, { type: 'upgrade', version: reservedVersion, time: 0, kind: machineKind })
}

function isEarlierCommand(kind: number): boolean {
  return kind === kinds.command || kind === kinds.timedCommand || kind === kinds.identifiedCommand
}

/** Returns undefined if the earlier encoding does not have this kind. Pass the result to `undisguised`. */
export function readEarlier(kind: number, input: Reader): Operation | undefined {
  if (kind === kinds.digest) return { type: 'digest', digest: readDigest(input) }
  return isEarlierCommand(kind) ? readCommand(kind, input) : undefined
}

function readCommand(kind: number, input: Reader): CommandOperation {
  const session = input.u53()
  const sequence = input.u53()
  const lowest = input.u53()
  const marked = input.text()

  const parts = readParts(kind, input)
  const time = readTime(input, parts)
  const key = readKey(input, parts)
  const client = readClient(input, parts)

  // Remove the marks. A space before a rich text is not a mark, since no writer puts one there. It is left in the
  // text, so that decoding the command fails.
  const hasSpace = marked.startsWith(' ') && !isRichText(marked.slice(1))
  const isStrict = hasSpace || isRichText(marked)
  const isAmongDialects = marked.endsWith('\t')
  const text = marked.slice(hasSpace ? 1 : 0, isAmongDialects ? -1 : undefined)
  return { type: 'command', session, sequence, lowest, text, time, key, client, isStrict, isAmongDialects }
}

/** Returns the bits of `commandParts` that say which optional parts follow. */
function readParts(kind: number, input: Reader): number {
  if (kind === kinds.command) return 0
  if (kind === kinds.timedCommand) return commandParts.time

  const parts = input.u8()
  const isIdentified = (parts & (commandParts.key | commandParts.client)) !== 0
  const hasUnknownBits = (parts & ~(commandParts.time | commandParts.key | commandParts.client)) !== 0
  if (!isIdentified || hasUnknownBits) throw new Malformed(`a command has the invalid flags ${parts}`)
  return parts
}

/** Returns the note, the inputs or the raise that is disguised as this operation, or else the operation itself. */
export function undisguised(operation: Operation): Operation {
  if (operation.type === 'command' && operation.session === 0) return parseNote(operation.text)
  if (operation.type !== 'upgrade' || operation.version !== reservedVersion) return operation

  for (const [level, machineKind] of reservedKinds) if (machineKind === operation.kind) return { type: 'raise', level }
  return operation
}
