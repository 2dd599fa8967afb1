import { store, type StoreOperation } from '../../history/index.ts'
import { defaultMemberOptions } from '../../member/index.ts'
import type { SubjectDetails } from '../protocol-entry.ts'

/**
 * Returns what the command line needs to know about a simulated log engine:
 *
 * - `settings` has a sample of every setting. A user's plan is validated against the samples' names, types and signs.
 *   The caller supplies the samples of the engine's own settings.
 * - `describe` turns a client's operation into text.
 */
export function logEngineDetails(engineSettings: object): SubjectDetails {
  return {
    settings: {
      ...engineSettings,
      // The defaults leave out the optional settings, so each of those needs a sample here.
      member: {
        ...defaultMemberOptions,
        acknowledgesFirst: true,
        snapshots: { ...defaultMemberOptions.snapshots, replayTime: 5000 },
      },
      disksNamed: true,
      watchesAndLocks: true,
    },
    describe: (operation) => {
      // `store()` is the linearizability checker's model of the store. Its `describe` also takes an optional result.
      const noResult = undefined
      return store().describe(operation as StoreOperation, noResult)
    },
  }
}
