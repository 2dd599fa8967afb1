// Goal: a type that has gained fields since a release serves two kinds of programs: earlier ones that build its values
// without those fields, and later ones that read them. Method: small programs of both kinds, which must compile and
// run.
import { describe, expect, expectTypeOf, test } from 'vitest'
import type { RunningServer } from '@synod/server'
import type { World } from '@synod/server/testing'
import { withStatus } from 'synod'
import type { CommandContext, LogEngine, Replicated } from 'synod'
import { defaultDelegatedProofOfStakeOptions, DelegatedProofOfStake } from 'synod/delegated-proof-of-stake'
import type { DelegatedProofOfStakeEnvironment, DelegatedProofOfStakeState } from 'synod/delegated-proof-of-stake'
import { drizzle } from 'synod/drizzle'
import { execute, kysely } from 'synod/kysely'
import type { MultiPaxosState } from 'synod/multi-paxos'
import type { RaftState } from 'synod/raft'
import type { MachineEnvironment } from 'synod/runtime'
import type { Responds } from 'synod/simulator'
import { sqlite, type Database, type ReadonlyDatabase, type SqliteOptions, type Statement } from 'synod/sqlite'
import type { SchedulerChoice } from 'synod/testing'

const nothing = (): void => undefined
const context: CommandContext = {
  now: 5,
  random: () => 0,
  effect: nothing,
  schedule: nothing,
  cancel: nothing,
  emit: nothing,
}

describe('a test double of a database', () => {
  /** A database as an earlier program would mock it, without `version` and `transaction`. It records its statements. */
  function doubleOf(statements: string[]): Database {
    return {
      prepare<Row>(sql: string): Statement<Row> {
        statements.push(sql)
        return { get: () => undefined, all: () => [], run: () => ({ changes: 1, lastInsertRowid: 1 }) }
      },
    }
  }

  test('needs only `prepare`', () => {
    const statements: string[] = []
    const options: SqliteOptions<string, number> = {
      migrations: ['CREATE TABLE words (word TEXT)'],
      apply: (db, word) => db.prepare('INSERT INTO words VALUES (?)').run(word).changes,
    }

    const changes = options.apply(doubleOf(statements), 'a', context)

    expect(changes).toBe(1)
    expect(statements).toEqual(['INSERT INTO words VALUES (?)'])
    expect(sqlite(options).versions).toEqual([1])
  })

  test('has the later members for code that reads them', () => {
    // This compiles only if `version` and `transaction` are not typed as optional.
    const nextVersions = (db: Database): number[] => {
      const versions = db.transaction<number[]>(() => [db.version])
      return versions.map((version) => version + 1)
    }
    const db: Database = { ...doubleOf([]), version: 1, transaction: (work) => work() }

    expect(nextVersions(db)).toEqual([2])
    expectTypeOf<ReadonlyDatabase['version']>().toEqualTypeOf<number>()
  })

  test('can be given to the query builders', () => {
    const statements: string[] = []
    const db = doubleOf(statements)

    execute(db, kysely<{ words: { word: string } }>().selectFrom('words').select('word'))

    expect(statements).toEqual(['select "word" from "words"'])
    expectTypeOf(drizzle(db)).toHaveProperty('insert')
    expectTypeOf<Replicated<ReadonlyDatabase, never, never>>().toExtend<Parameters<typeof kysely>[0]>()
  })
})

test('a delegated proof-of-stake node runs on a state without `locked`', () => {
  // A chain with a single producer, whose clock is at the time of its first block.
  const { genesis } = defaultDelegatedProofOfStakeOptions
  const options = { ...defaultDelegatedProofOfStakeOptions, producers: 1, genesis: { ...genesis, schedule: ['a'] } }
  const env = {
    self: 'a',
    date: () => genesis.time * 1000 + options.blockInterval,
    sign: () => new Uint8Array(64),
    verify: () => true,
    persist: nothing,
    send: nothing,
    setTimer: nothing,
    adopt: nothing,
    decide: nothing,
  } as unknown as DelegatedProofOfStakeEnvironment
  const node = new DelegatedProofOfStake(env, ['a'], options)

  // A state from before the field `locked` existed.
  const { locked: _, ...earlier } = node.state
  const state: DelegatedProofOfStakeState = earlier
  node.state = state
  node.start()

  expect(state.produced.height).toBe(1)
  // A later program can still use the field as a number.
  expect(state.locked + 1).toBeGreaterThan(0)
})

test('an engine with neither `status` nor `standing` is refused with a reason', () => {
  // `standing` is the former name of `status`. The type demands neither, so `withStatus` checks at run time.
  expect(() => withStatus({} as LogEngine<unknown, unknown, unknown>)).toThrow('an engine needs the field `status`')
})

/** True if an object without the fields `Later` still has the type, although those fields are not typed as optional. */
type Serves<Type, Later extends keyof Type> =
  Omit<Type, Later> extends Type ? (undefined extends Type[Later] ? false : true) : false

test('other types serve the programs from before and after they grew', () => {
  // The numbers are placeholders for type arguments that do not matter here.
  expectTypeOf<Serves<World, 'compact'>>().toEqualTypeOf<true>()
  expectTypeOf<Serves<MachineEnvironment<1, 2>, 'respond'>>().toEqualTypeOf<true>()
  expectTypeOf<MachineEnvironment<1, 2>>().toExtend<Responds>()
  expectTypeOf<Serves<SchedulerChoice, 'futures'>>().toEqualTypeOf<true>()
  expectTypeOf<Serves<RunningServer, 'identity' | 'ready'>>().toEqualTypeOf<true>()
  expectTypeOf<Serves<LogEngine<1, 2, 3>, 'status'>>().toEqualTypeOf<true>()
  expectTypeOf<Serves<RaftState, 'heard' | 'beats'>>().toEqualTypeOf<true>()
  expectTypeOf<Serves<MultiPaxosState, 'heard' | 'seen' | 'goesBy' | 'behind' | 'beats'>>().toEqualTypeOf<true>()
})
