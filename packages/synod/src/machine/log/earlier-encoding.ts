/**
 * How log operations are encoded at cluster levels 0 and 1, while members of earlier builds may have to read them.
 * codec.ts chooses between this and plain-encoding.ts. Each addition had to be invisible to the release before it, or
 * make that release stop, so several meanings are hidden in other fields. No other module knows these forms.
 *
 * | Meaning | Encoding |
 * |---|---|
 * | A strict command | Its text begins with a space, unless it is a rich value |
 * | A command among dialects | Its text ends with a tab |
 * | A note, or the inputs of an entry | JSON in a command of session 0, which never exists |
 * | The raise to level 1 or 2 | A switch to `reservedVersion` of the machine, with one of `reservedKinds` |
 *
 * A _strict_ command is checked for mistakes in the user's code. A command _among dialects_ was proposed while members
 * had libraries that behave differently. A _note_ is a message between members. A _raise_ increases the cluster level.
 *
 * @module
 */
import { Malformed, present, type Reader, type Writer } from '../../core/index.ts'
import { isRichText } from '../values.ts'
import { noteText, parseNote } from './earlier-notes.ts'
import { commandParts, partsOf, readClient, readDigest, readKey, readTime, writeDigest, writeParts } from './fields.ts'
import type { CommandOperation, Operation } from './operations.ts'
import { encodingOf } from './plain-encoding.ts'

/** The first byte of an operation. An identified command has an idempotency key or a client. */
const kinds = { command: 2, digest: 4, timedCommand: 5, identifiedCommand: 7 } as const

/**
 * Builds of 0.1.0 would skip an unknown operation under PBFT, and discard an unknown snapshot as damaged. They do stop,
 * and keep their files, at a version of the machine that they lack.
 */
export const reservedVersion: number = Number.MAX_SAFE_INTEGER

/**
 * The kind of machine that stands for each level. No real machine can have these kinds. Builds of 0.1.0 print them, as
 * in "the log holds the state of a … machine".
 */
export const reservedKinds: ReadonlyMap<number, string> = new Map([
  [1, "newer Synod release's"],
  [2, "newer Synod release's level-2"],
])

/** The first level that uses plain-encoding.ts. From there on, a raise is an operation of its own, with any level. */
export const firstPlainLevel = 2

/**
 * Returns the level to which one operation can take the cluster on its way to `target`. The earlier encoding can name no
 * level above `firstPlainLevel`, so a cluster stops there first.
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

/** Returns the command's text with the space and the tab that the table above describes. */
function markedText({ text, isStrict, isAmongDialects }: CommandOperation): string {
  const prefix = isStrict && !isRichText(text) ? ' ' : ''
  const suffix = isAmongDialects ? '\t' : ''
  return prefix + text + suffix
}

function writeCommand(command: CommandOperation, text: string, out: Writer): void {
  const parts = partsOf(command)
  // The bits of a key and a client are both higher than that of the time.
  const isIdentified = parts > commandParts.time

  if (isIdentified) out.u8(kinds.identifiedCommand)
  else out.u8(parts === 0 ? kinds.command : kinds.timedCommand)

  out.u53(command.session)
  out.u53(command.sequence)
  out.u53(command.lowest)
  out.text(text)
  if (isIdentified) out.u8(parts)
  writeParts(out, command)
}

function writeRaise(level: number, out: Writer): void {
  const kind = present(reservedKinds.get(level), `level ${level} can be reached from an earlier encoding`)
  const encoding = encodingOf('upgrade')

  out.u8(encoding.kind)
  encoding.write(out, { type: 'upgrade', version: reservedVersion, time: 0, kind })
}

export function isEarlierCommand(kind: number): boolean {
  return kind === kinds.command || kind === kinds.timedCommand || kind === kinds.identifiedCommand
}

/** Returns undefined if no earlier encoding has this kind. Pass the result to `revealed`. */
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

  // No writer puts a space before a rich value. That text is invalid, so the space is kept for the decoder to refuse.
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
  // A key or a client must be present, and no bit above that of the client may be set.
  const isValid = parts > commandParts.time && parts < 2 * commandParts.client
  if (!isValid) throw new Malformed(`a command has the invalid flags ${parts}`)
  return parts
}

/** Returns the operation that is hidden in this one, or else the operation itself. */
export function revealed(operation: Operation): Operation {
  if (operation.type === 'command' && operation.session === 0) return parseNote(operation.text)
  if (operation.type !== 'upgrade' || operation.version !== reservedVersion) return operation

  for (const [level, kind] of reservedKinds) if (kind === operation.kind) return { type: 'raise', level }
  return operation
}
