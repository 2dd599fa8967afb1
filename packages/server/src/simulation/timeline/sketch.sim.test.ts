import { expect, test } from 'vitest'
import { sketch } from './sketch.ts'

// `sketch` copies a part of a call's arguments, and returns the function that formats the copy for the timeline.

test('a sketch is bounded, ignores later changes, and runs no getter', () => {
  const value = {
    list: [1, 2, 3, 4, 5, 6, 7, 8],
    bytes: new Uint8Array(1000),
    get trap(): never {
      throw new Error('called')
    },
  }

  const text = sketch(value)
  value.list.length = 0

  expect(text()).toBe('{ list: [1, 2, 3, 4, 5, 6, … 2 more], bytes: <1000 bytes>, trap: … }')
})
