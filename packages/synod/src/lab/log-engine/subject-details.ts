import { store, type StoreOperation } from '../../history/index.ts'
import { defaultMemberOptions } from '../../member/index.ts'
import type { SubjectDetails } from '../protocol-entry.ts'

/**
 * Returns what the command line needs to know about a simulated log engine, such as Raft:
 *
 * - `settings` has a sample of every setting that a user may give a run. The user's settings are validated against the
 *   samples' names, types and signs. No run takes its values from the samples.
 * - `describe` turns a client's operation into text.
 *
 * `engineSettings` has the samples for the engine's own settings. This function adds those that all engines share.
 */
export function logEngineDetails(engineSettings: object): SubjectDetails {
  return {
    settings: {
      ...engineSettings,
      // The options of each member. `defaultMemberOptions` serves as the sample, plus two options that it leaves out.
      member: {
        ...defaultMemberOptions,
        acknowledgesFirst: true,
        snapshots: { ...defaultMemberOptions.snapshots, replayTime: 5000 },
      },
      // Whether the initial membership includes the IDs of the members' disks.
      disksNamed: true,
      // Whether the run has clients that watch keys and compete for a lock.
      watchesAndLocks: true,
      // The size up to which the clients' values are padded.
      valueBytesMax: 1024,
    },
    describe: (operation) => {
      // `store()` is the linearizability checker's model of the store. Its `describe` also takes an optional result.
      const noResult = undefined
      return store().describe(operation as StoreOperation, noResult)
    },
  }
}
