import { describe, expect, test } from 'vitest'
import { movingCluster, raftWithInvariant, type RaftSubject } from '../../../test/fixtures/raft/simulated-runs.ts'
import { present, type Invariant } from '../../core/index.ts'
import type { RaftNode } from '../../protocols/raft/index.ts'
import { readArtefact, shrink, simulate, sizeOf, storyOf, writeArtefact } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'

// Goal: the simulator notices a mishandled admin operation, and shows admin operations in a failure's timeline and
// replay file. Method: inject a bug into Raft, and run `movingCluster`. That plan has no faults and three admin
// operations (`errands`): it adds d, adds e, and replaces a and b by f.
//
// A _subject_ describes a system under test to the simulator. Its method `play` sets up one run, so the tests wrap that
// method to inject their bugs.

/** `movingCluster` without client operations, and ending soon after its last admin operation. */
const shortMove = { ...movingCluster, operations: [], duration: 9000 }

describe('the checks of admin operations', () => {
  test('report a violation if a running node never responds', () => {
    // `administer` passes an admin operation to a node. This version drops it.
    const deaf: RaftSubject = {
      ...raftSubject,
      play: (plan, stage) => Object.assign(raftSubject.play(plan, stage), { administer: () => undefined }),
    }

    expect(simulate(deaf, { ...shortMove, patience: 4000 }).violation).toMatchObject({
      invariant: 'progress',
      message: 'a running node did not respond to an admin operation within 4000 ms',
    })
  })

  test('report a violation if the response is wrong', () => {
    // Each member adds x instead of the voter that it is asked to add, and reports success. `play.member` starts a
    // member, and the member's `change` requests a membership change.
    const lying: RaftSubject = {
      ...raftSubject,
      play(plan, stage) {
        const play = raftSubject.play(plan, stage)
        const member = play.member.bind(play)
        return Object.assign(play, {
          member(...args: Parameters<typeof member>) {
            const running = member(...args)
            const change = running.change.bind(running)
            running.change = (changes, respond) => {
              const addingX = changes.map((each) => (each.type === 'addVoter' ? { ...each, id: 'x' } : each))
              return change(addingX, respond)
            }
            return running
          },
        })
      },
    }

    const plan = { ...shortMove, errands: shortMove.errands.slice(0, 1) }

    expect(simulate(lying, plan).violation).toMatchObject({
      invariant: 'changes are answered truly',
      message: 'd was added, but the members are a, b, c, x',
    })
  })
})

describe('the admin operations of a plan', () => {
  test('appear in the timeline', () => {
    const story = storyOf(raftSubject, { ...shortMove, patience: 0 })

    expect(story).toContain(
      '   3000.0 ms  administrator asks the first of a, b, c that is up: add d as a voter; d is a new machine, started 50 ms later',
    )
    const replacement = 'remove 2 voters, the first of a, b; add f as voters; f is a new machine, started 50 ms later'
    expect(story.some((line) => line.endsWith(replacement))).toBe(true)
  })

  test('are removed one by one during shrinking, and are stored in the replay file', () => {
    // Only one of the three operations, the addition of e, violates this invariant. Shrinking must remove the others.
    const planted: Invariant<RaftNode> = {
      name: 'e is no voter',
      watch() {
        return ({ state }) => {
          const newest = state.memberships.at(-1)?.membership
          return newest?.voters.includes('e') === true ? 'e votes' : undefined
        }
      },
    }
    const subject = raftWithInvariant(planted)

    // With some seeds, removing an unrelated operation changes the random draws and hides the failure.
    const failing = { ...shortMove, seed: 2 }
    // To save time, shrinking stops once a single event is left.
    let size = Infinity
    const shrunk = shrink(subject, failing, planted.name, {
      progress: (smaller) => {
        size = sizeOf(smaller)
      },
      enough: () => size === 1,
    })

    const { plan, outcome } = present(shrunk, 'the planted invariant is violated')
    expect(plan.errands.map(({ operation }) => operation)).toEqual([{ type: 'addVoter', id: 'e' }])
    // `sizeOf` counts all operations and faults of a plan, so nothing else is left.
    expect(sizeOf(plan)).toBe(1)

    const text = writeArtefact({ plan, violation: outcome.violation, trace: outcome.trace.hash })
    const again = simulate(subject, readArtefact(text).plan)
    expect(again.violation).toEqual(outcome.violation)
    expect(again.trace.hash).toBe(outcome.trace.hash)
  })
})
