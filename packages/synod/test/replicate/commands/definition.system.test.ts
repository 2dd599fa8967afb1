import { expect, test } from 'vitest'
import { z } from 'zod'
import { collections, versioned } from '../../../src/api/index.ts'
import { sqlite } from '../../../src/api/sqlite.ts'
import { initial, migrations, schema } from '../../fixtures/replicate/declared-commands.ts'

// What Synod derives from a definition with declared commands, and which definitions it refuses.

// A member compares `sourceOf(version)` with that of its previous start, to notice that the machine's code has changed.
test('the source of a version changes with its commands, but not with their order', () => {
  const one = (): string[] => ['one']
  const two = (): string[] => ['two']
  /** Returns the source of version 1 for each of the three kinds of machine. */
  const sources = (commands: Record<string, () => string[]>): unknown[] =>
    [sqlite({ migrations, commands }), collections(schema, { commands }), versioned({ initial, commands })].map(
      (machine) => machine.sourceOf?.(1),
    )

  const original = sources({ a: one, b: two })
  expect(sources({ b: two, a: one })).toEqual(original)

  const withOtherCode = sources({ a: one, b: one })
  const withOtherName = sources({ a: one, c: two })
  for (const changed of [...withOtherCode, ...withOtherName]) expect(original).not.toContain(changed)
})

const add = (): number => 1

test.each<[message: string, definition: object]>([
  // oxlint-disable-next-line unicorn/no-thenable -- the mistake under test
  ['commands.then: JavaScript calls', { commands: { then: add } }],
  ['commands must be a plain object', { commands: { __proto__: add } }],
  ['commands.add must be a function', { commands: { add: {} } }],
  ['queries.get must not be async', { commands: {}, queries: { get: async () => 1 } }],
  ['add is both a command and a query', { commands: { add }, queries: { add } }],
  ['inputs: there is no command or query named ad', { commands: { add }, inputs: { ad: z.string() } }],
  ['inputs.add must be a Standard Schema', { commands: { add }, inputs: { add } }],
  ['internal: there is no command or query named ad', { commands: { add }, internal: ['ad'] }],
  ['unknown option intenal', { commands: { add }, intenal: ['add'] }],
  ['either `commands` or `apply`', { commands: { add }, apply: add }],
  ['`queries` requires `commands`', { queries: { add }, apply: add }],
])('an invalid definition is refused: %s', (message, definition) => {
  expect(() => sqlite({ migrations, ...definition } as never)).toThrow(message)
})
