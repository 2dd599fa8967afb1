import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a read waits for everything that was committed when it began. Method: alternate writes and reads, with random
// delays. Each read index must reach the leader's commit index at the start of that read.
test('a read waits for everything that was decided before it', () => {
  const world = new World({ members: ['a', 'b', 'c'], delay: [1, 10], sync: [1, 10] })
  world.elect('a')

  const commitIndexAtStart: number[] = []
  for (let i = 1; i <= 50; i++) {
    world.propose('a', i)
    commitIndexAtStart[i] = world.state('a').commitIndex
    world.read('a', i)
    world.run(7)
  }
  world.run(1000)

  const answers = world.happenings.filter((happening) => happening.type === 'readable')
  expect(answers).toHaveLength(50)
  for (const { id, index } of answers) expect(index).toBeGreaterThanOrEqual(commitIndexAtStart[id] ?? Infinity)
})
