import { describe, expect, test } from 'vitest'
import { leader, log, node, violation } from '../../../test/fixtures/raft/hand-made-nodes.ts'
import { simpleMembership } from '../../core/index.ts'
import type { RaftNode } from './watched-state.ts'

// Each invariant about logs and terms detects its violation, and accepts a similar correct history.
//
// `violation(name, ...steps)` shows hand-made nodes to an invariant, step by step, and returns its first complaint.
// `node(id, memory, disk)` builds a node, `log(1, 2)` has entries of the terms 1 and 2, and `leader` leads term 2.

describe('a violation of log safety is detected for', () => {
  test('leader append-only', () => {
    const leaderWithLog = (...terms: number[]): RaftNode[] => [node('a', { ...leader, log: log(...terms) })]
    const before = leaderWithLog(1, 2)

    expect(violation('leader append-only', before, leaderWithLog(1))).toContain('changed its log')
    expect(violation('leader append-only', before, leaderWithLog(1, 1, 2))).toContain('changed its log')
    expect(violation('leader append-only', before, leaderWithLog(1, 2, 2))).toBeUndefined()
  })

  test('log matching', () => {
    const first = [node('a', { log: log(1, 2) })]

    // Both logs have an entry of term 2 at index 2, but the entries before it differ.
    expect(violation('log matching', first, [node('b', { log: log(2, 2) })])).toContain('entry 2 of b')

    // The terms agree, but b's entry 2 holds a membership, and a's does not.
    const other = { term: 2, membership: simpleMembership(['x']) }
    expect(violation('log matching', first, [node('b', { log: [{ term: 1 }, other] })])).toContain('entry 2 of b')
    expect(violation('log matching', first, [node('b', { log: log(1, 2) })])).toBeUndefined()
  })

  test('leader completeness', () => {
    const decided = [node('a', { ...leader, currentTerm: 1, log: log(1), commitIndex: 1 })]

    expect(violation('leader completeness', decided, [node('b', leader)])).toContain(
      'without the term 1 no-op, committed at 1',
    )
    expect(violation('leader completeness', decided, [node('b', { ...leader, log: log(1) })])).toBeUndefined()
  })

  test('state machine safety', () => {
    const decided = [node('a', { log: log(1), commitIndex: 1 })]

    expect(violation('state machine safety', decided, [node('b', { log: log(2), commitIndex: 1 })])).toContain(
      'b decides the term 2 no-op at 1',
    )
    expect(violation('state machine safety', decided, [node('b', { log: log(1), commitIndex: 1 })])).toBeUndefined()
  })
})

describe('monotonicity', () => {
  const before = [node('a', { currentTerm: 3, log: log(1), commitIndex: 1 })]

  test('is violated by a lower term or commit index', () => {
    const lowerTerm = node('a', { currentTerm: 2, log: log(1), commitIndex: 1 })
    const lowerCommitIndex = node('a', { currentTerm: 3, log: log(1), commitIndex: 0 })

    expect(violation('monotonicity', before, [lowerTerm])).toContain('went back')
    expect(violation('monotonicity', before, [lowerCommitIndex])).toContain('went back')
  })

  test('allows a restart to reset the commit index', () => {
    // `incarnation` counts the node's starts.
    const restarted = { ...node('a', { currentTerm: 3, log: log(1), commitIndex: 0 }), incarnation: 2 }

    expect(violation('monotonicity', before, [restarted])).toBeUndefined()
  })

  test('is violated if the term in memory is behind the term on disk', () => {
    expect(violation('monotonicity', [node('a', { currentTerm: 1 }, { currentTerm: 2 })])).toContain('on its disk in 2')
  })

  test('is violated if the term on disk goes back, even in another incarnation', () => {
    // Only the disk goes back: the term in memory stays at 9. The incarnations need only differ.
    const diskInTerm3 = { ...node('a', { currentTerm: 9 }, { currentTerm: 3 }), incarnation: 3 }
    const diskInTerm2 = { ...node('a', { currentTerm: 9 }, { currentTerm: 2 }), incarnation: 2 }

    expect(violation('monotonicity', [diskInTerm3], [diskInTerm2])).toContain('went back')
  })
})
