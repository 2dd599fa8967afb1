/**
 * `replicate()`: runs a user's state machine in several processes.
 *
 * @module
 */
export type { EffectDetails } from './effects.ts'
export type { ReplicateSigning, ReplicateOptions } from './options.ts'
export { loadReplicate, replicate } from './replicate.ts'
export type { Replicated } from './replicated.ts'
export { backupFromDirectory, restoreFromBackup } from './backup/offline.ts'
