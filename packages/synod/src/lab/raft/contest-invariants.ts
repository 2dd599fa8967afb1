import type { Invariant } from '../../core/index.ts'
import type { ObservedRaft } from './observed-raft.ts'

/** Otherwise a follower that has installed the snapshot would need another one, and might never catch up. */
export const offersHaveSuccessors: Invariant<ObservedRaft> = {
  name: 'a leader keeps the entries after a snapshot that it offers',
  precondition: ({ state }) => state.role === 'leader' && state.compacted.index > 0,
  watch:
    () =>
    ({ id, state }) => {
      if (state.role !== 'leader' || state.compacted.index === 0) return undefined

      for (const [follower, { snapshot }] of Object.entries(state.progress)) {
        if (snapshot !== undefined && snapshot.index < state.compacted.index)
          return `${id} offers ${follower} the snapshot at ${snapshot.index}, but has compacted ${state.compacted.index}`
      }
      return undefined
    },
}
