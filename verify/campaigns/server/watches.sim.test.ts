import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulateCheck } from './campaign-runs.ts'
import type { Trial } from './trial.ts'
import { ChangeWatcher } from './watches.ts'

// The campaign `server` records in a `Trial` which writes under `kv/` were acknowledged and which were rejected. At
// the end, `ChangeWatcher.check` compares that with the store's history. It must still work after the store has
// compacted them.

/**
 * Writes revisions 2 to 4, of which 3 is outside `kv/`, and compacts them. `record` then claims outcomes of writes.
 * Returns the violation that the check finds, if any.
 */
async function checkAfterCompaction(record: (trial: Trial) => void): Promise<string | undefined> {
  let violation: string | undefined
  const { failure } = await simulateCheck({ members: 1, timeLimit: 60_000 }, async (trial) => {
    const { world } = trial
    await using client = trial.connect()
    await client.put('kv/a', 'first')
    await client.put('other', '')
    await client.put('kv/a', 'last')

    // This fault compacts the store when it ends. The failing watch confirms that the writes are gone from the history.
    world.inject('compaction', await world.leader(), { duration: 100 })
    await sleep(1000)
    await expect(client.watch('kv/a', { from: 3 }).next()).rejects.toThrow('compacted')

    record(trial)
    try {
      await new ChangeWatcher(trial).check()
    } catch (error) {
      violation = String(error)
    }
  })

  expect(failure).toBeUndefined()
  return violation
}

test('a compacted write does not count as lost', async () => {
  // Claim the first write, which really happened. `at` is the time of its response, which this check ignores.
  const violation = await checkAfterCompaction(({ writes }) => writes.push({ revision: 2, at: 0 }))

  expect(violation).toBeUndefined()
})

test('a compaction does not hide a lost write', async () => {
  // Claim an acknowledged write at revision 3, at which nothing under `kv/` has changed.
  const violation = await checkAfterCompaction(({ writes }) => writes.push({ revision: 3, at: 0 }))

  expect(violation).toContain('is never lost')
})

test('a compaction does not hide a rejected write that was applied', async () => {
  const violation = await checkAfterCompaction(({ rejectedValues }) => rejectedValues.add('first'))

  expect(violation).toContain('is never applied')
})
