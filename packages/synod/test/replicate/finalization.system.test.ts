import { join } from 'node:path'
import { expect, test } from 'vitest'
import { restoreFromBackup } from '../../src/replicate/backup/offline.ts'
import { silent } from '../../src/replicate/options.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import { counter, LocalCluster } from '../fixtures/replicate/local-cluster.ts'
import { serveAtLevel2 } from '../../../../verify/old-level.ts'

// After an upgrade of Synod, the members can go back to the old release until the upgrade is _finalized_. That happens
// by itself once all members run the new release, unless one of them _holds_ the upgrade with the option `holdUpgrade`.
// The operator then calls `finalizeUpgrade`, or restarts that member without the option.
//
// Goal: an upgrade stays reversible for as long as it is held. Method: simulated clusters, by default of the members a,
// b and c. A member holds the upgrade if its name is in the set `holding` when it starts. A hold does not keep
// a cluster below level 3, at which members begin to serve.

/** One run of the simulation, without injected faults. `counter` adds each command to a total, and returns that. */
const calm = { machine: counter, seed: 1, disturbances: false }

function isFinalized(member: { prometheusMetrics(): string }): boolean {
  return member.prometheusMetrics().includes('\nsynod_replicate_upgrade_finalized 1')
}

function levelOf(member: { prometheusMetrics(): string }): number {
  return Number(/^synod_replicate_cluster_level (\d+)$/m.exec(member.prometheusMetrics())?.[1])
}

const engines = ['raft', 'multi-paxos', 'pbft'] as const
const fourMembers = ['a', 'b', 'c', 'd']

test.each(engines)('a new cluster that holds the upgrade serves at level 3: %s', async (engine) => {
  await simulateReplicas({ ...calm, engine, members: fourMembers, holding: new Set(fourMembers) }, async (replicas) => {
    const a = replicas.replica('a')

    await a.propose(1, { key: 'k' })
    expect(levelOf(a)).toBe(3)

    await replicas.sleep(10_000)
    expect(levelOf(a)).toBe(3)
  })
})

test.each(engines)('old data is raised to level 3 despite a hold and a member that is down: %s', async (engine) => {
  const oldRelease = serveAtLevel2()
  const holding = new Set<string>()
  await simulateReplicas({ ...calm, engine, members: fourMembers, holding }, async (replicas) => {
    await replicas.replica('a').propose(1)
    await replicas.sleep(1000)
    expect(levelOf(replicas.replica('a'))).toBe(2)

    for (const member of fourMembers) replicas.crash(member)
    oldRelease.mockRestore()
    for (const member of ['a', 'b', 'c']) {
      holding.add(member)
      replicas.start(member)
    }

    expect(await replicas.replica('a').propose(1)).toBe(2)
    expect(levelOf(replicas.replica('a'))).toBe(3)
  })
})

test('one member holds the upgrade, and so does one that is down', async () => {
  const holding = new Set(['c'])
  await simulateReplicas({ ...calm, holding }, async (replicas) => {
    const a = replicas.replica('a')
    await a.propose(1)
    await replicas.sleep(1000)
    expect(isFinalized(a)).toBe(false)

    // Member c stops holding the upgrade, but b is down by then. So the upgrade is still not finalized.
    replicas.crash('b')
    await replicas.sleep(2000)
    replicas.crash('c')
    holding.clear()
    replicas.start('c')
    await replicas.sleep(2000)
    expect(await a.propose(1)).toBe(2)
    expect(isFinalized(a)).toBe(false)

    // Once b is back, it is finalized.
    replicas.start('b')
    await replicas.sleep(2000)
    expect(isFinalized(a)).toBe(true)
  })
})

test('a lost member no longer holds the upgrade once it is removed', async () => {
  await simulateReplicas({ ...calm, holding: new Set(['c']) }, async (replicas) => {
    const a = replicas.replica('a')
    await a.propose(1)
    await replicas.sleep(1000)

    replicas.crash('c')
    await replicas.sleep(2000)
    expect(isFinalized(a)).toBe(false)

    await a.removeMember('c')
    await replicas.sleep(2000)
    expect(isFinalized(a)).toBe(true)
  })
})

test('with PBFT, a held upgrade is finalized only if most voters ask', async () => {
  const members = ['a', 'b', 'c', 'd']
  await simulateReplicas({ ...calm, engine: 'pbft', members, holding: new Set(members) }, async (replicas) => {
    await replicas.replica('a').propose(1)

    const calls = ['a', 'b'].map(async (name) => replicas.replica(name).finalizeUpgrade())
    await replicas.sleep(3000)
    expect(isFinalized(replicas.replica('a'))).toBe(false)

    await Promise.all([...calls, replicas.replica('c').finalizeUpgrade()])
    expect(isFinalized(replicas.replica('c'))).toBe(true)
  })
})

test('a member logs the state of the upgrade, and the finalization has its own command number', async () => {
  const cluster = await LocalCluster.create()
  const lines: string[] = []
  const record = (line: string): void => void lines.push(line)
  const log = { ...silent, info: record, warn: record }
  // This is a real member a, which is the only one in its cluster.
  const member = await cluster.start({ ...cluster.options('a', 'a'), machine: counter, holdUpgrade: true, log })
  const countLogged = (text: string): number => lines.filter((line) => line.includes(text)).length

  await member.propose(1)
  await expect.poll(() => countLogged('not finalized: `holdUpgrade` is set on a'), { timeout: 20_000 }).toBe(1)

  await Promise.all([member.finalizeUpgrade(), member.finalizeUpgrade()])
  expect(countLogged('upgrade is finalized')).toBe(1)
  // The command, and the raise to level 4.
  expect(member.metrics().commands).toBe(2)
})

test('a new cluster logs no upgrade', async () => {
  const cluster = await LocalCluster.create()
  const lines: string[] = []
  const log = { ...silent, info: (line: string) => void lines.push(line) }
  const member = await cluster.start({ ...cluster.options('a', 'a'), machine: counter, log })

  await member.propose(1)

  expect(isFinalized(member)).toBe(true)
  expect(lines.filter((line) => line.includes('no longer return'))).toEqual([])
})

test('a new cluster that begins with a backup of a lower level logs no upgrade', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  const old = await cluster.start({ ...cluster.options('a', 'a', 'old'), machine: counter, holdUpgrade: true })
  await old.propose(1)
  await old.backup(file)
  await old.close()

  const lines: string[] = []
  const log = { ...silent, info: (line: string) => void lines.push(line) }
  const options = { ...cluster.options('a', 'a', 'restored'), machine: counter, log }
  await restoreFromBackup(options, file)
  const member = await cluster.start(options)

  await expect.poll(() => isFinalized(member)).toBe(true)
  expect(lines.filter((line) => line.includes('no longer return'))).toEqual([])
})

test('a command waits for a finalization that is about to happen', async () => {
  const holding = new Set(['a'])
  await simulateReplicas({ ...calm, members: ['a'], holding }, async (replicas) => {
    await replicas.replica('a').propose(1)

    replicas.crash('a')
    holding.clear()
    replicas.start('a')

    expect(await replicas.replica('a').propose(1)).toBe(2)
    expect(isFinalized(replicas.replica('a'))).toBe(true)
  })
})
