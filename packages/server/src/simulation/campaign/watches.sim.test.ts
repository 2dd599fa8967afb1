import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { memberConfigs } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed, type Setup } from '../run.ts'
import { Trial } from './trial.ts'
import { Follower } from './watches.ts'

/** Writes revisions 2 to 4, compacts them, and checks them against the outcomes that `record` claims. */
async function checkAfterCompaction(record: (trial: Trial) => void): Promise<string | undefined> {
  let violation: string | undefined
  const scenario: Setup['scenario'] = async (world) => {
    const trial = new Trial(world, false, new Map())
    await using client = trial.connect()
    await client.put('kv/a', 'first')
    await client.put('other', '')
    await client.put('kv/a', 'last')
    world.inject('compaction', await world.leader(), { duration: 100 })
    await sleep(1000)
    await expect(client.watch('kv/a', { from: 3 }).next()).rejects.toThrow('compacted')
    record(trial)
    await new Follower(trial).check().catch((error: unknown) => (violation = String(error)))
  }
  const setup = { configs: memberConfigs(1, 'raft'), faults: [], bottlenecks: [], timeLimit: 60_000, scenario }
  const restore = intercept()
  const { failure } = await runSeed(setup, 1).finally(restore)
  expect(failure).toBeUndefined()
  return violation
}

test('a compacted write does not count as lost', async () => {
  expect(await checkAfterCompaction(({ writes }) => writes.push({ revision: 2, at: 0 }))).toBeUndefined()
})

test('a compaction does not hide a lost write', async () => {
  expect(await checkAfterCompaction(({ writes }) => writes.push({ revision: 3, at: 0 }))).toContain('is never lost')
})

test('a compaction does not hide a rejected write that was applied', async () => {
  expect(await checkAfterCompaction(({ rejectedValues }) => rejectedValues.add('first'))).toContain('is never applied')
})
