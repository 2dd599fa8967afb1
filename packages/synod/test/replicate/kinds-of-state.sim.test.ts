import { expect, test } from 'vitest'
import { collections, Rejected, table, Unknown, type ReadonlyTables, type StorageMachine } from '../../src/api/index.ts'
import { simulateReplicas, type SimulatedReplicas } from '../../src/api/testing.ts'
import { sqlite, type ReadonlyDatabase } from '../../src/sqlite/index.ts'

// Goal: states that change in place keep rejections, and survive migrations that throw, as an immutable state does.
// Method: each kind stores the numbers that it is given, and throws only after it has changed its state.
//
// In `simulateReplicas`, the members start with the code `upgradeFrom`. `deploy(member)` kills one member, and restarts
// it with the code `machine`, or with the code that is given. `upgrade()` deploys `machine` on all members. `heal()`
// ends all faults, and waits until the members have the same state.

interface Kind<State> {
  readonly name: string
  /** Version 1 of the machine. It rejects numbers above the limit. */
  first(limit: number): StorageMachine<State, number, unknown>
  /**
   * Version 2, which stores each number plus 1,000. Its migration adds 1,000 to the numbers of version 1, and then
   * throws if `isBroken` is set.
   */
  second(options: { readonly isBroken: boolean }): StorageMachine<State, number, unknown>
  /** Returns the stored numbers in order. */
  numbers(state: State): number[]
}

function throwIfOver(number: number, limit: number): void {
  if (number > limit) throw new RangeError('over the limit')
}

const schema = { numbers: table<number, true>() }

const tables: Kind<ReadonlyTables<typeof schema>> = {
  name: 'collections',
  first: (limit) =>
    collections(schema, ({ numbers }, number: number) => {
      numbers.set(number, true)
      throwIfOver(number, limit)
    }),
  second: ({ isBroken }) =>
    collections(schema, ({ numbers }, number: number) => numbers.set(number + 1000, true), {
      version: 2,
      previous: tables.first(Infinity),
      migrate({ numbers }) {
        for (const [number] of Array.from(numbers)) {
          numbers.delete(number)
          numbers.set(number + 1000, true)
        }
        if (isBroken) throw new RangeError('broken')
      },
    }),
  numbers: ({ numbers }) => Array.from(numbers, ([number]) => number),
}

const create = 'CREATE TABLE t (n INTEGER)'

function firstDatabase(limit: number) {
  return sqlite({
    migrations: [create],
    apply(db, number: number) {
      db.prepare('INSERT INTO t VALUES (?)').run(number)
      throwIfOver(number, limit)
    },
  })
}

const database: Kind<ReadonlyDatabase> = {
  name: 'sqlite',
  first: firstDatabase,
  second: ({ isBroken }) =>
    sqlite({
      // The broken statement fails on malformed JSON.
      migrations: [create, `UPDATE t SET n = n + 1000; ${isBroken ? "UPDATE t SET n = json('{' || n)" : ''}`],
      previous: firstDatabase(Infinity),
      apply: (db, number: number) => void db.prepare('INSERT INTO t VALUES (?)').run(number + 1000),
    }),
  numbers: (db) =>
    db
      .prepare('SELECT n FROM t ORDER BY n')
      .all()
      .map((row) => Number(row['n'])),
}

const kinds: readonly Kind<unknown>[] = [tables, database]
/** One seed, without random faults. */
const calm = { seeds: 1, disturbances: false }

async function expectNumbers(
  kind: Kind<unknown>,
  replicas: SimulatedReplicas<unknown, number, unknown>,
  expected: readonly number[],
): Promise<void> {
  for (const member of replicas.members)
    expect(await replicas.replica(member).read((state) => kind.numbers(state))).toEqual(expected)
}

test.each(kinds)('a rejected command stays rejected after a kill and a fix: $name', async (kind) => {
  await simulateReplicas({ machine: kind.first(50), upgradeFrom: kind.first(10), ...calm }, async (replicas) => {
    await replicas.replica().propose(1)
    await expect(replicas.replica().propose(30)).rejects.toBeInstanceOf(Rejected)

    // The new code would accept 30, but the replay must not revive it.
    await replicas.heal()
    for (const member of replicas.members) replicas.deploy(member)
    await replicas.replica().propose(40)

    await expectNumbers(kind, replicas, [1, 40])
  })
})

for (const kind of kinds) {
  test(`a migration that throws changes nothing, and its fix runs once: ${kind.name}`, async () => {
    const options = { machine: kind.second({ isBroken: true }), upgradeFrom: kind.first(50), ...calm }
    await simulateReplicas(options, async (replicas) => {
      await replicas.replica().propose(1)

      await expect(replicas.upgrade()).rejects.toThrow('the migration to version 2 has failed')
      await replicas.replica().propose(2)
      await expectNumbers(kind, replicas, [1, 2])

      for (const member of replicas.members) replicas.deploy(member, kind.second({ isBroken: false }))
      // Give the cluster time to notice the new code, and to migrate.
      await replicas.sleep(4000)
      await expectNumbers(kind, replicas, [1001, 1002])
    })
  })
}

test('collections are upgraded under faults, and each acknowledged command is migrated once', async () => {
  await simulateReplicas(
    { machine: tables.second({ isBroken: false }), upgradeFrom: tables.first(999), seeds: 3 },
    async (replicas) => {
      const acknowledged: number[] = []
      const client = async (): Promise<void> => {
        for (let number = 0; number < 40; number++) {
          try {
            await replicas.replica().propose(number)
            acknowledged.push(number + 1000)
          } catch (error) {
            if (!(error instanceof Rejected || error instanceof Unknown)) throw error
          }
          await replicas.sleep(replicas.choose(150))
        }
      }

      await Promise.all([client(), replicas.upgrade()])
      await replicas.heal()

      const numbers = await replicas.replica().read((state) => tables.numbers(state))
      expect(numbers).toEqual(expect.arrayContaining(acknowledged))
      await expectNumbers(tables, replicas, numbers)
    },
  )
})
