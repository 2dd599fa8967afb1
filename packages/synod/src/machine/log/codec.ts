/**
 * Turns the operations of `replicate()` into bytes and back. A log entry is a list of operations, each as its length
 * (u32), one byte for its kind, and its fields.
 *
 * There are two encodings. Cluster levels 0 and 1 use the _earlier_ encoding, and later levels the _plain_ one. The
 * writer follows the cluster's level. The reader accepts both encodings, because the log may be old, and operations are
 * in flight while the level is raised.
 *
 * The earlier encoding _disguises_ some operations as others. `undisguised` returns the real operation.
 *
 * @module
 */
import { assert, Malformed, Reader, type Writer } from '../../core/index.ts'
import { readEarlier, undisguised, writeEarlier } from './earlier-encoding.ts'
import type { Rules } from './levels.ts'
import type { Note } from './notes.ts'
import { isNote, type Operation } from './operations.ts'
import { encodingOf, encodingOfKind } from './plain-encoding.ts'

/** Writes an operation's kind and fields. `rules` are those of the cluster's level. */
export function writeOperation(operation: Operation, rules: Rules, out: Writer): void {
  if (!rules.plainEncoding) {
    // Some operations have no earlier encoding, and are written in the plain one at every level.
    const isWritten = writeEarlier(operation, out)
    if (isWritten) return
  }

  // Two types of operations exist only in the earlier encoding, so they must not get this far.
  const { type } = operation
  assert(type !== 'content' && type !== 'nothing', 'the operation has a plain encoding')

  const encoding = encodingOf(type)
  // Without PBFT, release 0.5.0 reads the plain encoding at any level, so one raise can go from level 0 to any other.
  const isAllowed = encoding.needs === undefined || rules[encoding.needs] || type === 'raise'
  assert(isAllowed, 'the cluster level allows the operation')
  out.u8(encoding.kind)
  encoding.write(out, operation)
}

/** Returns the operations of a log entry. Throws `Malformed`. */
export function readEntry(entry: Uint8Array): Operation[] {
  const operations: Operation[] = []
  const input = new Reader(entry)

  while (nextOperation(input)) operations.push(undisguised(readWritten(input)))
  return operations
}

/**
 * Reads the length of the entry's next operation, and sets the reader's `end` to the end of that operation. Returns
 * false if the entry has no more. Moving `end` lets one reader serve all operations. Creating a reader for each would
 * cost more than reading the operation.
 */
export function nextOperation(input: Reader): boolean {
  // Lift the previous operation's limit.
  input.end = input.control.length
  if (input.at === input.end) return false

  const length = input.u32()
  if (length > input.end - input.at) throw new Malformed('an operation is truncated')
  input.end = input.at + length
  return true
}

/**
 * Reads an operation as it is written, which may be in disguise. Throws `Malformed`, also if bytes are left before the
 * reader's `end`.
 */
export function readWritten(input: Reader): Operation {
  const kind = input.u8()
  const operation = encodingOfKind(kind)?.read(input) ?? readEarlier(kind, input)
  if (operation === undefined) throw new Malformed(`an operation has the unknown kind ${kind}`)

  input.done()
  return operation
}

/**
 * Returns the notes in a log entry, which are messages to the other members. Skips anything malformed or unknown, which
 * a Byzantine member or a later release may write.
 */
export function notesIn(entry: Uint8Array): Note[] {
  const notes: Note[] = []
  const view = new DataView(entry.buffer, entry.byteOffset, entry.byteLength)

  // Each operation begins with its length in four bytes, little-endian.
  for (let at = 0; at + 4 < entry.length;) {
    const start = at + 4
    at = start + view.getUint32(at, true)

    const note = mayBeNote(view.getUint8(start)) ? readNote(entry.subarray(start, at)) : undefined
    if (note !== undefined) notes.push(note)
  }
  return notes
}

// The frequent kinds of operations.
const commandKind = encodingOf('command').kind
const runKind = encodingOf('run').kind
const partKind = encodingOf('part').kind
const inputsKind = encodingOf('inputs').kind

/** Every member calls `notesIn` for every entry, so this saves decoding the frequent kinds of operations. */
function mayBeNote(kind: number): boolean {
  return kind !== commandKind && kind !== runKind && kind !== partKind && kind !== inputsKind
}

/** Returns undefined if the operation is malformed, or is not a note. */
function readNote(bytes: Uint8Array): Note | undefined {
  try {
    const operation = undisguised(readWritten(new Reader(bytes)))
    return isNote(operation) ? operation : undefined
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}
