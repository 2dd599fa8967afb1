import { expect, test, vi } from 'vitest'
import { DiskError } from '../../src/core/index.ts'
import { epochOf } from '../../src/member/base/sequences.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a member handles the disk writes and failures that no random run reaches. Method: provoke each one directly.
//
// The members of a `TallyCluster` replicate a list of numbers. `run(ms, until?)` advances the simulated time, and
// returns whether `until` became true.

test('a member halts if it cannot record its peers’ disks', () => {
  const cluster = new TallyCluster()
  cluster.start('a')
  cluster.run(100)

  // When b connects, a must save b's disk ID in its file `peers`.
  cluster.node('a').disk.faults.failsSync = (name) => name.includes('peers')
  cluster.start('b')
  cluster.run(500)

  expect(cluster.node('a').halted).toMatchObject({ code: 'disk', message: expect.stringContaining('peers') })
})

test('a member halts if an I/O error prevents the next journal segment', () => {
  const cluster = new TallyCluster()
  const { disk } = cluster.node('a')
  cluster.start('a')
  cluster.run(100, () => disk.files.has('journal-0000000001'))

  // The first segment exists, so the next allocation is that of the second.
  vi.spyOn(disk, 'allocate').mockImplementation((_name, _size, done) =>
    disk.world.schedule('allocate', () => done(new DiskError('io', 'cannot allocate'))),
  )
  for (const id of ['b', 'c']) cluster.start(id)
  cluster.run(500)

  expect(cluster.node('a').halted).toMatchObject({ code: 'disk', message: expect.stringContaining('cannot allocate') })
})

test('an epoch that a running member has reserved is not used again after a power failure', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.run(500)

  // Sequence numbers are divided into epochs. A very long run uses up its own, and reserves the next one on disk.
  const member = cluster.runningMember('a')
  const epoch = epochOf(member.nextSequence()) + 1
  let isReserved = false
  cluster.act('a', () => member.disk.reserveEpoch(epoch, () => (isReserved = true)))
  cluster.run(100, () => isReserved)

  cluster.powerCut('a')
  cluster.start('a')
  cluster.run(500)

  expect(epochOf(cluster.runningMember('a').nextSequence())).toBeGreaterThan(epoch)
})
