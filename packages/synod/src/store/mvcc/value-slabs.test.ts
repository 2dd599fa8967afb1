import { expect, test } from 'vitest'
import { ValueSlabs } from './value-slabs.ts'

// `ValueSlabs` packs values into byte arrays (slabs), and identifies each value by an offset. A rewrite copies the
// values that are still needed into new slabs. `mayMap` allows a large slab to get its own memory mapping.

/** Whether the value lies in a resizable buffer, to which V8 gives its own memory mapping. */
const isMapped = ({ buffer }: Uint8Array): unknown => Reflect.get(buffer, 'resizable')

test.each([true, false])('values survive a rewrite, and only large slabs are mapped: %s', (mayMap) => {
  const expectedTotalBytes = 1_000_000
  const slabs = new ValueSlabs(mayMap, expectedTotalBytes)
  // A value above 32 KiB gets a slab of its own, and a slab is mapped only if it has at least 64 KiB:
  //
  // - 5,000 bytes go into a shared slab. That has the full 256 KiB, because many more values are expected.
  // - 40,000 bytes get their own slab, which is too small to be mapped.
  // - 100,000 bytes get their own slab, which is large enough.
  //
  // `length % 251` fills each value with a different byte.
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
