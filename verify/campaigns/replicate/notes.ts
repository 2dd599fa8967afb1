/**
 * Beside the ledger, the state has a table of _notes_, whose rows are long enough to split and merge its pages. The ID of
 * a request determines what it writes there, so the ledger says what the table must contain.
 *
 * @module
 */
import { choose, seeded } from 'synod/internal/core'
import { hashOf } from 'synod/internal/machine'

export type Note = readonly [key: string, text: string]

/** Sets a note, or deletes it if there is no text. */
export interface NoteWrite {
  readonly key: string
  readonly text: string | undefined
}

/** The table as a reader finds it in three ways, which a damaged table answers differently. */
export interface NotesView {
  readonly size: number
  /** The rows from an iteration, in order. */
  readonly listed: readonly Note[]
  /** The rows from a lookup of each key. */
  readonly found: readonly Note[]
}

/** All keys, in order. */
const noteKeys = Array.from({ length: 64 }, (_, index) => `note ${100 + index}`)
const writesPerRequest = 6
const textLengthMax = 500

/** The write with this number of a request. Every fourth is a deletion. */
export function noteWriteOf(id: string, number: number): NoteWrite {
  const stream = seeded(hashOf(number, id))
  const key = noteKeys[choose(stream, noteKeys.length)] ?? ''
  const isDeletion = choose(stream, 4) === 0
  return { key, text: isDeletion ? undefined : id.padEnd(choose(stream, textLengthMax), '.') }
}

/** What the command `rewrite` writes for this request. */
export function noteWritesOf(id: string): NoteWrite[] {
  return Array.from({ length: writesPerRequest }, (_, number) => noteWriteOf(id, number))
}

/** Looks up each key. */
export function findNotes(textOf: (key: string) => string | undefined): Note[] {
  return noteKeys.flatMap((key) => {
    const text = textOf(key)
    return text === undefined ? [] : [[key, text] as const]
  })
}

/** The table after the requests of this ledger. */
export function expectedNotes(ledger: readonly { readonly id: string }[]): NotesView {
  const rewrites = ledger.filter(({ id }) => id.startsWith('rewrite '))
  const texts = new Map(rewrites.flatMap(({ id }) => noteWritesOf(id)).map(({ key, text }) => [key, text]))

  const notes = findNotes((key) => texts.get(key))
  return { size: notes.length, listed: notes, found: notes }
}
