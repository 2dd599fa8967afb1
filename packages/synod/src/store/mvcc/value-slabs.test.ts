import { expect, test } from 'vitest'
import { ValueSlabs } from './value-slabs.ts'

// `ValueSlabs` packs values into byte arrays (slabs), and identifies each value by an offset. A rewrite copies the
// values that are still needed into new slabs. `mayMap` allows a large slab to get its own memory mapping.

/** Whether the value lies in a resizable buffer, to which V8 gives its own memory mapping. */
const isMapped = ({ buffer }: Uint8Array): unknown => Reflect.get(buffer, 'resizable')

test.each([true, false])('values survive a rewrite, and only large slabs are mapped: %s', (mayMap) => {
  const expectedTotalBytes = 1_000_000
  const slabs = new ValueSlabs(mayMap, expectedTotalBytes)
  // The first value goes into a large shared slab. The others get a slab of their own size, one small and one large.
  // Each value is filled with a different byte.
  const values = [5000, 40_000, 100_000].map((length) => new Uint8Array(length).fill(length % 251))
  let offsets = values.map((value) => slabs.add(value))
  const read = (): Uint8Array[] => values.map(({ length }, at) => slabs.read(offsets[at] ?? 0, length))

  const before = read()
  expect(before.map(isMapped)).toEqual([mayMap, false, mayMap])

  // `move` copies one value, and returns its new offset.
  slabs.rewrite((move) => {
    offsets = values.map(({ length }, at) => move(offsets[at] ?? 0, length))
  })

  // Both the views from before the rewrite and the new ones have the original bytes.
  for (const views of [before, read()]) {
    const areIntact = views.map((view, at) => view.every((byte) => byte === values[at]?.[0]))
    expect(areIntact).toEqual([true, true, true])
  }
})
