import { expect, expectTypeOf, test } from 'vitest'
import { oneTableMachine } from '../../../test/fixtures/replicate/table-storage.ts'
import type { CommandContext } from '../contract/command-context.ts'
import { collections } from './collections.ts'
import { table } from './table.ts'

// Goal: mistakes in a call of `collections` are reported, at run time or by the compiler.

test('an invalid definition is refused', () => {
  const schema = { rows: table<string, number>() }

  expect(() => collections({ rows: table as never }, () => 0)).toThrow(
    'rows in the schema must be a result of `table()`',
  )
  // A machine's version is 1 by default, so its successor must state its own.
  expect(() => collections(schema, () => 0, { previous: oneTableMachine })).toThrow('version must be 2')
  const withImmutableState = { initial: () => 0, apply: () => 0 }
  expect(() => collections(schema, () => 0, { previous: withImmutableState })).toThrow('migrate is required')
})

test('types are inferred, and mistakes are type errors', () => {
  const schema = { accounts: table<string, { cents: number; tags: string[] }>() }
  const bank = collections(schema, ({ accounts }, id: string, { effect }: CommandContext<{ mail: string }>) => {
    const account = accounts.get(id) ?? { cents: 0, tags: [] }
    effect({ mail: id })
    // @ts-expect-error -- a misspelled field
    accounts.set(id, { ...account, cemts: 1 })
    // @ts-expect-error -- a value is read-only
    accounts.get(id)?.tags.push('new')
    return account.cents
  })
  expectTypeOf<ReturnType<typeof bank.open>['apply']>().returns.toEqualTypeOf<number>()
  expectTypeOf<ReturnType<typeof bank.open>['state']['accounts']>().not.toHaveProperty('set')
  // @ts-expect-error -- async
  collections(schema, async () => 1)
})
