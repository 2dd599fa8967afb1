import { expect, test } from 'vitest'
import { commandWith, entryOf, standaloneMachine } from '../../../test/fixtures/replicate/standalone-machine.ts'
import { notesIn, type VotesNote } from '../index.ts'
import { parseNote } from './earlier-notes.ts'

// A _note_ is a message from one member to the others that travels through the log. The earlier encoding, which
// `entryOf` uses, writes it as the JSON text of a command in session 0.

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
  const withoutLastByte = entryWithMalformedNotesAndValidOne().subarray(0, -1)

  expect(notesIn(withoutLastByte)).toEqual([])
})

test('notes leave the snapshot unchanged', () => {
  const machine = standaloneMachine({ initial: () => 0, apply: (count: number) => count + 1 })
  const before = machine.snapshot().next()

  machine.apply(/* index */ 1, entryWithMalformedNotesAndValidOne(), /* contexts */ undefined)

  expect(machine.snapshot().next()).toEqual(before)
})

// `parseNote` has a fast path for the usual form of an entry's inputs. A seed with quotes takes the slow one.
test.each(['5f-0a', '', 'a "b"'])('the inputs with the seed %j are read as they were written', (seed) => {
  const note = { type: 'inputs', time: Date.UTC(2030, 0, 1), seed }

  expect(parseNote(JSON.stringify(note))).toEqual(note)
})
