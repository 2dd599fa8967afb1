import { expect, test, vi } from 'vitest'
import { simpleMembership, type EngineStatus } from '../../core/index.ts'
import { Replay } from './replay.ts'

// After a start, `Replay` says when the state machine is back where it was. `advance(status, index)` reports that the
// entries up to `index` are applied. The member serves local reads only once the replay `isComplete`. `hasRestoredData`
// also requires that there was something to replay. `whenSettled` calls back once the member has applied everything
// that it can apply without its peers.
//
// In the engine's status, `decided` is the commit index, and `remembersDecided` says that the journal stores it.

/** Returns a replay after the start of a member with ten entries, of which eight are known to be committed. */
function startedReplay(overrides: Partial<EngineStatus>): { replay: Replay; status: EngineStatus } {
  const membership = simpleMembership(['a', 'b', 'c'])
  const status = { lastIndex: 10, decided: 8, remembersDecided: true, repairing: false, membership, ...overrides }

  const replay = new Replay()
  const applied = 0
  replay.opened(status as EngineStatus, applied)
  replay.started(status as EngineStatus)
  return { replay, status: status as EngineStatus }
}

test('the replay is complete at the recorded commit index', () => {
  const { replay, status } = startedReplay({})
  const settled = vi.fn<() => void>()
  replay.whenSettled(settled)

  replay.advance(status, 7)
  expect(replay.isComplete).toBe(false)
  expect(settled).not.toHaveBeenCalled()

  replay.advance(status, 8)
  expect(replay.hasRestoredData).toBe(true)
  expect(settled).toHaveBeenCalledOnce()
})

// Without a stored commit index, any entry may have been applied before the restart. A cluster's only voter is about to
// commit its whole log. So both must reach index 10 instead of 8.
test.each<[string, Partial<EngineStatus>]>([
  ['a journal without a commit index', { remembersDecided: false }],
  ['the only voter', { membership: simpleMembership(['a']) }],
])('%s needs its whole log applied before it serves local reads', (_, overrides) => {
  const { replay, status } = startedReplay(overrides)

  replay.advance(status, 9)
  expect(replay.isComplete).toBe(false)

  replay.advance(status, 10)
  expect(replay.isComplete).toBe(true)
})

test('a member that has lost records serves no local reads until it is repaired', () => {
  const { replay, status } = startedReplay({ repairing: true })

  replay.advance(status, 10)
  expect(replay.isComplete).toBe(false)

  // The repair has fetched ten more entries from the peers.
  replay.advance({ ...status, repairing: false, lastIndex: 20 }, 20)
  expect(replay.isComplete).toBe(true)
})

test('a new member has nothing to replay, and no data of its own', () => {
  const { replay, status } = startedReplay({ lastIndex: 0, decided: 0 })

  replay.advance(status, 3)

  expect(replay.isComplete).toBe(true)
  expect(replay.hasRestoredData).toBe(false)
})
