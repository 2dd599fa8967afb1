import { describe, expect, test } from 'vitest'
import { raftWithInvariant, seeds, type RaftSubject } from '../../../test/fixtures/raft/simulated-runs.ts'
import { withoutFinalPhase } from '../../../test/fixtures/simulator/cheap-runs.ts'
import { present, type Invariant } from '../../core/index.ts'
import type { RaftNode } from '../../protocols/raft/index.ts'
import { drawPlan, readArtefact, shrink, simulate, sizeOf, writeArtefact, type Plan } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'

// Goal: a failing run shrinks to a few events, and can be replayed exactly. Method: give Raft an additional invariant
// that correct runs violate. A _plan_ lists all events of a run, and an _artefact_ is a replay file with a plan.

describe('a failing run', () => {
  /** Violated by any election after ten entries are decided, so a failing run needs both writes and a leader change. */
  const planted: Invariant<RaftNode> = {
    name: 'no election after ten decisions',
    watch: () => {
      let decided = 0
      const termsWithLeader = new Set<number>()
      return ({ id, state }) => {
        decided = Math.max(decided, state.commitIndex)
        if (state.role !== 'leader' || termsWithLeader.has(state.currentTerm)) return undefined
        termsWithLeader.add(state.currentTerm)
        return decided < 10 ? undefined : `${id} is elected in term ${state.currentTerm} after ${decided} decisions`
      }
    },
  }
  const subject = raftWithInvariant(planted)

  function findFailingPlan(): Plan {
    for (const seed of seeds(50)) {
      // A `patience` of 0 skips the liveness check, so the election must be due to the plan's faults.
      const plan = { ...drawPlan(subject, seed, { nodes: 3, duration: 20_000, without: ['strikes'] }), patience: 0 }
      if (simulate(subject, plan).violation?.invariant === planted.name) return plan
    }
    throw new Error('no seed violates the planted invariant')
  }
  const failing = findFailingPlan()

  // To save time, shrinking stops once the plan has this few events.
  const few = 25
  let size = Infinity
  const shrunk = shrink(subject, failing, planted.name, {
    progress: (plan) => {
      size = sizeOf(plan)
    },
    enough: () => size <= few,
  })

  test('shrinks to a few events, and the same invariant fails', () => {
    expect(sizeOf(failing)).toBeGreaterThan(100)
    const { plan, outcome } = present(shrunk, 'the failing plan was shrunk')
    expect(outcome.violation.invariant).toBe(planted.name)
    expect(sizeOf(plan)).toBeLessThanOrEqual(few)
  })

  test('has the same trace and coverage when the invariants are checked after every event', () => {
    // The simulator skips the invariants after an event for which `changed` returns false. This version always returns
    // true. It still calls the original, which also observes the node.
    const attentive: RaftSubject = {
      ...subject,
      play(plan, stage) {
        const play = subject.play(plan, stage)
        const changed = (id: string): boolean => {
          play.changed?.(id)
          return true
        }
        return Object.create(play, { changed: { value: changed } })
      },
    }

    const randomPlans = seeds(3).map((seed) => drawPlan(subject, seed, { nodes: 3, duration: 10_000 }))
    const plans = [failing, ...randomPlans.map(withoutFinalPhase)]

    for (const plan of plans) {
      const usual = simulate(subject, plan)
      const thorough = simulate(attentive, plan)
      expect(thorough.violation).toEqual(usual.violation)
      expect(thorough.reached).toEqual(usual.reached)
      expect(thorough.trace.hash).toBe(usual.trace.hash)
    }
  })

  test('is reproduced exactly by a replay file of at most 64 kB', () => {
    const { plan, outcome } = present(shrunk, 'the failing plan was shrunk')

    const text = writeArtefact({ plan, violation: outcome.violation, trace: outcome.trace.hash })
    expect(text.length).toBeLessThan(64 * 1024)

    const read = readArtefact(text)
    const again = simulate(subject, read.plan)
    expect(again.violation).toEqual(outcome.violation)
    expect(again.trace.hash).toBe(read.trace)
  })
})

describe('a run in progress', () => {
  test('keeps showing that it does not hang while its history is checked', () => {
    const plan = drawPlan(raftSubject, 7, { nodes: 3, duration: 2000, load: 50, without: 'all' })

    // A run calls `beat` now and then, as a sign of life. `unjudged` skips the check of the history.
    const countBeats = ({ unjudged }: { unjudged: boolean }): number => {
      let count = 0
      simulate(raftSubject, { ...plan, patience: 0 }, { unjudged, beat: () => void count++ })
      return count
    }

    expect(countBeats({ unjudged: false })).toBeGreaterThan(countBeats({ unjudged: true }))
  })
})
