import { store, type StoreOperation } from '../../history/index.ts'
import { defaultMemberOptions } from '../../member/index.ts'
import type { SubjectDetails } from '../protocol-entry.ts'

/** The details of a log engine that replicates the store. `settings` are samples of the engine's own settings. */
export function logEngineDetails(settings: object): SubjectDetails {
  return {
    settings: {
      ...settings,
      member: {
        ...defaultMemberOptions,
        acknowledgesFirst: true,
        snapshots: { ...defaultMemberOptions.snapshots, replayTime: 5000 },
      },
      disksNamed: true,
      watchesAndLocks: true,
    },
    describe: (operation) => store().describe(operation as StoreOperation, undefined),
  }
}
