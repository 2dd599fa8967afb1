import { describe, expect, test } from 'vitest'
import { present, simpleMembership } from '../../core/index.ts'
import { append, compactThrough, truncateAfter } from './log.ts'
import type { RaftContext } from './raft-context.ts'
import { newProgress } from './replication.ts'
import { initialState, type RaftState } from './state.ts'
import { WatchedStateChanges, type WatchedState } from './watched-state.ts'

// Goal: the simulator checks its invariants only after `WatchedStateChanges` has detected a change in a member's state,
// so the detector must overlook none. Method: everything that an invariant can read is changed, one field at a time.

/** The state of a leader with three entries, of which the second adds the member c. */
function leading(): RaftState {
  const state: RaftState = {
    ...initialState(),
    role: 'leader',
    memberships: [{ index: 0, membership: simpleMembership(['a', 'b']) }],
  }
  append(state, [{ term: 1 }, { term: 1, membership: simpleMembership(['a', 'b', 'c']) }, { term: 2 }])
  // `newProgress` reads only the context's state.
  for (const id of ['a', 'b', 'c']) state.progress[id] = newProgress({ state } as RaftContext)
  return state
}

const snapshot = { index: 1, term: 1, membership: simpleMembership(['a']) }
const repair = { through: 1, bounded: true, hardState: true, term: undefined, noted: false, committed: 0 }

/** Ways to change each field. The type forces an entry for every field of `WatchedState`. */
const changes: { readonly [Part in keyof WatchedState]: readonly ((state: RaftState) => void)[] } = {
  role: [(state) => (state.role = 'follower')],
  currentTerm: [(state) => state.currentTerm++],
  votedFor: [(state) => (state.votedFor = 'a')],
  log: [
    (state) => append(state, [{ term: 2 }]),
    (state) => truncateAfter(state, 2),
    // The remaining changes keep the log's length. They replace its last entry, the array, or an earlier entry.
    (state) => {
      truncateAfter(state, 2)
      append(state, [{ term: 2 }])
    },
    (state) => (state.log = [...state.log]),
    (state) => (state.log[0] = { term: 1 }),
    (state) => (state.log[1] = { term: 1 }),
  ],
  compacted: [(state) => compactThrough(state, 1), (state) => (state.compacted = { index: 0, term: 1 })],
  commitIndex: [(state) => state.commitIndex++],
  memberships: [
    (state) => state.memberships.pop(),
    (state) => state.memberships.shift(),
    (state) => state.memberships.push({ index: 3, membership: simpleMembership(['a']) }),
    (state) => (state.memberships[0] = { index: 0, membership: simpleMembership(['a', 'b']) }),
  ],
  snapshot: [(state) => (state.snapshot = snapshot)],
  repair: [(state) => (state.repair = { ...repair, awaiting: [], told: [], known: [] })],
  termStart: [(state) => state.termStart++],
  transfer: [(state) => (state.transfer = 'b')],
  reads: [(state) => state.reads.push({ id: 1, index: 1, round: 0 })],
  progress: [
    (state) => delete state.progress['b'],
    (state) => delete state.progress['c'],
    // This keeps the number of peers, and changes only an ID.
    (state) => {
      const { c } = state.progress
      delete state.progress['c']
      if (c !== undefined) state.progress['d'] = c
    },
    (state) => (present(state.progress['b'], 'b is tracked').mode = 'snapshot'),
    (state) =>
      (present(state.progress['c'], 'c is tracked').removedPeer = { removedAt: 1, timeoutsLeft: 1, round: undefined }),
  ],
}

describe.each(Object.entries(changes))('%s', (_, ways) => {
  // A node's `state` is its memory, and `durable` is what its disk would restore. `incarnation` counts its starts.
  test.each(['state', 'durable'] as const)('a change in `%s` is detected exactly once', (which) => {
    for (const change of ways) {
      const node = { id: 'a', incarnation: 1, state: leading(), durable: leading() }
      const detector = new WatchedStateChanges()
      // The first call has nothing to compare with, and always reports a change.
      expect(detector.changed(node)).toBe(true)
      expect(detector.changed(node)).toBe(false)

      change(node[which])
      expect(detector.changed(node), change.toString()).toBe(true)
      expect(detector.changed(node)).toBe(false)
    }
  })
})

test('a restart is detected even if the state is the same', () => {
  const node = { id: 'a', incarnation: 1, state: leading(), durable: leading() }
  const detector = new WatchedStateChanges()
  detector.changed(node) // Remembers the state.

  expect(detector.changed({ ...node, incarnation: 2 })).toBe(true)
})

test('a heartbeat and its response do not count as a change', () => {
  const node = { id: 'a', incarnation: 1, state: leading(), durable: leading() }
  const detector = new WatchedStateChanges()
  detector.changed(node) // Remembers the state.

  const { state } = node
  state.round++
  state.heardFromLeader = true
  state.heartbeatRounds = { previous: 1, latest: 2, commitIndex: 0 }
  for (const progress of Object.values(state.progress)) progress.recentActive = true

  expect(detector.changed(node)).toBe(false)
})
