/**
 * Rebuilds the [stale indexes](../sql/computed-indexes.ts) once all members have the same build of SQLite.
 *
 * The leader checks each table that has a computed index, which only reads. If one has a problem, it rebuilds those
 * indexes in ordinary transactions. All of this may be repeated, so after a failover the next leader starts again.
 *
 * The replicated state has no place to say that this is done. Each member keeps a record of its own instead, and so
 * makes the check once for each change of SQLite, when it first leads.
 *
 * @module
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { membersOf, messageOf, Rejected, Unknown, type Index, type Logger } from '../../core/index.ts'
import { andThen } from '../../platform/eventual.ts'
import type { Replica } from '../../replicate/replica.ts'
import { differingLibraries, libraryOf } from '../../replicate/upgrade/libraries.ts'
import { databaseName } from '../../sqlite/database-name.ts'
import { checkSqlFor, namesByTable, rebuildSqlFor, selectComputedIndexes } from '../sql/computed-indexes.ts'
import type { ComputedIndex } from '../sql/computed-indexes.ts'
import { ownContext, SqlError } from '../sql/contract.ts'
import type { SqlChange, SqlOutcome, SqlResult, SqlState } from '../sql/contract.ts'
import type { Transactions } from '../transactions/transactions.ts'
import { libsqlVersions } from '../versions.ts'

interface IndexCheckParts {
  readonly replica: Pick<Replica, 'local' | 'machine' | 'events' | 'libraryWatch' | 'parts'>
  readonly transactions: Pick<Transactions<SqlState, SqlChange>, 'remote' | 'writeForOperator'>
  /** The member's data directory. */
  readonly data: string
  readonly log: Logger
}

/** What a member knows from its last complete check. To lose it costs only another check. */
interface CheckRecord {
  readonly library: string | undefined
  /** The last log entry that was applied when the check began. */
  readonly applied: Index
  /** The indexes that may still be stale. They are tried again after each start. */
  readonly failed: readonly string[]
}

const firstPauseMs = 60_000
/** A lone member elects itself at once, unless something is wrong, as with a full disk. */
const electionWaitMs = 10_000

export class IndexCheck {
  private readonly parts: IndexCheckParts
  private readonly library: string | undefined
  private readonly recordPath: string
  /** Undefined if all computed indexes need a check. */
  private record: CheckRecord | undefined
  /** Whether there is nothing to do until SQLite changes again. */
  private isDone: boolean
  private isWorking = false
  private pausedUntil = 0
  /** It doubles with each failure, so that a check that cannot finish does not keep a thread busy. */
  private pauseMs = firstPauseMs

  constructor(parts: IndexCheckParts) {
    this.parts = parts
    this.library = parts.replica.parts.code.machine.library
    this.recordPath = join(parts.data, `${databaseName}-checked`)
    this.record = readRecord(this.recordPath)
    this.isDone = this.record?.failed.length === 0
  }

  /**
   * On a lone member that needs a check, makes it, so that no call sees a stale index. The members of a cluster cannot
   * wait, because they serve while their versions differ. It never rejects.
   */
  async finishIfAlone(): Promise<void> {
    const { local: member, machine } = this.parts.replica
    const isAlone = membersOf(member.status.membership).length === 1
    if (!isAlone || !this.hasPages || this.hasValidRecord) return

    const listing = machine.inspect((state) => (state as SqlState).query(selectComputedIndexes, []))
    if (listing?.type !== 'result' || listing.rows.length === 0) return

    await member.waitFor(() => this.mayWork, member.now() + electionWaitMs)
    await this.review()
  }

  /** Call it periodically, on every member. It never rejects. */
  async review(): Promise<void> {
    const { replica, log } = this.parts
    const { local: member } = replica
    if (this.isWorking || member.now() < this.pausedUntil) return

    this.isWorking = true
    try {
      if (this.record !== undefined && !this.hasValidRecord) this.forgetRecord()
      if (!this.isDone && this.mayWork) await this.checkAll()
    } catch (error) {
      // Otherwise the check was interrupted, and the next leader starts again.
      if (this.mayWork) {
        this.pausedUntil = member.now() + this.pauseMs
        this.pauseMs *= 2
        log.warn(`cannot finish the check of the indexes on expressions: ${messageOf(error)}`, { error })
      }
    }
    this.isWorking = false
  }

  // When to check

  /** A new member has no database yet, and one with data of release 0.3.0 may not have converted it. */
  private get hasPages(): boolean {
    return this.parts.replica.machine.state.version === libsqlVersions.pages
  }

  /** For a moment after a start, the membership still has this member's previous library. */
  private get isLibraryShared(): boolean {
    const { self, status } = this.parts.replica.local
    return libraryOf(status.membership, self) === this.library && differingLibraries(status.membership) === undefined
  }

