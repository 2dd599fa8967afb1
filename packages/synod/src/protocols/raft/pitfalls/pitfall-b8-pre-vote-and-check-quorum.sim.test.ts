import { describe, expect, test } from 'vitest'
import { writeLogToDisk, writeToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'
import type { RaftOptions } from '../options.ts'

// Goal: the cluster makes progress with any setting of Pre-Vote and CheckQuorum, even if the members' settings differ
// (etcd#8498, #8501, TestPreVoteMigration). Method: a and b share one setting, and c has any other. c is in a much
// later term, but its log is too old to win.

const seeds = 2

const settings = [
  { preVote: true, checkQuorum: true },
  { preVote: true, checkQuorum: false },
  { preVote: false, checkQuorum: true },
  { preVote: false, checkQuorum: false },
]

/** Three stopped members. a and b have two entries and are in term 2, while c has none and is in term 20. */
function withTermAhead(seed: number, common: Partial<RaftOptions>, ofC: Partial<RaftOptions>): World {
  const world = new World({ members: ['a', 'b', 'c'], seed, raft: common, delay: [1, 5], sync: [1, 5] })
  for (const id of ['a', 'b']) writeLogToDisk(world, id, { currentTerm: 2, entryTerms: [1, 2] })
  writeToDisk(world, 'c', { type: 'hardState', currentTerm: 20, votedFor: 'c' })
  // c's options override the common ones.
  world.raftOf.set('c', ofC)
  return world
}

/**
 * Checks that a or b leads and has appended to its log, and that all `members` follow it and have committed that log.
 */
function expectFollowed(world: World, members: readonly string[]): void {
  const leader = world.leader()
  expect(leader).toMatch(/[ab]/)
  const { length } = world.state(leader ?? '').log
  expect(length).toBeGreaterThan(2)
  for (const id of members) expect(world.state(id)).toMatchObject({ leader, commitIndex: length })
}

describe.each(settings)('members with preVote $preVote, checkQuorum $checkQuorum', (common) => {
  describe.each(settings)('and one with preVote $preVote, checkQuorum $checkQuorum, whose term ran ahead,', (ofC) => {
    test('elect a leader that all follow', () => {
      for (let seed = 1; seed <= seeds; seed++) {
        const world = withTermAhead(seed, common, ofC)

        world.startAll()
        world.run(20_000)

        expectFollowed(world, ['a', 'b', 'c'])
      }
    })

    test('catch that member up if it starts later', () => {
      for (let seed = 1; seed <= seeds; seed++) {
        const world = withTermAhead(seed, common, ofC)
        world.start('a')
        world.start('b')
        world.run(5000)

        world.start('c')
        world.run(20_000)

        expectFollowed(world, ['a', 'b', 'c'])
      }
    })

    test('elect a leader when it is the only other one left', () => {
      for (let seed = 1; seed <= seeds; seed++) {
        const world = withTermAhead(seed, common, ofC)

        world.start('a')
        world.start('c')
        world.run(20_000)

        expectFollowed(world, ['a', 'c'])
      }
    })
  })
})
