import { store, type StoreOperation } from '../../history/index.ts'
import { defaultMemberOptions } from '../../member/index.ts'
import type { SubjectDetails } from '../protocol-entry.ts'

/**
 * Returns what the command line needs to know about a simulated log engine: a sample of each setting that a plan may
 * have, and how to describe a client's operation. `settings` are samples of the engine's own settings.
 */
export function logEngineDetails(settings: object): SubjectDetails {
  return {
    settings: {
      ...settings,
      // The samples include the optional settings, which production's defaults leave out.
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
