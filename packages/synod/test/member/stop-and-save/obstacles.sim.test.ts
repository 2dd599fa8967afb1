import { expect, test } from 'vitest'
import { Member, type MemberHooks } from '../../../src/member/index.ts'
import type { TallyContext } from '../../../src/testing/tally-machine.ts'
import {
  gracePeriod,
  snapshotIndexAfterRestart,
  startWithFiveWrites,
  stopAndWait,
} from '../../fixtures/member/stop-and-save.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// `stopAndSave` ends even without a quorum or a working disk, and takes no snapshot if none is wanted. It waits at most
// `gracePeriod` for requests and a successor. In these tests, a member loses power as soon as its stop has ended, and
// `stopAndWait` returns the stop's outcome and what the member had applied.
//
// The simulated cluster replicates a list of numbers. `startPut(member, number)` submits one without waiting.

function notSavedWarnings(cluster: TallyCluster): string[] {
  return cluster.logs.filter((line) => line.includes('may not be saved'))
}

test('a member without a quorum saves its state although a request is outstanding', () => {
  const cluster = startWithFiveWrites()
  const id = cluster.leader() ?? ''
  cluster.isolate(id)
  cluster.act(id, () => void cluster.startPut(id, 6))

  const stop = stopAndWait(cluster, id, { withinMs: gracePeriod + 100 })

  expect(snapshotIndexAfterRestart(cluster, id)).toBe(stop.applied)
})

test('the last member of a cluster does not wait for the grace period', () => {
  const cluster = startWithFiveWrites()
  const [id = '', other = ''] = cluster.followers()
  cluster.kill(cluster.leader() ?? '')
  cluster.kill(other)

  const stop = stopAndWait(cluster, id, { withinMs: gracePeriod / 2 })

  expect(snapshotIndexAfterRestart(cluster, id)).toBe(stop.applied)
})

test('a member whose disk hangs gives up with a warning', () => {
  const cluster = startWithFiveWrites()
  const [id = ''] = cluster.followers()
  const longAfterTheTest = 1e9
  cluster.node(id).diskStalledUntil = longAfterTheTest

  const stop = stopAndWait(cluster, id)

  expect(stop.outcome).toBe('stalled')
  expect(notSavedWarnings(cluster)).toEqual([expect.stringContaining('the disk does not respond')])
})

test('a member whose disk is full gives up with a warning, and loses nothing', () => {
  const cluster = startWithFiveWrites(new TallyCluster({ nodes: ['a'] }))
  const { faults } = cluster.node('a').disk
  faults.capacity = 0

  const stop = stopAndWait(cluster, 'a', { withinMs: gracePeriod })
  faults.capacity = undefined
  cluster.startAll()

  expect(stop.outcome).toBe('stopped')
  expect(notSavedWarnings(cluster)).toHaveLength(1)
  expect(cluster.read('a')).toEqual([1, 2, 3, 4, 5])
})

// Through these hooks, the application says that no entry is worth saving, or that a restart should replay the log.
test.each<{ what: string; hooks: MemberHooks<TallyContext> }>([
  { what: 'has run no new command', hooks: { lastCommandIndex: () => 0 } },
  { what: 'defers its saves', hooks: { defersSaving: () => true } },
])('a member that $what takes no snapshot', ({ hooks }) => {
  const cluster = startWithFiveWrites(new TallyCluster({}, (parts) => new Member({ ...parts, hooks })))

  stopAndWait(cluster, 'a')

  expect(snapshotIndexAfterRestart(cluster, 'a')).toBe(0)
  expect(notSavedWarnings(cluster)).toEqual([])
})

test('a PBFT member stops without a snapshot of its own, and loses nothing', () => {
  const cluster = startWithFiveWrites(new TallyCluster({ engine: 'pbft' }))

  const stop = stopAndWait(cluster, 'b', { withinMs: gracePeriod / 2 })
  cluster.start('b')

  expect(stop.outcome).toBe('stopped')
  expect(cluster.read('b')).toEqual([1, 2, 3, 4, 5])
})
