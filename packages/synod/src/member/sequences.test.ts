import { expect, test } from 'vitest'
import { epochOf, Sequences } from './sequences.ts'

test('a run recognizes the numbers of another run with the same or a later epoch', () => {
  const sequences = new Sequences(() => undefined)
  sequences.begin(3, 0.5)
  const own = sequences.take()
  const foreign = [own - 2 ** 32, own - 1, own, own + 1, own + 2 ** 32].map((one) => sequences.isForeign(one))
  expect(foreign).toEqual([false, true, false, true, true])
  expect(sequences.isForeign(2 ** 50 + 1)).toBe(false)
})

test('a long run enters the next epoch only after it has recorded it', () => {
  const reserved = new Map<number, () => void>()
  const sequences = new Sequences((epoch, done) => reserved.set(epoch, done))
  sequences.begin(3, 0)
  Object.assign(sequences, { next: 3.75 * 2 ** 32 })
  sequences.take()
  Object.assign(sequences, { next: 4 * 2 ** 32 })
  expect(() => sequences.take()).toThrow('recorded on disk')
  reserved.get(4)?.()
  expect(epochOf(sequences.take())).toBe(4)
})
