import { expect, test } from 'vitest'
import { machine, migrations, numbersOf, range, rowsOf } from '../../../../test/fixtures/sqlite/numbers-cluster.ts'
import { Rejected, Unknown } from '../../../core/index.ts'
import { simulateReplicas } from '../../../testing/replicas/simulate-replicas.ts'
import { sqlite } from '../../index.ts'

// Goal: SQLite machines work in `simulateReplicas`. `machine` inserts each command, a number, into the table
// `t (n, luck)`, where `luck` defaults to a random number. `numbersOf` reads the column `n`, and `rowsOf` whole rows.

test('a simulated cluster migrates under faults, and the same seed gives the same rows', async () => {
  const next = sqlite({
    previous: machine,
    migrations: [...migrations, 'ALTER TABLE t ADD COLUMN at; UPDATE t SET at = CURRENT_TIMESTAMP'],
    apply: (db, n: number) => db.prepare(`INSERT INTO t (n, at) VALUES (?, datetime('now'))`).run(n).changes,
  })

  const results: unknown[] = []
  for (const seed of [1, 1]) {
    await simulateReplicas({ machine: next, upgradeFrom: machine, seed }, async (replicas) => {
      const acknowledged: number[] = []
      for (const n of range(0, 16)) {
        if (n === 8) await replicas.upgrade()
        try {
          await replicas.replica().propose(n)
          acknowledged.push(n)
        } catch (error) {
          const isFault = error instanceof Unknown || (error instanceof Rejected && error.detail.code !== 'thrown')
          if (!isFault) throw error
        }
      }

      await replicas.heal()
      const numbers = await numbersOf(replicas.replica())
      expect(numbers).toEqual(expect.arrayContaining(acknowledged))
      expect(new Set(numbers).size).toBe(numbers.length)
      results.push(await rowsOf(replicas.replica()))
    })
  }

  const [firstRun, secondRun] = results
  // The simulated clock starts in 2030.
  expect(firstRun).toContainEqual({
    n: expect.any(Number),
    luck: expect.any(Number),
    at: expect.stringMatching(/^2030/),
  })
  expect(secondRun).toEqual(firstRun)
})

/** An upgrade to a migration that would store other values on each member. */
const refusedUpgrade = {
  machine: sqlite({
    previous: machine,
    migrations: [...migrations, "UPDATE t SET luck = fts5_locale('de', n)"],
    apply: (db, n: number) => db.prepare('INSERT INTO t (n) VALUES (?)').run(n).changes,
  }),
  upgradeFrom: machine,
  seeds: 1,
  disturbances: false,
}
const refusal = 'migration 2 is refused: the result of fts5_locale()'

test('a member does not propose a migration that would store other values on each member', async () => {
  await simulateReplicas(refusedUpgrade, async (replicas) => {
    await replicas.replica().propose(1)

    for (const name of replicas.members) replicas.deploy(name)
    await replicas.sleep(10_000)

    const member = replicas.replica()
    expect(member.version).toBe(1)
    for await (const event of member.events({ all: true })) {
      if (event.type !== 'switch-blocked') continue
      expect(event.reason).toContain(refusal)
      break
    }
  })
})

test('a simulated upgrade throws if a real cluster would refuse its migration', async () => {
  const simulation = simulateReplicas(refusedUpgrade, async (replicas) => {
    await replicas.replica().propose(1)
    await replicas.upgrade()
  })

  await expect(simulation).rejects.toThrow(refusal)
})
