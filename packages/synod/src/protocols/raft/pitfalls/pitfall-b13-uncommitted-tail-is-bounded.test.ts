import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a leader without a quorum does not fill its disk (etcd's TestRawNodeBoundedLogGrowthWithPartition).
// Method: propose commands of 100 bytes, and one oversized command, with `maxUncommittedBytes` at 1,000.
test('a leader that cannot commit rejects commands beyond the limit, and accepts them again afterwards', () => {
  const world = new World({ members: ['a', 'b', 'c'], raft: { maxUncommittedBytes: 1000, checkQuorum: false } })
  world.elect('a')
  world.partition(['a'])

  let accepted = 0
  while (accepted < 1000 && world.propose('a', accepted + 1, 100)) accepted++
  expect(accepted).toBe(6)
  expect(world.state('a').log).toHaveLength(7)

  world.heal()
  world.run(1000)
  expect(world.state('a')).toMatchObject({ commitIndex: 7, uncommittedBytes: 0 })
  expect(world.propose('a', 100, 100)).toBe(true)
})

test('one command of any size is accepted if everything is committed', () => {
  const world = new World({ members: ['a', 'b', 'c'], raft: { maxUncommittedBytes: 1000 } })
  world.elect('a')

  expect(world.propose('a', 1, 5000)).toBe(true)
  expect(world.propose('a', 2, 1)).toBe(false)

  world.deliver()
  expect(world.propose('a', 2, 1)).toBe(true)
})
