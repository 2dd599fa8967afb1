import { expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { numbersFromTo } from '../../../../test/fixtures/member/tally-cluster.ts'
import { isSnapshotChunk, pbftStateOf, startPbftCluster } from '../../../../test/fixtures/pbft/pbft-members.ts'

// Goal: a PBFT member believes a snapshot or a refusal only if f + 1 peers agree on it. Method: four complete members,
// so f is 1. Their state machine is a list of numbers. `putsAt(id, from, to)` appends a range at a member, and
// `read(id)` returns the list.
//
// To make a member Byzantine, the tests edit its PBFT state. There, `snapshot` describes the snapshot that it offers to
// its peers, and `log` has the entries after the number `compacted`. A newer snapshot waits in `taken` until peers have
// attested to its digest.

test('a member that was down for a long time gets a snapshot that its peers attest to', () => {
  const cluster = startPbftCluster()
  cluster.putsAt('b', 1, 5)
  cluster.kill('d')
  cluster.putsAt('b', 6, 150)
  // The entries that d needs next are gone from the log, so only a snapshot can bring it up to date.
  expect(cluster.member('b')?.status.compacted).toBeGreaterThan(10)

  cluster.start('d')
  expect(cluster.runUntilAgreed()).toBe(true)
  expect(cluster.read('d')).toEqual(numbersFromTo(1, 150))
  expect(cluster.logs.filter((line) => line.startsWith('d info installed a snapshot'))).not.toEqual([])
})

// The pitfalls are a numbered list of known mistakes in consensus implementations.
test('pitfall I29: a snapshot that only one peer offers is not fetched', () => {
  const cluster = startPbftCluster()
  cluster.putsAt('d', 1, 5)
  // Decisions are written to disk after a short delay. Wait for that, so that d still has 1 to 5 after its restart.
  cluster.run(100)
  cluster.kill('d')

  // From here on, b's state machine is corrupt.
  cluster.machines.get('b')?.operations.push(666)
  cluster.putsAt('a', 6, 120)

  // No peer attests to b's corrupt snapshot, so it is still in `taken`. Make b adopt it anyway: b offers that snapshot
  // from now on, and discards the log entries that it covers, up to the number `through`.
  const stateOfB = pbftStateOf(cluster, 'b')
  const { snapshot, through } = present(stateOfB.taken.at(-1), 'b has written a snapshot')
  stateOfB.log.splice(0, through - stateOfB.compacted)
  Object.assign(stateOfB, { snapshot, compacted: through, taken: [] })

  // d can reach only b, and must stay where it is.
  cluster.partition(['d', 'b'], ['a', 'c'])
  cluster.start('d')
  cluster.run(5000)
  expect(cluster.machines.get('d')?.operations).toEqual(numbersFromTo(1, 5))

  cluster.heal()
  expect(cluster.read('d')).toEqual(numbersFromTo(1, 120))
})

test('pitfall I29: a snapshot that does not match its digest is discarded', () => {
  const cluster = startPbftCluster()
  cluster.putsAt('d', 1, 5)
  cluster.kill('d')
  // From here on, b's state machine is corrupt.
  cluster.machines.get('b')?.operations.push(666)
  cluster.putsAt('a', 6, 120)
  cluster.run(100)

  // b has written a corrupt snapshot file at the same index as the honest members. Give b the description of a's
  // snapshot, so that it offers its own file under the digest that the honest members attest to.
  const honest = pbftStateOf(cluster, 'a')
  const faulty = pbftStateOf(cluster, 'b')
  expect(faulty.taken.at(-1)?.snapshot.id.index).toBe(honest.snapshot?.id.index)
  Object.assign(faulty, { snapshot: honest.snapshot, compacted: honest.compacted, log: [...honest.log], taken: [] })

  // At first, only b's snapshot chunks get through. Returning false drops a frame.
  cluster.onFrame = (from, _, frame) => from === 'b' || !isSnapshotChunk(frame)

  cluster.start('d')
  cluster.run(5000)
  cluster.onFrame = undefined

  expect(cluster.read('d')).toEqual(numbersFromTo(1, 120))
  expect(cluster.logs.filter((line) => line.includes('a fetched snapshot is damaged'))).not.toEqual([])
})

test('it takes two of four peers to convince a member that it has lost its disk', () => {
  const cluster = startPbftCluster()
  expect(cluster.put('a', 1)).toBe(1)
  const refusal = { code: 'lost-disk', message: 'another disk' } as const
  // Tells a that this peer has refused its connection, because the peer knows a with another disk.
  const refusedBy = (id: string): void => cluster.act('a', () => cluster.runningMember('a').refused(id, refusal))

  // One peer is not believed, however often it repeats its claim.
  for (let repeated = 0; repeated < 3; repeated++) refusedBy('b')
  expect(cluster.put('a', 2)).toBe(2)

  refusedBy('c')
  cluster.run(10)
  expect(cluster.node('a').halted?.code).toBe('lost-disk')
})
