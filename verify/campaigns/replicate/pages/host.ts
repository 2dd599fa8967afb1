import { statSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { choose, type SnapshotSource } from 'synod/internal/core'
import type { LibsqlStorage } from '../../../../packages/synod/src/libsql/storage/storage.ts'
import { silent } from '../../../../packages/synod/src/replicate/options.ts'
import type { SqlContext, SqlOutcome } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import type { SqlSession } from '../../../../packages/synod/src/libsql/sql/session.ts'
import { isLocalError } from '../../../../packages/synod/src/sqlite/node-sqlite.ts'
import type { PageChange } from '../../../../packages/synod/src/libsql/pages/page-change.ts'
import { reopenedFailure } from '../../../../packages/synod/src/libsql/pages/sql/failures.ts'
import { simulatedThreads, type SimulatedThread, type StatementTiming } from '../libsql/simulated-threads.ts'
import { WatchedPaths } from '../watched-paths.ts'
import type { Accident } from './plan.ts'
import type { Observed, State } from './reference.ts'
import { isDiskFull } from './refusals.ts'
import { createsTemporaryObject, type Script } from './scripts.ts'
import type { RandomStatement } from './statements.ts'
import type { Steps } from './steps.ts'
import { openStorage, StorageDriver, type Run } from './storage-driver.ts'
import { oneIn, type PagesTrial } from './trial.ts'
import type { Volume } from './volume.ts'

/** A session on one member, and its counterpart in plain SQLite. */
export interface Client {
  readonly session: SqlSession
  readonly reference: DatabaseSync
  /** What its own queries must see, from each log index on. All but the first follow one of its runs. */
  readonly states: { readonly index: number; readonly ended?: Ended; readonly state: State }[]
  hasJobs: boolean
  hasUsedTemporaryObjects: boolean
  /** Its last result of `PRAGMA data_version`, and the log index at that time. */
  dataVersion?: { readonly index: number; readonly value: unknown }
  /** Whether its member may have taken one of its commits for another client's since then. */
  mayMistakeOwnCommit?: boolean
}

export interface Job {
  readonly client: Client
  readonly script: Script
  readonly context: SqlContext
  /** The script's `otherBatches`, each with the context of its own client. */
  readonly otherBatches: readonly Batch[]
  /** Whether its last attempt that was undone had committed. */
  hasUndoneCommit?: boolean
}

export interface Batch {
  readonly statements: readonly RandomStatement[]
  readonly context: SqlContext
}

/** A job's transaction, once it has ended. */
export interface Ended {
  readonly run: Run
  readonly isRolledBack: boolean
  readonly observed: readonly Observed[]
  /** The job's script, without the statements whose results were too large. */
  readonly script: Script
}

export interface Attempt {
  readonly job: Job
  readonly change: PageChange
  readonly steps: Steps<Ended | undefined>
  /** Undefined while the transaction is open. */
  ended?: Ended
}

/**
 * What has happened to a member's files:
 *
 * - `value`: a letter of a long value has changed. Only a rebuild of its table copies it to another page.
 * - `byte`: any byte has changed.
 * - `wal`: another program has deleted the WAL or rebuilt its index.
 * - `file`: an older copy has taken the database file's place.
 * - `undo`: another program's checkpoint has copied pages that the undo log may lack.
 */
export type Damage = 'value' | 'byte' | 'wal' | 'file' | 'undo'

/** What an episode wants of a member's next job. */
export interface Prescription {
  readonly script: Script
  /** If it is set, the job runs on a thread, and its last statement takes this long. */
  readonly milliseconds?: number
}

export interface OutgoingSnapshot {
  readonly source: SnapshotSource
  readonly index: number
  readonly chunks: Uint8Array[]
}

/** A member, with what its process has in memory. */
export class Host {
  readonly name: string
  readonly trial: PagesTrial
  readonly volume: Volume
  readonly member: StorageDriver
  client: Client | undefined
  /** The jobs that were undone, and must be repeated. */
  waiting: Job[] = []
  /** The attempts whose runs are not in the log, oldest first. */
  attempts: Attempt[] = []
  /** The attempts whose runs are in the log, but not applied here, oldest first. */
  readonly sent: { readonly index: number; readonly change: PageChange }[] = []
  /** The reads on views that have not ended. */
  readonly reads: Set<Steps> = new Set()
  /** The index of the last sync that has completed. */
  durableIndex = 0
  /** Counts how often the storage has closed its files, which ends all syncs, whether they are complete or not. */
  closings = 0
  /** What has gone wrong outside the member's calls, such as in a sync. Its next action throws it. */
  backgroundError: Error | undefined
  /** Whether the next log entry waits for a statement, or is a large run that is partly written to the WAL. */
  isPreparing = false
  /** Undefined while its files are intact. */
  damage: Damage | undefined
  /** Whether its process has lost SQLite's locks at some time. */
  hasLostLocks = false
  /** Whether its process has ever made a copy, to leave a statement behind. */
  hasCopiedDatabase = false
  /** Whether its computer has lost power since its last start. */
  hasLostPower = false
  /** Whether the database file may have pages that the undo log has not synced. See `runOutsideCheckpoint`. */
  isAheadOfUndoLog = false
  outsideReader: DatabaseSync | undefined
  /** The outside readers that are still connected to a WAL that was deleted or replaced. */
  readonly readersOfOldWals: DatabaseSync[] = []
  /** The database file as it was earlier. See `replaceDatabase`. */
  olderCopy: Buffer | undefined
  snapshot: OutgoingSnapshot | undefined
  prescription: Prescription | undefined
  /** A statement whose duration on a thread is prescribed, until it begins. */
  slowWrite: { readonly sql: string; readonly milliseconds: number } | undefined
  /** The last change that was undone before its job had ended. That job does not know yet. */
  givenUpChange: PageChange | undefined
  private readonly threads: SimulatedThread[] = []

  constructor(name: string, trial: PagesTrial, volume: Volume) {
    this.name = name
    this.trial = trial
    this.volume = volume
    this.member = new StorageDriver({ directory: volume.path, open: () => this.open(), nextStamp: trial.log.nextStamp })
  }

  private open(): LibsqlStorage {
    const { plan, clock, connect, checks } = this.trial
    const newThread = simulatedThreads({ sleep: clock.sleep, timingOf: (sql) => this.drawTiming(sql) }, connect)

    const startThread = async (): Promise<SimulatedThread> => {
      const thread = await newThread()
      this.threads.push(thread)
      return thread
    }
    const paths = new WatchedPaths((path) => {
      if (path === 'query_on_trial') checks.count('queries that succeeded in a trial')
      if (path === 'query_after_trial') checks.count('queries that moved from a trial to a thread')
    })

    const warn = (message: string): void => this.warned(message)
    const options = { ...plan.limits, startThread, paths, sharesTrial: true }
    return openStorage(this.volume.path, { ...silent, warn, error: warn }, options)
  }

  /** A few statements take so long that the member copies its database to get rid of them. */
  private drawTiming(sql: string): StatementTiming {
    const { trial, slowWrite } = this
    if (slowWrite?.sql === sql) {
      this.slowWrite = undefined
      return { milliseconds: slowWrite.milliseconds, runsFirst: oneIn(trial, 3) }
    }

    // The other kinds of run would spend most of their steps waiting.
    const rarity = trial.plan.kind === 'random' ? 1 : 15
    const millisecondsMax = oneIn(trial, 60 * rarity) ? 4000 : oneIn(trial, 10 * rarity) ? 300 : 10
    return { milliseconds: choose(trial.random, millisecondsMax), runsFirst: oneIn(trial, 2) }
  }

  private warned(message: string): void {
    if (message.startsWith('copying the database')) {
      this.hasCopiedDatabase = true
      this.trial.checks.count('copies that left a statement behind')
    }
    if (message.includes('cannot take them again')) this.trial.checks.count('moves to a new WAL that had to wait')
    this.note(`warns: ${message}`)

    // Such a repair succeeds, and would hide its cause.
    const hasCause = this.hasLostLocks || this.damage !== undefined
    if (message.startsWith('reopening the database') && !hasCause) this.backgroundError ??= new Error(message)
  }

  /** Adds a line to the timeline. The temporary directory is left out, because it differs between two runs of a seed. */
  note(what: string): void {
    this.trial.timeline.note(this.name, what.replaceAll(this.volume.path, this.name))
  }

  noteFault(what: string): void {
    this.trial.timeline.noteFault(this.name, what)
  }

  get isBusy(): boolean {
    return this.member.files.isBusy?.() === true
  }

  /** Whether the member is in one of the states that last only for a few steps. */
  get isInMidstOfWork(): boolean {
    return this.isPreparing || this.hasStagedParts || this.hasStatementOnThread || this.volume.syncs.length > 0
  }

  get hasStatementOnThread(): boolean {
    return this.threads.some(({ statement }) => statement !== undefined)
  }

  hurryThreads(): void {
    for (const thread of this.threads) thread.hurry()
  }

  /** Whether the plan has this accident. A member has only one at a time, so that its cause is clear. */
  mayMeet(accident: Accident): boolean {
    return this.damage === undefined && this.trial.plan.accidents.includes(accident)
  }

  /** SQLite's reads are not checked, so a query may return a byte that has changed. */
  get hasChangedBytes(): boolean {
    return this.damage === 'value' || this.damage === 'byte'
  }

  get walBytes(): number {
    return statSync(`${this.member.path}-wal`, { throwIfNoEntry: false })?.size ?? 0
  }

  /** Whether the member has applied a part of a large transaction, but not its run. */
  get hasStagedParts(): boolean {
    return this.trial.log.entries[this.member.index - 1]?.type === 'part'
  }

  /** Whether a statement has failed with an error that an accident of this member explains. */
  isDueToAccident(outcome: SqlOutcome): boolean {
    if (outcome.type !== 'failure') return false
    if (isDiskFull(outcome)) return this.volume.isFull
    if (this.damage === undefined) return this.hasLostLocks && outcome.message === reopenedFailure.message

    return isLocalError(Object.assign(new Error(outcome.message), { errcode: outcome.code }))
  }

  /** Tells the sessions which of their attempts are applied, as a job does when it gets its outcome. */
  confirmApplied(): void {
    const applied = this.sent.filter(({ index }) => index <= this.member.index)
    this.sent.splice(0, applied.length)

    for (const { change } of applied) change.whenApplied?.()
  }

  /** Called when the draft is gone. */
  repeatAttempts(): void {
    if (this.client !== undefined) this.client.mayMistakeOwnCommit = true

    const attempts = this.attempts.splice(0)
    if (attempts.length > 0) this.trial.checks.count('transactions that were undone')

    this.givenUpChange = attempts.find(({ ended }) => ended === undefined)?.change ?? this.givenUpChange
    for (const { job, ended } of attempts) job.hasUndoneCommit = ended?.isRolledBack === false
    this.waiting.unshift(...attempts.map(({ job }) => job))

    // A temporary object whose creation was undone counts as lost, but plain SQLite has never had it.
    const hasCreatedObject = attempts.some(({ job }) => createsTemporaryObject(job.script))
    if (hasCreatedObject) return this.dropClient()

    // The client's calls fail, and it goes on without its temporary objects.
    if (attempts.some(({ change }) => !change.isRepeatable)) this.failWaitingJobs()
  }

  failWaitingJobs(): void {
    const first = this.waiting.splice(0).find(({ client }) => client === this.client)
    first?.client.session.rewind(first.context)
  }

  dropClient(): void {
    if (this.client !== undefined) this.client.session.isClosed = true
    this.client = undefined
    this.waiting = []
  }

  closeOutsideReader(): void {
    this.outsideReader?.close()
    this.outsideReader = undefined
  }

  /** Leaves the outside reader connected, but no longer uses it. */
  abandonOutsideReader(): void {
    if (this.outsideReader === undefined) return

    this.readersOfOldWals.push(this.outsideReader)
    this.outsideReader = undefined
    this.trial.checks.count('programs that stayed connected to an old WAL')
  }

  /** Ends all that uses the member's files from outside its storage. */
  releaseFiles(): void {
    this.closeOutsideReader()
    this.snapshot?.source.close()
    this.snapshot = undefined
  }

  /** Leaves the files as they are, and forgets everything else. */
  endProcess(): void {
    this.closings++
    for (const thread of this.threads.splice(0)) thread.kill()
    this.member.crash()
    this.releaseFiles()
    this.volume.endProcess()
    this.forgetStorage()
  }

  /** Called when the storage is closed, with all its clients. */
  forgetStorage(): void {
    this.attempts = []
    this.dropClient()
    this.reads.clear()
    this.backgroundError = undefined
    this.hasLostLocks = false
    this.hasCopiedDatabase = false
    this.slowWrite = undefined
    this.givenUpChange = undefined
    this.isPreparing = false
  }
}
