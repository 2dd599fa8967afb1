import { expect, test } from 'vitest'
import { contentOf } from './content.ts'

// `contentOf` turns a state into the text whose checksum members compare. It is a generator that yields the text in
// chunks, and finally returns whether it could inspect the whole state.

/** Returns undefined for a state that cannot be inspected. */
function textOf(state: unknown): string | undefined {
  const chunks = contentOf(state)
  let text = ''
  for (;;) {
    const next = chunks.next()
    if (next.done === true) return next.value ? text : undefined
    text += next.value
  }
}

class WithPublicFields {
  readonly items = new Map<string, unknown>()
  constructor(value: unknown) {
    this.items.set('key', value)
  }
}

class WithPrivateField extends WithPublicFields {
  #count = 0
  next(): number {
    return this.#count++
  }
}

test('different states have different contents', () => {
  const values = [
    1,
    '1',
    null,
    [],
    [[]],
    [1, 2],
    [12],
    new Set([2, 1]),
    new Date(5),
    Uint8Array.of(7),
    { a: 1 },
    2n ** 70n,
  ]

  const texts = values.map((value) => textOf(new WithPublicFields(value)))

  expect(texts).not.toContain(undefined)
  expect(new Set(texts).size).toBe(values.length)
})

test('the order of fields does not count, and neither does an undefined field', () => {
  expect(textOf({ a: 1, b: 2, c: undefined })).toBe(textOf({ b: 2, a: 1 }))
})

test('a state that may hide a difference has no content', () => {
  const cycle: unknown[] = []
  cycle.push(cycle, cycle)

  for (const hidden of [new WithPrivateField(1), () => 1, new WeakMap(), cycle])
    expect(textOf({ hidden })).toBeUndefined()
})
