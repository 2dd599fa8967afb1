import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { versioned } from '../../src/machine/plain/versioned.ts'
import { hitCounter, HitCounterCluster } from '../fixtures/replicate/hit-counter-cluster.ts'

// A member that restarts has the state that is in its directory, and is refused if it has lost that directory. The
// machine counts hits. `among` names the members of a cluster, one letter each.

test('a single member keeps its state across restarts and snapshots', async () => {
  const cluster = await HitCounterCluster.create()
  const commandsPerRun = 10

  for (const runs of [1, 2]) {
    await using a = await cluster.start('a', { among: 'a', engine: 'multi-paxos', snapshotEntries: 5 })
    for (let i = 0; i < commandsPerRun; i++) await a.propose({ add: 1 })
    expect(await a.read((state) => state.hits)).toBe(runs * commandsPerRun)
  }
})

test('a member that restarts without its peers serves local reads from the state that it had applied', async () => {
  const cluster = await HitCounterCluster.create()
  const [a, b] = await Promise.all([cluster.start('a', { among: 'ab' }), cluster.start('b', { among: 'ab' })])
  for (let i = 0; i < 3; i++) await a.propose({ add: 1 })
  await Promise.all([a.close(), b.close()])

  await using alone = await cluster.start('a', { among: 'ab' })

  expect(await alone.read((state) => state.hits, { consistency: 'local' })).toBe(3)
})

test('a member migrates its state once when it starts with a new version', async () => {
  const cluster = await HitCounterCluster.create()
  const doublingVersion = versioned({
    ...hitCounter,
    version: 1,
    previous: hitCounter,
    migrate: ({ hits }) => ({ hits: 2 * hits }),
  })
  const old = await cluster.start('a', { among: 'a' })
  await old.propose({ add: 3 })
  await old.close()

  const upgraded = await cluster.start('a', { among: 'a', machine: doublingVersion })
  await expect.poll(() => upgraded.version, { timeout: 20_000 }).toBe(1)
  const expected = { hits: 2 * 3 + 1 }
  expect(await upgraded.propose({ add: 1 })).toEqual(expected)

  await upgraded.close()
  const restarted = await cluster.start('a', { among: 'a', machine: doublingVersion })
  expect(await restarted.read()).toEqual(expected)
})

test('a member whose directory was emptied is refused, and its callers are told why', async () => {
  const cluster = await HitCounterCluster.create()
  const start = async (node: string) => cluster.start(node, { among: 'abc' })
  const [, , c] = await Promise.all([start('a'), start('b'), start('c')])
  await c.propose({ add: 1 })
  await c.close()

  rmSync(cluster.directoryOf('c'), { recursive: true })
  const wiped = await start('c')

  await expect(wiped.read()).rejects.toThrow(/^this member has stopped: member c has lost its disk/)
})

test('an added member cannot join again with an empty directory', async () => {
  const cluster = await HitCounterCluster.create()
  const a = await cluster.start('a', { among: 'a' })
  await a.addMember('b', cluster.addressOf('b'))
  const b = await cluster.start('b', { among: 'ab', join: true })
  await expect.poll(() => a.members.filter(({ votes }) => votes)).toHaveLength(2)
  await b.close()

  rmSync(cluster.directoryOf('b'), { recursive: true })
  const joiningAgain = cluster.start('b', { among: 'ab', join: true })

  await expect(joiningAgain).rejects.toThrow('member b has already run with another directory')
  await expect(joiningAgain).rejects.toMatchObject({ code: 'lost-disk' })
})
