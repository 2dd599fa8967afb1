import { expect, test } from 'vitest'
import { testSeed } from '../../../../../../scripts/seed.ts'
import { choose, Malformed, seeded, type RandomState } from '../../../core/index.ts'
import { newImage, pageBytes } from '../file/page.ts'
import { PartDecoder, PartEncoder } from './page-codec.ts'

const header = { pageCount: 2 ** 32 - 2, sum: 2 ** 32 - 1, changesSchema: true }
const encoder = new PartEncoder()

function randomImage(random: RandomState): Uint8Array {
  // Few different values give many equal bytes, and ranges that match by chance.
  const values = [1, 2, 256][choose(random, 3)] ?? 1
  const image = newImage()
  for (let at = 0; at < pageBytes; at++) image[at] = choose(random, values)

  // This is the type of a B-tree page, whose cells the encoder may look for.
  if (choose(random, 2) === 0) image[0] = [2, 5, 10, 13][choose(random, 4)] ?? 0
  return image
}

function copyOf(image: Uint8Array): Uint8Array {
  const copy = newImage()
  copy.set(image)
  return copy
}

/** Overwrites and moves a few ranges, some of them at the ends of the page. */
function edited(before: Uint8Array, random: RandomState): Uint8Array {
  const after = copyOf(before)
  const place = (): number => [0, pageBytes - 1 - choose(random, 20)][choose(random, 8)] ?? choose(random, pageBytes)

  for (let edits = choose(random, 6); edits > 0; edits--) {
    const start = place()
    const end = start + 1 + choose(random, 2 ** choose(random, 12))
    const target = [start + 2, Math.max(0, start - 2), place()][choose(random, 4)]

    if (target === undefined) after.fill(choose(random, 256), start, end)
    else after.copyWithin(target, start, end)
  }
  return after
}

function decodeAll(part: Uint8Array): void {
  const decoder = new PartDecoder(part)
  while (decoder.next()) if (decoder.kind !== 'removed') decoder.patch(newImage())
}

test.each([true, false])('random changes to pages survive the round trip, with deflation set to %s', (mayDeflate) => {
  const random = seeded(testSeed())

  // Only a few rounds move a range that an earlier one has replaced.
  for (let round = 0; round < 600; round++) {
    const before = randomImage(random)
    const after = edited(before, random)
    const page = 1 + choose(random, 2 ** choose(random, 31))
    encoder.add(page, before, after)
    encoder.add(page + 1, undefined, after)
    encoder.addRemoved(page + 2)

    const decoder = new PartDecoder(encoder.finish(header, mayDeflate))
    const decoded = []
    while (decoder.next()) {
      const image = copyOf(before)
      if (decoder.kind !== 'removed') decoder.patch(image)
      decoded.push([decoder.page, decoder.kind, decoder.kind === 'removed' || Buffer.compare(image, after) === 0])
    }

    expect(decoder.header).toEqual(header)
    expect(decoded).toEqual([
      [page, 'changed', true],
      [page + 1, 'new', true],
      [page + 2, 'removed', true],
    ])
  }
})

test('a change of one byte takes a few bytes', () => {
  const before = randomImage(seeded(1))
  const after = copyOf(before)
  after[2000] = (before[2000] ?? 0) ^ 1

  encoder.add(5, before, after)

  expect(encoder.finish(header, true).length).toBeLessThan(24)
})

test.each([true, false])('a part that ends inside a page is malformed, with deflation set to %s', (mayDeflate) => {
  encoder.add(5, undefined, newImage().fill(7))
  const part = encoder.finish(header, mayDeflate)

  for (const length of [0, 8, 10, 12, part.length - 1])
    expect(() => decodeAll(part.subarray(0, length)), `${length} bytes`).toThrow(Malformed)
})

test('a part that writes a page beyond the end of its database is malformed', () => {
  encoder.add(6, undefined, newImage().fill(7))
  const part = encoder.finish({ ...header, pageCount: 5 }, false)

  expect(() => decodeAll(part)).toThrow(Malformed)
})
