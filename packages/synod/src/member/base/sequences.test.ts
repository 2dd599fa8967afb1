import { expect, test } from 'vitest'
import { epochOf, Sequences } from './sequences.ts'

// An _incarnation_ is a member's process from one start to the next. Each incarnation numbers its batches within a new
// epoch, which it records on disk. If the data directory is replaced by an older copy, the member forgets its latest
// incarnations, and uses an epoch again. A number is _foreign_ if it can only come from such a forgotten incarnation.

/** An epoch is a block of this many sequence numbers. */
const perEpoch = 2 ** 32
/** The simulated PBFT adversaries forge numbers from here on. */
const firstForgedNumber = 2 ** 50

test('an incarnation recognizes the numbers of another incarnation with the same or a later epoch', () => {
  const sequences = new Sequences(() => undefined)
  const epoch = 3
  // The incarnation's numbers begin at a random point in its epoch.
  const random = 0.5
  sequences.begin(epoch, random)
  const used = sequences.take()

  // An earlier epoch, and this incarnation itself.
  expect(sequences.isForeign(used - perEpoch)).toBe(false)
  expect(sequences.isForeign(used)).toBe(false)
  // This incarnation has handed out only `used`, so the other numbers of its epoch are foreign, as are those of a later
  // epoch.
  expect(sequences.isForeign(used - 1)).toBe(true)
  expect(sequences.isForeign(used + 1)).toBe(true)
  expect(sequences.isForeign(used + perEpoch)).toBe(true)
  // A forgery says nothing about the data directory.
  expect(sequences.isForeign(firstForgedNumber + 1)).toBe(false)
})

test('a long incarnation enters the next epoch only after it has recorded it', () => {
  // `Sequences` asks for an epoch to be recorded on disk. The test keeps the callback that reports completion.
  const reserved = new Map<number, () => void>()
  const sequences = new Sequences((epoch, done) => reserved.set(epoch, done))
  const firstEpoch = 3
  const random = 0
  sequences.begin(firstEpoch, random)

  // Skip to the last quarter of epoch 3, where epoch 4 is reserved, and then to its end.
  Object.assign(sequences, { next: 3.75 * perEpoch })
  sequences.take()
  Object.assign(sequences, { next: 4 * perEpoch })
  expect(() => sequences.take()).toThrow('recorded on disk')

  const finishRecording = reserved.get(4)
  finishRecording?.()
  expect(epochOf(sequences.take())).toBe(4)
})
