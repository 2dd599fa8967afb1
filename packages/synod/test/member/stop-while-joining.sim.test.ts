import { expect, test, vi } from 'vitest'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'

// Goal: a member can be stopped before its engine has started. Method: only member a of a new cluster is started. Its
// engine starts only after its peers have accepted the ID of its disk, so it keeps waiting for b and c.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure.

test('a member that is stopped while it waits for its peers rejects its requests, and never starts its engine', () => {
  const cluster = new TallyCluster()
  cluster.start('a')
  cluster.run(1000)
  const member = cluster.runningMember('a')
  const done = vi.fn<() => void>()
  const failed = vi.fn<() => void>()
  const start = vi.spyOn(member.engine, 'start')

  cluster.act('a', () => member.submit(tallyOperation(1), { applied() {}, readable() {}, failed }))
  cluster.act('a', () => member.stop(done))
  cluster.run(10)

  expect(done).toHaveBeenCalledOnce()
  expect(failed.mock.calls).toMatchObject([[{ name: 'Rejected', detail: { code: 'stopping' } }]])

  // The peers accept its disk, which would otherwise start the engine.
  for (const id of ['b', 'c']) cluster.start(id)
  cluster.run(1000)
  expect(start).not.toHaveBeenCalled()
  expect(cluster.put('a', 2)).toMatchObject({ name: 'Rejected', detail: { code: 'stopping' } })
})

test('stopping a member that has halted completes immediately', () => {
  const cluster = new TallyCluster()
  cluster.start('a')
  cluster.run(1000)
  const member = cluster.runningMember('a')
  const done = vi.fn<() => void>()

  member.halt({ code: 'corrupt', message: 'the disk is damaged' })
  member.stop(done)

  expect(done).toHaveBeenCalledOnce()
})
