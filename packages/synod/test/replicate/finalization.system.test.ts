import { expect, test } from 'vitest'
import { silent } from '../../src/replicate/options.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import { counter, LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// After an upgrade of Synod, the members can go back to the old release until the upgrade is _finalized_. That happens
// by itself once all members run the new release, unless one of them _holds_ the upgrade with the option `holdUpgrade`.
// The operator then calls `finalizeUpgrade`, or restarts that member without the option.
//
// Goal: an upgrade stays reversible for as long as it is held. Method: simulated clusters, by default of the members a,
// b and c. A member holds the upgrade if its name is in the set `holding` when it starts. A command with a `key` is
// accepted only after the finalization, so the tests use such commands to observe it.

/** One run of the simulation, without injected faults. `counter` adds each command to a total, and returns that. */
const calm = { machine: counter, seed: 1, disturbances: false }

function isFinalized(member: { prometheusMetrics(): string }): boolean {
  return member.prometheusMetrics().includes('\nsynod_replicate_upgrade_finalized 1')
}

test('one member holds the upgrade, and so does one that is down', async () => {
  const holding = new Set(['c'])
  await simulateReplicas({ ...calm, holding }, async (replicas) => {
    const a = replicas.replica('a')
    await a.propose(1)
    await replicas.sleep(1000)
    await expect(a.propose(1, { key: 'k' })).rejects.toThrow('finalized')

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
    expect(await a.propose(1, { key: 'k' })).toBe(3)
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
    expect(await replicas.replica('d').propose(1, { key: 'k' })).toBe(2)
  })
})

test('a member logs the state of the upgrade, and the finalization has its own command number', async () => {
  const cluster = await LocalCluster.create()
  const lines: string[] = []
  const record = (line: string): void => void lines.push(line)
  // A command sets the state to a given time. The command 0 makes `apply` read the clock instead.
  const machine = { initial: () => 0, apply: (_: number, time: number) => time || Date.now() }
  const log = { ...silent, info: record, warn: record }
  // This is a real member a, which is the only one in its cluster.
  const member = await cluster.start({ ...cluster.options('a', 'a'), machine, holdUpgrade: true, log })
  const countLogged = (text: string): number => lines.filter((line) => line.includes(text)).length

  await member.propose(1)
  await expect.poll(() => countLogged('not finalized: `holdUpgrade` is set on a'), { timeout: 20_000 }).toBe(1)
  expect(countLogged('cannot go back')).toBe(0)

  // The old release does not replicate the clock, so a command that reads it may prevent going back. The member warns
  // of that only once.
  await Promise.all([member.propose(0), member.propose(0)])
  expect(countLogged('cannot go back')).toBe(1)

  await Promise.all([member.finalizeUpgrade(), member.finalizeUpgrade()])
  expect(countLogged('upgrade is finalized')).toBe(1)
  // The three commands, and one raise each to the levels 2 and 3.
  expect(member.metrics().commands).toBe(5)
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

test('a command waits for a finalization that is about to happen', async () => {
  const holding = new Set(['a'])
  await simulateReplicas({ ...calm, members: ['a'], holding }, async (replicas) => {
    await replicas.replica('a').propose(1)

    replicas.crash('a')
    holding.clear()
    replicas.start('a')

    expect(await replicas.replica('a').propose(1, { key: 'k' })).toBe(2)
  })
})
