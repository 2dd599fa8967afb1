import { expect, expectTypeOf, test } from 'vitest'
import { collections, table, versioned } from '../../../src/api/index.ts'
import { sqlite } from '../../../src/api/sqlite.ts'
import type { ClientApi } from '../../../src/machine/index.ts'
import { standaloneMachine } from '../../fixtures/replicate/standalone-machine.ts'

// These tests check the types of `execution: 'leader'`, and the errors for a definition that misuses it.

test('`execution` changes no types of calls', () => {
  const inDatabase = sqlite({ migrations: [''], execution: 'leader', commands: { add: (_, n: number) => [n] } })
  const inTables = collections({ rows: table() }, { execution: 'leader', commands: { add: (_, n: number) => [n] } })

  expectTypeOf<ClientApi<typeof inDatabase>['commands']['add']['result']>().toEqualTypeOf<number[]>()
  expectTypeOf<ClientApi<typeof inTables>['commands']['add']['input']>().toEqualTypeOf<number>()
})

test('a mistake in `execution` is a type error, and throws a TypeError that explains it', () => {
  const schema = { rows: table() }
  const commands = { add: () => 0 }
  const apply = (): number => 0
  const throws = (define: () => unknown, message: string): void => {
    expect(define).toThrow(TypeError)
    expect(define).toThrow(message)
  }

  // @ts-expect-error -- a misspelled value
  throws(() => collections(schema, { commands, execution: 'Leader' }), `expected 'leader' or 'all', not "Leader"`)
  // @ts-expect-error -- a value of the wrong type
  throws(() => sqlite({ migrations: [''], commands, execution: true }), `expected 'leader' or 'all', not true`)
  // @ts-expect-error -- an immutable state has no writes
  throws(() => versioned({ initial: apply, commands, execution: 'leader' }), 'needs `collections` or `sqlite`')
  // @ts-expect-error -- it needs declared commands
  throws(() => sqlite({ migrations: [''], apply, execution: 'leader' }), '`execution` requires `commands`')
  // @ts-expect-error -- it needs declared commands
  throws(() => collections(schema, apply, { execution: 'leader' }), '`execution` requires `commands`')
})

test("a machine with `execution: 'leader'` cannot be opened for PBFT", () => {
  const onLeader = collections({ rows: table() }, { commands: { add: () => 0 }, execution: 'leader' })
  const byzantine = { directory: undefined, isByzantine: true, checksum: () => 0 }
  const open = (): unknown => standaloneMachine(onLeader, { options: byzantine })

  expect(open).toThrow(TypeError)
  expect(open).toThrow('does not work with the pbft engine')
})
