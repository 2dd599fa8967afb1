import { expect, test } from 'vitest'
import type { Entry, State } from './contract.ts'
import { progressHint } from './progress-hint.ts'

// If a student's Raft makes no progress in a random run, `progressHint` names the likely cause from the nodes' final
// states. A lag of a few entries is normal, so the nodes that are stuck here lag by dozens.

function logOf(length: number): Entry[] {
  return Array.from({ length }, (_, command) => ({ term: 2, command }))
}

/**
 * Returns the hint for a leader a and a follower b. The arguments are the changes to their states. Without any, both
 * have committed 40 entries in term 2.
 */
function hintFor(leader: Partial<State>, follower: Partial<State>): string {
  const healthy = { currentTerm: 2, votedFor: 'a', log: logOf(40), commitIndex: 40, matchIndex: {} }
  const states = new Map<string, State>([
    ['a', { ...healthy, role: 'leader', ...leader }],
    ['b', { ...healthy, role: 'follower', ...follower }],
  ])
  return progressHint(states)
}

test('without a leader, the hint is about election timers', () => {
  expect(hintFor({ role: 'candidate' }, {})).toMatch(/no leader in term 2.*election timer/)
})

test('a leader of an earlier term does not count as a leader', () => {
  expect(hintFor({}, { currentTerm: 3 })).toContain('no leader in term 3')
})

test('if the logs differ, the hint is about nextIndex', () => {
  const hint = hintFor({ commitIndex: 3 }, { log: logOf(3), commitIndex: 3 })

  expect(hint).toMatch(/b lacks 37 entries.*nextIndex/)
})

test('if only the newest entry is still in flight and the rest is not committed, the hint is about committing', () => {
  const hint = hintFor({ commitIndex: 3 }, { log: logOf(39), commitIndex: 3 })

  expect(hint).toMatch(/has not committed entry 4.*earlier term/)
})

test('if only the leader has committed, the hint is about leaderCommit', () => {
  expect(hintFor({}, { commitIndex: 3 })).toMatch(/b’s commitIndex is 3.*leaderCommit/)
})

test('if all nodes have committed, the hint is about applying', () => {
  expect(hintFor({}, {})).toContain('env.decide')
})