  /** A member may have written with another library since the check, even if it has returned to this one. */
  private get hasValidRecord(): boolean {
    const { record } = this
    if (record === undefined || record.library !== this.library) return false
    return this.isLibraryShared && this.parts.replica.libraryWatch.lastChange <= record.applied
  }

  private get mayWork(): boolean {
    const { local: member, events } = this.parts.replica
    const { leading, memberships } = member.status
    const isRunning = member.closingRefusal === undefined && member.refusal === undefined

    // The writes of another library are before the last change of the membership.
    const hasAppliedChange = member.applied >= (memberships?.at(-1)?.index ?? 0)
    return isRunning && leading && events.isReady && this.hasPages && this.isLibraryShared && hasAppliedChange
  }

  // The check

  private async checkAll(): Promise<void> {
    const { replica, log } = this.parts
    const { library, record } = this
    const { applied } = replica.local

    const all = await this.listIndexes()
    const due = all.filter(({ name }) => record === undefined || record.failed.includes(name))
    if (due.length > 0) log.info('checking the indexes on expressions', { library, indexes: due.length })

    const failed: string[] = []
    for (const [table, names] of namesByTable(due)) {
      if (await this.isIntact(table)) continue

      for (const name of names) {
        const isSettled = await this.rebuild({ name, table })
        if (!isSettled) failed.push(name)
      }
    }

    this.keepRecord({ library, applied, failed })
    if (due.length > 0) log.info('checked the indexes on expressions', { failed: failed.length })
  }

  private async listIndexes(): Promise<ComputedIndex[]> {
    const outcome = await this.parts.transactions.remote.read((state) => state.query(selectComputedIndexes, []))
    return resultOf(outcome).rows.map(([name, table]) => ({ name: String(name), table: String(table) }))
  }

  /** Runs on a thread, beside the writes. It is false too if an expression fails for some row. */
  private async isIntact(table: string): Promise<boolean> {
    this.checkMayWork()

    // The time limit is meant for the user's statements, and this one delays nobody.
    const context = { ...ownContext(), deadline: Infinity }
    const view = await this.parts.transactions.remote.read((state) => state.openView(context, false))

    try {
      const outcome = await view.query(checkSqlFor(table), [])
      return outcome.type === 'result' && outcome.rows[0]?.[0] === 'ok'
    } finally {
      view.close()
    }
  }

  /** Returns false if the index stays as it is. Throws if another attempt may succeed. */
  private async rebuild({ name, table }: ComputedIndex): Promise<boolean> {
    const { transactions, log } = this.parts
    const sql = rebuildSqlFor(name)
    this.checkMayWork()

    try {
      await transactions.writeForOperator((change) => andThen(change.execute(sql, []), resultOf))
      log.info('rebuilt an index that may have been stale', { index: name, table })
      return true
    } catch (error) {
      if (isInterruption(error)) throw error

      const remaining = await this.listIndexes()
      const wasDropped = !remaining.some((index) => index.name === name)
      if (wasDropped) return true

      log.error(
        `the index ${name} may be stale, so queries that use it may miss rows. It cannot be rebuilt: ` +
          `${messageOf(error)}. No row was changed. Remove the cause, such as duplicates in ${table}, and run: ${sql}`,
        { index: name, table },
      )
      return false
    }
  }

  private checkMayWork(): void {
    if (!this.mayWork) throw new Error('this member no longer leads, or the members have different builds of SQLite')
  }

  // The record

  private keepRecord(record: CheckRecord): void {
    // A member that has stopped no longer owns its directory.
    this.checkMayWork()

    this.record = record
    this.isDone = true
    writeFileSync(this.recordPath, JSON.stringify(record), { mode: 0o600 })
  }

  /** The file must go too, because the log may no longer show the change after a restart. */
  private forgetRecord(): void {
    this.record = undefined
    this.isDone = false
    rmSync(this.recordPath, { force: true })
  }
}

/** Returns undefined if the file is missing or incomplete. */
function readRecord(path: string): CheckRecord | undefined {
  try {
    const record = JSON.parse(readFileSync(path, 'utf8')) as CheckRecord
    return Array.isArray(record.failed) ? record : undefined
  } catch {
    return undefined
  }
}

function resultOf(outcome: SqlOutcome): SqlResult {
  if (outcome.type === 'failure') throw new SqlError(outcome)
  return outcome
}

/** A rebuild that has reached a limit is not repeated, because it would only block the other writes again. */
function isInterruption(error: unknown): boolean {
  if (error instanceof Rejected) return !['too-slow', 'too-large', 'no-space'].includes(error.detail.code)
  return error instanceof Unknown
}
