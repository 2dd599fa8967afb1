/**
 * `replicate()`: runs a user's state machine in several processes.
 *
 * @module
 */
export type { EffectDetails } from './leader/effects.ts'
export type { ReplicateSigning, ReplicateOptions } from './options.ts'
export { loadReplicate, replicate } from './replicate.ts'
export { Replicated } from './replicated.ts'
export { Calls } from './calls/calls.ts'
export { Dispatcher } from './clients/calling/dispatcher.ts'
export { readValue } from './base/message-values.ts'
export { backupFromDirectory, restoreFromBackup } from './backup/offline.ts'

// For the mock members in the server's tests.
export { Channel } from './clients/channel.ts'
export { Link } from './clients/calling/link.ts'
export type { MemberMessage, MemberStatus } from './clients/messages.ts'
export { readClientMessage } from './clients/read-messages.ts'
export { overviewQuery, type Overview } from './clients/vouched/overview.ts'
export { keyTextOf, questionOf, readAnswer, signBatch, writeAnswer } from './clients/vouched/statements.ts'
export type { Question } from './clients/vouched/statements.ts'
