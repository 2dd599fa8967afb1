import { expect, test } from 'vitest'
import { forEachWrite, Writes } from './writes.ts'

// A command's writes, result and requests may have 19 MiB together. `textIfFitsWith` takes the result and the requests,
// and returns the writes, each with a line break. A euro sign has three bytes in UTF-8.

const mebibyte = 2 ** 20

test('the limit applies to the bytes of the writes and the other texts together', () => {
  const writes = new Writes()
  writes.add('€'.repeat(3 * mebibyte))

  // 9 MiB of writes fit beside another 9 MiB, but not beside 12 MiB.
  expect(writes.textIfFitsWith(['€'.repeat(3 * mebibyte)]).length).toBe(3 * mebibyte + 1)
  expect(() => writes.textIfFitsWith(['€'.repeat(4 * mebibyte)])).toThrow('split the work into several commands')
})

test('a command is interrupted at the write that exceeds the limit, and cannot recover from that', () => {
  const writes = new Writes()
  writes.add('x'.repeat(10 * mebibyte))

  expect(() => writes.add('x'.repeat(10 * mebibyte))).toThrow('split the work into several commands')
  expect(() => writes.textIfFitsWith([])).toThrow('split the work into several commands')
})

test('writes that lack their last line break are refused', () => {
  const lines: string[] = []
  const visit = (line: string): void => {
    // Ends a reader that has started again from the first line.
    expect(lines).not.toContain(line)
    lines.push(line)
  }

  expect(() => forEachWrite('first\nsecond', visit)).toThrow('the last write of a run is incomplete')
  expect(lines).toEqual(['first'])
})
