import { expect, test } from 'vitest'
import { engineNames } from '../../../src/assembly/names/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { withoutFaults, collect } from '../../fixtures/replicate/observed-counter.ts'

// A member's `events()` tell an operator about its leader, its readiness, and the cluster's fault tolerance. `collect`
// returns an array that keeps growing as they arrive.

test.each(engineNames)('%s: events report a failover and a lost quorum', async (engine) => {
  const members = engine === 'pbft' ? ['a', 'b', 'c', 'd'] : ['a', 'b', 'c']
  await simulateReplicas({ ...withoutFaults, engine, members }, async (replicas) => {
    const leader = (): string =>
      members.find((name) => replicas.replica(name).ready && replicas.replica(name).leads) ?? ''

    // The first election.
    expect(replicas.replica('a').ready).toBe(false)
    await replicas.sleep(2000)
    const first = leader()
    const [watcher = '', other = ''] = members.filter((name) => name !== first)
    const events = collect(replicas.replica(watcher).events())
    await replicas.sleep(1000)
    expect(events.splice(0)).toEqual([{ type: 'leader', leader: first }, { type: 'ready' }])

    // The failover.
    replicas.crash(first)
    await replicas.replica(watcher).propose(1)
    await replicas.sleep(500)
    expect(events.findLast(({ type }) => type === 'leader')).toEqual({ type: 'leader', leader: leader() })
    expect(replicas.replica(first).ready).toBe(false)
    expect(replicas.replica(watcher).ready).toBe(true)

    /** Takes the events so far, and returns their types, except for changes of leader. */
    const takeConditions = (): string[] => events.splice(0).flatMap(({ type }) => (type === 'leader' ? [] : [type]))
    // Discard the events of the failover.
    takeConditions()

    // A second crash costs the quorum, until `heal` restarts both members.
    replicas.crash(other)
    await replicas.sleep(3000)
    expect(takeConditions()).toEqual(['quorum-lost'])
    expect(replicas.replica(watcher).ready).toBe(false)

    await replicas.heal()
    await replicas.sleep(1000)
    expect(takeConditions()).toEqual(['ready'])
  })
})

test('on request, events report how many failures the cluster tolerates, and why', async () => {
  await simulateReplicas(withoutFaults, async (replicas) => {
    await replicas.sleep(2000)
    const events = collect(replicas.replica('a').events({ all: true }))
    await replicas.sleep(100)

    replicas.crash('c')
    await replicas.sleep(2000)
    await replicas.heal()
    await replicas.sleep(1000)

    const reports = events
      .filter((event) => event.type === 'tolerance')
      .map(({ failures, unhealthy }) => ({ failures, unhealthy }))
    expect(reports).toEqual([
      { failures: 1, unhealthy: {} },
      { failures: 0, unhealthy: { c: 'unreachable' } },
      { failures: 1, unhealthy: {} },
    ])
  })
})
