/** The replicated form of a user's state machine: sessions for exactly-once commands, effects, and state comparison. */

// Defining a machine
export { collections } from './collections/collections.ts'
export { table } from './collections/table.ts'
export type * from './declared/api-types.ts'
export type * from './declared/handler-types.ts'
export { declaredHandler, declaredIn, handlersOf, nouns } from './declared/handlers.ts'
export type { Handler } from './declared/handler-table.ts'
export type { ExecutionSetting, GivenDeclarations, Handlers } from './declared/handlers.ts'
export { reply, Reply } from './values/reply.ts'
export type { Machine } from './contract/machine.ts'
export type { AnswerOf, EffectOf } from './values/reply.ts'
export { plainKind, PlainMachine, storageMachineOf } from './plain/plain-machine.ts'
export { PlainStorage } from './plain/plain-storage.ts'
export type { AnyMachine } from './plain/plain-machine.ts'
export type { Definition } from './plain/plain-storage.ts'
export { beginValidation, isThenable, validationFailure, validOutput, type Valid } from './declared/validation.ts'
export { StorageFailure, type StorageFiles, type StorageProgress } from './contract/storage.ts'
export type { ApplyContext, CommandContext } from './contract/command-context.ts'
export type { DigestSource, Storage, StorageMachine, StorageOptions } from './contract/storage.ts'
export { checkSynchronous, type Synchronous } from './values/state-checks.ts'
export {
  databaseStorageOf,
  needsUpkeep,
  refusalOfMigrationsIn,
  type DatabaseStorage,
} from './contract/database-storage.ts'

// Running a machine on a member
export { MachineCode, wrongKindMessage, type CodeSums } from './apply/machine-code.ts'
export type { MachineState } from './apply/machine-state.ts'
export { secretRandom } from './apply/random.ts'
export type { CommandInputs } from './apply/state-parts.ts'
export { ReplicatedMachine } from './replicated-machine.ts'
export type { MachineContext } from './machine-context.ts'
export type { AdmittedEntry, EntryFilter } from './replicated-machine.ts'
export { deferringErrors } from './values/deferring-errors.ts'
export { MachineSink, MachineSnapshot } from './snapshots/snapshot.ts'
export { backupIndexOf } from './snapshots/backup-lineage.ts'
export { snapshotCheck } from './snapshots/snapshot-check.ts'
export type { Guard, Place } from './contract/guard.ts'
export type { EndedEntry, MachineObserver } from './contract/observer.ts'

// Values, outcomes and errors
export { canonicalText, isShortPlain, plainText } from './values/plain-value.ts'
export { answerText, outcomeText } from './system/outcome-text.ts'
export { sessionsMax, writtenAnswerMax } from './apply/sessions.ts'
export type { Outcome, Thrown } from './values/outcome.ts'
export { rejectionOf, thrownOf } from './values/thrown.ts'
export { checkValue, decodeValue, encodeValue, isEncodable, isRichText } from './values/values.ts'
export { hasFields, parseStored } from './values/stored-json.ts'
export { storedOutcomes } from './values/stored-outcomes.ts'

// The operations in the log, and their encoding
export type { Head } from './log/head.ts'
export { notesIn, readEntry, writeOperation } from './log/codec.ts'
export { firstPlainLevel, reservedKinds, reservedVersion } from './log/earlier-encoding.ts'
export {
  newestLevel,
  servingLevel,
  standaloneRules,
  usualCommandRules,
  type CommandRules,
  type Rules,
  type RulesInForce,
} from './log/levels.ts'
export type { ClockNote, Note, VotesNote } from './log/notes.ts'
export type { Digest, DigestDetails, Operation } from './log/operations.ts'
export type { CallIdentity, CommandOperation, PageWrites, RunOperation, WayOfExecution } from './log/operations.ts'
export { readTexts, writeTexts } from './log/fields.ts'
export { readCommand, writeCommand } from './log/plain-command.ts'
export { readUntrustedEntry } from './log/untrusted-entry.ts'

// Timers, idempotency keys, events and clients
export { isClientCall, type ClientCall } from './system/clients.ts'
export { isPosition, type LoggedEvent } from './system/event-log.ts'
export { fingerprintOf } from './system/command-identity.ts'
export { clockMax, isName, type SystemLimits } from './system/limits.ts'
export { hashOf } from './system/pages.ts'
export type { TimedRow } from './system/row-text.ts'
export { attemptsOfOthers, commandNameIn, errorOfFailed, isAttemptedBy } from './system/timer-tables.ts'

// Commands that run on the leader alone
export { operatorCommandName, operatorCommandText } from './runs/operator-command.ts'
export type { OpenChange, RunMaker, Speculation } from './runs/speculation.ts'
export type { LockTicket } from './runs/write-lock.ts'
export type { ChangeInputs, Draft, InteractiveChange, PageRecorder } from './runs/write-recorder.ts'
export { isRecordingStorage, recorderOf, type RecordingStorage, type WriteRecorder } from './runs/write-recorder.ts'
export { forEachWrite, Writes } from './runs/writes.ts'

// Commands and queries that clients sign, with PBFT
export { checkSignedCall } from './signed/call-check.ts'
export { readCommandBatch, readQueryBatch, type CommandBatch } from './signed/batch.ts'
export { writeCommandBatch, writeQueryBatch, type BatchHead } from './signed/batch.ts'
export { asThrowable, missingOutcome, outcomesLengthMax } from './signed/outcomes.ts'
export type { VerifyBatch } from './signed/signed-batches.ts'

// The checksums with which members compare their states
export type { CountedDigest } from './digests/own-digests.ts'
export { extraSumsKeeperOf, type ExtraSums, type ExtraSumsKeeper } from './digests/extra-sums.ts'
export { isSame, type OwnDigest, type Sums } from './digests/digests.ts'
