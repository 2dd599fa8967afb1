import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyTable } from './key-table.ts'
import { keyBytes, keyText } from './key-text.ts'

// Tests the table that stores the keys' records. A place is the position of a key's newest change in the revision log.
// Any number serves here. `table.push(id, place, exists)` records a change, and returns how many earlier changes the
// key had.

/** Short keys, and keys around the length of 1,024 bytes, above which they are stored as strings. */
const aKey = fc.oneof(
  fc.uint8Array({ minLength: 1, maxLength: 40 }),
  fc.integer({ min: 1000, max: 1050 }).map((length) => new Uint8Array(length).fill(7)),
)

test('after any additions and removals, each remaining record still has its own key and place', () => {
  fc.assert(
    fc.property(fc.array(fc.record({ bytes: aKey, stays: fc.boolean() }), { maxLength: 200 }), (steps) => {
      const table = new KeyTable()
      // The model: the ID of each key that should be in the table.
      const known = new Map<string, number>()

      // Each step adds its key if it is new, at the place `id + 1`, and then removes it unless it `stays`.
      for (const { bytes, stays } of steps) {
        const text = keyText(bytes)
        const before = known.get(text)
        const id = before ?? table.add(bytes)
        if (before === undefined) {
          const exists = true
          const earlierChanges = table.push(id, id + 1, exists)
          expect(earlierChanges).toBe(0)
        }
        known.set(text, id)
        if (!stays) {
          table.remove(id)
          known.delete(text)
        }
      }

      // New records reuse the memory of removed ones, which must not damage a record that has stayed. `keyText` and
      // `keyBytes` convert a key to a string and back. `compare` is negative if the record's key sorts before the text.
      expect(table.size).toBe(known.size)
      for (const [text, id] of known) {
        expect(table.text(id)).toBe(text)
        expect(table.newest(id)).toBe(id + 1)
        expect(table.has(id, keyBytes(text))).toBe(true)
        expect(table.compare(id, text)).toBe(0)
        expect(table.compare(id, `${text}\0`)).toBeLessThan(0)
      }
    }),
  )
})

test('a record stores any place, along with the key length and whether the key exists', () => {
  fc.assert(
    fc.property(aKey, fc.integer({ min: 1, max: 2 ** 52 - 1 }), fc.boolean(), (bytes, place, exists) => {
      const table = new KeyTable()
      const id = table.add(bytes)
      // Start with the opposite flag and all bits of the place set, to show that nothing of them remains.
      table.push(id, 2 ** 52 - 1, !exists)

      const earlierChanges = table.push(id, place, exists)

      expect(earlierChanges).toBe(1)
      expect(table.newest(id)).toBe(place)
      expect(table.exists(id)).toBe(exists)
      expect(table.length(id)).toBe(bytes.length)
      expect(table.byteAt(id, bytes.length - 1)).toBe(bytes.at(-1))
      // Beyond the end of the key, `byteAt` returns -1.
      expect(table.byteAt(id, bytes.length)).toBe(-1)
    }),
  )
})
