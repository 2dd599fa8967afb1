import type { Model } from '../model.ts'

/** The state of a resource manager, which is one participant of the transaction. */
type Manager = 'working' | 'prepared' | 'committed' | 'aborted'

/**
 * The specification that every protocol for transaction commit must implement (Gray and Lamport 2006, §2). It has no
 * messages: each resource manager sees the states of all others. One may commit only if all are prepared or committed,
 * and may abort only if none has committed.
 */
export function transactionCommit(managers: number): Model<Manager, null, never> {
  const processes = Array.from({ length: managers }, (): Manager => 'working')
  return {
    initial: [{ processes, shared: null, messages: [] }],
    // `take` declares each action that is enabled in this state. `process: [i, next]` gives manager i a new state.
    actions({ processes: states }, take) {
      const canCommit = states.every((state) => state === 'prepared' || state === 'committed')
      const notCommitted = !states.includes('committed')
      for (const [i, state] of states.entries()) {
        if (state === 'working') take(`${i} prepares`, { process: [i, 'prepared'] })
        if (state === 'prepared' && canCommit) take(`${i} commits`, { process: [i, 'committed'] })
        if ((state === 'working' || state === 'prepared') && notCommitted)
          take(`${i} aborts`, { process: [i, 'aborted'] })
      }
    },
    properties: [
      {
        kind: 'always',
        name: 'consistent',
        broken: ({ processes: states }) =>
          states.includes('committed') && states.includes('aborted')
            ? 'one has committed and another one has aborted'
            : undefined,
      },
    ],
  }
}
