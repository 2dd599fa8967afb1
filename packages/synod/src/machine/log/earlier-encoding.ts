/**
 * How log operations are encoded at cluster levels 0 and 1. At these two levels, a member of an earlier release, back
 * to 0.1.0, may still have to read the log. Later levels use plain-encoding.ts.
 *
 * An earlier release cannot read a new field or a new kind of operation. Each addition is therefore disguised as
 * something that such a release either ignores or safely stops at. No other module knows these disguises:
 *
 * - The flag `isStrict` is written as a space before the command's JSON text. A _rich_ text, which has values beyond
 *   JSON, gets no space, because it is always strict.
 * - The flag `isAmongDialects` is written as a tab after the text.
 * - A _note_, which is a message between members, is written as JSON in a command of session 0. That session never
 *   exists. The same is done for an entry's _inputs_: the time and the random seed of its commands.
 * - A _raise_ of the cluster level is written as an `upgrade`, the operation that switches the user's machine to
 *   another version. It names `reservedVersion`.
 *
 * | Operation | Written as | An earlier release |
 * |---|---|---|
 * | The strict command `[1]` | A command with the text `" [1]"` | Parses the same JSON |
 * | The note `compare` | A command of session 0 with the text `{"type":"compare"}` | Skips it: no such session |
 * | A raise to level 1 | An upgrade to `reservedVersion` | Stops: its machine lacks that version |
 *
 * @module
 */
import { Malformed, present, type Reader, type Writer } from '../../core/index.ts'
import { isRichText } from '../values/values.ts'
import { noteText, parseNote } from './earlier-notes.ts'
import { commandParts, partsOf, readClient, readDigest, readKey, readTime, writeDigest, writeParts } from './fields.ts'
import type { CommandOperation, Operation } from './operations.ts'
import { encodingOf } from './plain-encoding.ts'

/**
 * An operation's _kind_ is its first byte. It is unrelated to a machine's kind, a text that only `reservedKinds` and
 * the field `kind` of an `upgrade` hold here.
 *
 * A timed command has a time, and an identified one has an idempotency key or a client.
 */
const kinds = { command: 2, digest: 4, timedCommand: 5, identifiedCommand: 7 } as const

/**
 * A version that no machine has. When the level is raised, a member of release 0.1.0 must stop and keep its files. That
 * is how it reacts to an upgrade to a version that its machine lacks. The two obvious alternatives do not work:
 *
 * - An unknown operation would be skipped under PBFT.
 * - A snapshot in an unknown format would be discarded as damaged.
 */
export const reservedVersion: number = Number.MAX_SAFE_INTEGER

/**
 * An `upgrade` also names the kind of machine, such as `sqlite`. A disguised raise has no field for its level, so it
 * uses one of these made-up machine kinds, by level. They are worded to fit into the error that release 0.1.0 prints:
 * "the log holds the state of a … machine".
 */
export const reservedKinds: ReadonlyMap<number, string> = new Map([
  [1, "newer Synod release's"],
  [2, "newer Synod release's level-2"],
])

/** The first level that uses plain-encoding.ts. From there on, a raise is an operation of its own, with any level. */
export const firstPlainLevel = 2

/**
 * Returns the level to which one raise can take the cluster on its way to `target`. `reservedKinds` has no name for a
 * level above `firstPlainLevel`. So a cluster that goes from level 1 to level 4 is raised to 2 first, and then to 4.
 */
export function nextLevel(current: number, target: number): number {
  return current < firstPlainLevel ? Math.min(target, firstPlainLevel) : target
}

/** Writes the operation and returns true. Returns false, and writes nothing, if it has only its plain encoding. */
export function writeEarlier(operation: Operation, out: Writer): boolean {
  // oxlint-disable-next-line switch-exhaustiveness-check -- an operation that is added later has no earlier encoding
  switch (operation.type) {
    case 'command':
      writeCommand(operation, markedText(operation), out)
      return true
    case 'digest':
      out.u8(kinds.digest)
      writeDigest(out, operation.digest)
      return true
    case 'raise':
      writeRaise(operation.level, out)
      return true
    // The inputs, and all kinds of notes.
    case 'inputs':
    case 'clock':
    case 'compare':
    case 'votes':
    case 'content':
    case 'nothing':
      writeCommand(noteCarrier, noteText(operation), out)
      return true
    default:
      return false
  }
}

/** The empty command of session 0 whose text carries a note. */
const noteCarrier: CommandOperation = {
  type: 'command',
  session: 0,
  sequence: 0,
  lowest: 0,
  text: '',
  time: undefined,
  key: undefined,
  client: undefined,
  isStrict: false,
  isAmongDialects: false,
}

/** Adds the leading space for `isStrict`, and the trailing tab for `isAmongDialects`. */
function markedText({ text, isStrict, isAmongDialects }: CommandOperation): string {
  const prefix = isStrict && !isRichText(text) ? ' ' : ''
  const suffix = isAmongDialects ? '\t' : ''
  return prefix + text + suffix
}

function writeCommand(command: CommandOperation, text: string, out: Writer): void {
  const parts = partsOf(command)
  const isIdentified = (parts & (commandParts.key | commandParts.client)) !== 0

  if (isIdentified) out.u8(kinds.identifiedCommand)
  else if (parts === commandParts.time) out.u8(kinds.timedCommand)
  else out.u8(kinds.command)

  out.u53(command.session)
  out.u53(command.sequence)
  out.u53(command.lowest)
  out.text(text)
  // For the other two kinds, the kind itself says which parts follow.
  if (isIdentified) out.u8(parts)
  writeParts(out, command)
}

function writeRaise(level: number, out: Writer): void {
  const machineKind = present(reservedKinds.get(level), `level ${level} can be reached from an earlier encoding`)
  const encoding = encodingOf('upgrade')

  out.u8(encoding.kind)
  encoding.write(out, { type: 'upgrade', version: reservedVersion, time: 0, kind: machineKind })
}

export function isEarlierCommand(kind: number): boolean {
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

  // Undo `markedText`. A space before a rich text is not a mark, since no writer puts one there. It is left in the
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
