import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { chaos } from '../../../test/fixtures/raft/chaos.ts'
import type { Dangers } from '../../../test/engine-suite/random-world.ts'

// Goal: no schedule of lost messages, crashes and partitions violates an invariant, and every cluster makes progress
// once the faults end. Method: `chaos(seed)` plays one random run, and checks all invariants after every event. It also
// counts the situations that it has met, which shows that the runs really reach them.

/**
 * Plays the seeds from 1 to `seeds`, and returns how often each situation occurred. `dangersOf` says what a run has
 * besides the usual faults: disk `damage`, membership `changes`, or both.
 */
function playSeeds(seeds: number, dangersOf: (seed: number) => Dangers): Record<string, number> {
  const counts: Record<string, number> = {}
  for (let seed = 1; seed <= seeds; seed++) {
    const dangers = dangersOf(seed)
    try {
      const { met } = chaos(seed, dangers)
      for (const [situation, times] of Object.entries(met)) counts[situation] = (counts[situation] ?? 0) + times
    } catch (error) {
      throw new Error(`seed ${seed}: replay it with chaos(${seed}, ${JSON.stringify(dangers)})`, { cause: error })
    }
  }
  return counts
}

test('random runs violate no invariant, and recover', () => {
  const counts = playSeeds(30, () => ({}))

  const faults = ['crash', 'partition']
  // A read ends as `answered` or as `dropped`. `installed` counts the snapshots that members got from a peer.
  const operations = ['proposed', 'read', 'answered', 'dropped', 'compaction', 'installed', 'transfer']
  for (const situation of [...faults, ...operations]) expect(counts[situation] ?? 0, situation).toBeGreaterThan(3)
})

// One member's disk also loses durable records, including its last one, or its snapshot.
test('a member whose disk is damaged violates no invariant, and is repaired', () => {
  const seeds = 30

  const counts = playSeeds(seeds, () => ({ damage: true }))

  expect(counts['records lost'] ?? 0).toBeGreaterThan(7)
  expect(counts['snapshot lost'] ?? 0).toBeGreaterThan(0)

  // `whole` counts the runs whose damaged member ends fully repaired. In the other runs, the repair waits for a
  // leader of a later term, which a cluster without faults never elects.
  expect(counts['whole'] ?? 0).toBeGreaterThan(seeds * 0.8)
})

// Voters and learners are added, promoted, demoted and removed, one or several at once.
test('random membership changes violate no invariant', () => {
  const counts = playSeeds(50, (seed) => ({ changes: true, damage: seed % 4 === 0 }))

  // `joint` and `left` count entering and leaving a joint membership. A membership is `taken back` when a member
  // returns to an earlier one.
  const changes = ['changed', 'joint', 'left', 'promoted', 'taken back', 'installed']
  // Reasons to refuse a change. It is `too-early` until the leader has committed an entry of its own term, and
  // `pending` means that the previous change is not complete.
  const refusals = ['too-early', 'pending', 'exists', 'unknown-member', 'not-learner']
  for (const situation of [...changes, ...refusals]) expect(counts[situation] ?? 0, situation).toBeGreaterThan(2)
})

test('the same seed gives the same run', () => {
  const run = (): unknown => chaos(11, { changes: true }).world.happenings

  expect(run()).toEqual(run())
})

test('the state is one plain object: a member continues normally with a copy of it', () => {
  const { world } = chaos(12)

  for (const member of world.members.values()) {
    expect(structuredClone(member.state)).toEqual(member.state)

    world.raft(member.id).state = structuredClone(member.state)
  }

  const leader = present(world.leader(), 'there is a leader')
  const commandNumber = 5000
  expect(world.propose(leader, commandNumber)).toBe(true)

  world.run(1000)

  // A command's text is its proposer and its number.
  for (const { machine } of world.members.values()) expect(machine.commands.at(-1)).toBe(`${leader}${commandNumber}`)
})
