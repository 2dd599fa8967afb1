import { expect, test } from 'vitest'
import { restart, startWithThreeWrites, untilWatermarksAreSaved } from '../../fixtures/member/watermark-cluster.ts'

// A member's _watermark_ says how far its journal has reached, and has an _epoch_ that counts its starts. Each member
// saves its own and its peers' watermarks in the file `watermarks`, so that lost records are noticed after a restart.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader.

test('a member remembers the watermarks of its peers through restarts in quick succession', () => {
  const cluster = startWithThreeWrites('raft')
  cluster.kill('b')
  cluster.run(untilWatermarksAreSaved)
  const seen = cluster.runningMember('a').lastSeen('b')
  cluster.kill('c')

  for (let i = 0; i < 2; i++) restart(cluster, 'a')

  // b has started only once.
  expect(seen?.epoch).toBe(1)
  expect(cluster.runningMember('a').lastSeen('b')).toEqual(seen)
})

test('a damaged watermark file is replaced', () => {
  const cluster = startWithThreeWrites('raft')

  const damagedOffset = 20
  restart(cluster, 'a', { whileDown: () => cluster.node('a').disk.corrupt('watermarks', damagedOffset) })
  restart(cluster, 'a')

  expect(cluster.logs.filter((line) => line.includes('"watermarks" is damaged'))).toHaveLength(1)
  expect(cluster.put('a', 4)).toBe(4)
})

test('a single member halts if its newest segment is missing together with the spare one', () => {
  const cluster = startWithThreeWrites('raft', ['a'])
  const { segments } = cluster.runningMember('a').journal
  // Write until the journal has moved on to its second file (segment). The third is the spare one.
  while (segments.lastId === 1) cluster.puts(4, 4)
  cluster.run(10)

  const deleteSegments = (): void => {
    // Truncating a file to an undefined length deletes it.
    for (const name of ['journal-0000000002', 'journal-0000000003']) cluster.node('a').disk.truncate(name, undefined)
  }
  restart(cluster, 'a', { whileDown: deleteSegments })

  expect(cluster.node('a').halted?.message).toContain('missing after the last record in journal-0000000001')
})
