import { expect, test } from 'vitest'
import { commandWith, entryOf, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { notesIn, type VotesNote } from '../index.ts'

// A _note_ is a message from one member to the others that travels through the log. `entryOf` builds a log entry in the
// encoding of earlier releases, where a note is disguised as a command: it has session 0, and JSON as its text.
// `notesIn` returns the notes of an entry.

const validNote: VotesNote = { type: 'votes', voters: 3, rejected: [1], applied: [] }

function entryWithMalformedNotesAndValidOne(): Uint8Array {
  const malformedTexts = ['{', 'null', '{"type":"votes","rejected":1}', '{"type":"later"}']
  const malformedNotes = malformedTexts.map((text) => commandWith({ session: 0, sequence: 0, lowest: 0, text }))
  return entryOf(...malformedNotes, validNote)
}

test('malformed notes are skipped', () => {
  expect(notesIn(entryWithMalformedNotesAndValidOne())).toEqual([validNote])
})

test('a truncated note is skipped', () => {
  // The valid note comes last, so it is the one that loses a byte.
  const withoutLastByte = entryWithMalformedNotesAndValidOne().subarray(0, -1)

  expect(notesIn(withoutLastByte)).toEqual([])
})

test('notes leave the snapshot unchanged', () => {
  // The machine counts its commands, so a note that was taken for a command would change the snapshot.
  const machine = standaloneMachine({ initial: () => 0, apply: (count: number) => count + 1 })
  const before = machine.snapshot().next()

  machine.apply(/* index */ 1, entryWithMalformedNotesAndValidOne(), /* contexts */ undefined)

  expect(machine.snapshot().next()).toEqual(before)
})
