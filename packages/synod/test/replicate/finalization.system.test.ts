import { expect, test } from 'vitest'
import { silent } from '../../src/replicate/options.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import { counter, LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: an upgrade of Synod stays reversible for as long as the operator holds it. Method: simulations, in which the
// members in `holding` start with `holdUpgrade`, and one real member. A command with a `key` needs a finalized upgrade.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`.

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

    // Member c stops holding the upgrade while b is down.
    replicas.crash('b')
    await replicas.sleep(2000)
    replicas.crash('c')
    holding.clear()
    replicas.start('c')
    await replicas.sleep(2000)
    expect(await a.propose(1)).toBe(2)
    expect(isFinalized(a)).toBe(false)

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
  // The command 0 makes `apply` read the clock.
  const machine = { initial: () => 0, apply: (_: number, time: number) => time || Date.now() }
  const log = { ...silent, info: record, warn: record }
  const member = await cluster.start({ ...cluster.options('a', 'a'), machine, holdUpgrade: true, log })
  const countLogged = (text: string): number => lines.filter((line) => line.includes(text)).length

  await member.propose(1)
  await expect.poll(() => countLogged('not finalized: `holdUpgrade` is set on a'), { timeout: 20_000 }).toBe(1)
  expect(countLogged('cannot go back')).toBe(0)

  await Promise.all([member.propose(0), member.propose(0)])
  expect(countLogged('cannot go back')).toBe(1)

  await Promise.all([member.finalizeUpgrade(), member.finalizeUpgrade()])
  expect(countLogged('upgrade is finalized')).toBe(1)
  // The three commands, and one finalization.
  expect(member.metrics().commands).toBe(4)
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
