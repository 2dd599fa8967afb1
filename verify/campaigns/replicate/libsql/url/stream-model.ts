import { present } from 'synod/internal/core'
import { decodeBaton } from '../../../../../packages/synod/src/libsql/hrana/baton.ts'
import type { LibsqlChecks } from '../history.ts'
import { observationsOf, type Observation } from '../ledger.ts'
import type { Access, Commits } from './commits.ts'
import { ConnectionModel, type ConnectionParts } from './connection-model.ts'
import type { SizeModel } from './size-model.ts'
import { deferredViolation, initialFacts, isWrite, unusualValue } from './statements.ts'
import type { Meaning, Statement } from './statements.ts'
import { statementsOf, type Condition, type Failure, type Message, type Outcome } from './wire.ts'
import type { Reply, Request, Response, Result, Step } from './wire.ts'

interface ModelParts extends ConnectionParts {
  readonly commits: Commits
  readonly checks: LibsqlChecks
  readonly sizes: SizeModel
}

/** The circumstances of one message. */
export interface Sending {
  /** When it was sent, on the clock of the calls. */
  readonly began: number
  readonly isReadOnly: boolean
  /** Whether any of the stream's messages has reached a member with local reads. */
  readonly isLocal: boolean
  /** Whether its stream may be lost. */
  readonly hasFaults: boolean
  /** The codes with which a fault or the token can make any statement fail. */
  readonly faultCodes: readonly string[]
}

interface Transaction {
  readonly began: number
  readonly accesses: Access[]
  /** From the outermost. A BEGIN counts as one without a name. `start` is the number of accesses before it. */
  readonly savepoints: { readonly name: string | undefined; readonly start: number }[]
  hasMetError: boolean
}

const unknownCode = 'SYNOD_OUTCOME_UNKNOWN'
const unknown: Failure = { type: 'error', code: unknownCode, sentCode: unknownCode, message: 'there was no response' }
const ownError = 'a statement at the URL has its own result or error'
const batonIsRight = 'a baton says whether its stream is in a transaction'

/**
 * Follows one stream as its client sees it, checks each response, and tells `Commits` what may have been applied.
 *
 * A statement of an unknown outcome counts as if it had run, but its write may be missing. A message without a response
 * consists of such statements.
 */
export class StreamModel {
  /** The statements that are certainly stored, by their number. */
  readonly stored: Map<number, Statement> = new Map()
  private readonly parts: ModelParts
  private readonly connection: ConnectionModel
  private transaction: Transaction | undefined
  /** Whether it has ever sent something that a baton cannot carry. */
  private mayNeedMemory = false
  /** The codes of the errors since the last success that later statements may repeat. */
  private readonly lastingCodes = new Set<string>()
  /** The ID of the last write that it has committed. */
  private lastWrite: string | undefined

  // These concern the message that is being followed.
  private sending: Sending = { began: 0, isReadOnly: false, isLocal: false, hasFaults: false, faultCodes: [] }
  /** A transaction has failed to begin or to end, so nothing may run until the next COMMIT or ROLLBACK. */
  private mustFail = false
  /** After such a failure, only the baton says whether a transaction remains. */
  private isUnsure = false
  /** An error since the last success says that the outcome is unknown, so a step that is reported as skipped may have run. */
  private isInDoubt = false
  /** Whether a statement has succeeded that would have failed on a lost stream. */
  private hasProvedAlive = false
  /** What the response says of the open transaction's writes since the last error, if the message has any. */
  private uncommitted: 'acknowledged' | 'refused' | undefined

  constructor(parts: ModelParts) {
    this.parts = parts
    this.connection = new ConnectionModel(parts)
  }

  get savepoints(): (string | undefined)[] {
    return this.transaction?.savepoints.map(({ name }) => name) ?? []
  }

  /** Notes what the message may have committed. The model stays as it is, like the baton that the client still has. */
  followUnanswered({ requests }: Message, sending: Sending): void {
    const branch = new StreamModel(this.parts)
    branch.transaction = structuredClone(this.transaction)
    branch.sending = { ...sending, faultCodes: [unknown.code] }

    for (const request of requests) branch.followRequest(request, unknown)
  }

  follow(message: Message, { baton, replies }: Response, sending: Sending): void {
    const { requests } = message
    const isFutile = this.transaction === undefined && isFutileMessage(message, this.parts.isMigrator)
    this.sending = isFutile ? { ...sending, faultCodes: [...sending.faultCodes, 'SQLITE_MISUSE'] } : sending
    this.hasProvedAlive = false
    this.uncommitted = undefined
    if (sending.isReadOnly) this.connection.forgetCounters()

    this.parts.demand(ownError, replies.length === requests.length, 'each request has one reply')
    for (const [at, request] of requests.entries()) this.followRequest(request, replies[at] ?? unknown)

    if (isFutile) this.checkFutile()
    this.checkUncommitted(requests.at(-1)?.type === 'close')
    this.parts.demand(batonIsRight, (baton === null) === (requests.at(-1)?.type === 'close'), 'only `close` closes')
    if (baton !== null) this.endMessage(baton, replies)
  }

  private checkUncommitted(isClosed: boolean): void {
    const { uncommitted } = this
    if (uncommitted === undefined) return

    const isRight = uncommitted === (isClosed ? 'refused' : 'acknowledged')
    this.parts.demand(
      'a message that closes its stream acknowledges no uncommitted write',
      isRight,
      `it is ${uncommitted}`,
    )
  }

  private checkFutile(): void {
    this.parts.checks.count('URL: futile statements that were refused')
    this.parts.demand(ownError, !this.hasProvedAlive, 'a statement has succeeded that can have no effect')
  }

  private endMessage(baton: string, replies: readonly Reply[]): void {
    const { demand } = this.parts
    const { isInTransaction, place } = decodeBaton(baton)

    if (this.isUnsure && !isInTransaction) this.end()
    if (this.isUnsure && isInTransaction) this.transaction ??= this.newTransaction(undefined)
    demand(batonIsRight, isInTransaction === (this.transaction !== undefined), `the baton says ${isInTransaction}`)

    const mayHaveOwner = isInTransaction || this.mayNeedMemory
    demand('only a stream that needs memory has an owner', place === undefined || mayHaveOwner, 'it has an owner')

    const hasFaultCode = replies.flatMap(failuresIn).some(({ code }) => isFaultCode(code))
    if (this.sending.hasFaults && (hasFaultCode || !this.hasProvedAlive)) {
      this.stored.clear()
      this.connection.mayBeLost()
    }

    // Only a transaction repeats an error in a later message.
    if (!isInTransaction) this.lastingCodes.clear()
    this.mustFail = false
    this.isUnsure = false
    this.isInDoubt = false
  }

  // Requests

  private followRequest(request: Request, reply: Reply): void {
    this.mayNeedMemory ||= request.type === 'store_sql' || statementsOf(request).some(needsMemory)
    if (isMissingCommit(reply) && request.type !== 'batch') return this.followUncommitted(request)

    switch (request.type) {
      case 'execute':
        return reply.type === 'error' ? this.failed(request.statement, reply) : this.succeeded(request.statement, reply)
      case 'batch':
        return this.followBatch(request.steps, reply)
      case 'sequence':
        return this.followScript(request.script, reply)
      case 'store_sql':
        if (reply.type === 'done') this.stored.set(request.id, request.statement)
        return this.checkError(reply, reply.type === 'error' && reply.code === 'SQL_STORE_TOO_MANY')
      case 'close_sql':
        return void this.stored.delete(request.id)
      case 'get_autocommit': {
        const isWrong = reply.type === 'autocommit' && reply.isAutocommit === (this.transaction !== undefined)
        return this.parts.demand(batonIsRight, this.isUnsure || !isWrong, '`get_autocommit` is wrong')
      }
      case 'describe':
        if (reply.type === 'description') this.connection.checkDescription(request.statement, reply)
        return this.checkError(reply, false)
      case 'close':
        return this.checkError(reply, false)
    }
  }

  /** These statements have succeeded, and have got their error only when the stream was closed. */
  private followUncommitted(request: Request): void {
    for (const statement of statementsOf(request)) this.succeeded(statement, { type: 'done' })

    this.parts.demand(ownError, this.transaction !== undefined, 'a committed write is reported as rolled back')
    this.uncommitted = 'refused'
  }

  private followBatch(steps: readonly Step[], reply: Reply): void {
    if (reply.type !== 'batch') {
      for (const { statement } of steps) this.followRequest({ type: 'execute', statement }, reply)
      return
    }

    const { outcomes } = reply
    this.followFailureAsWhole(steps, outcomes[0])

    for (const [at, { statement, condition }] of steps.entries()) {
      const outcome = outcomes[at]
      const earlier = outcomes.slice(0, at)
      const isDue = (isOpen: boolean): boolean => condition === undefined || holds(condition, earlier, isOpen)

      // An error may have ended the transaction, as it may in SQLite.
      const isOpen = this.transaction !== undefined
      const mayDiffer = this.isUnsure || (isOpen && earlier.some((one) => one?.type === 'error'))
      const isRight = [isOpen, mayDiffer ? !isOpen : isOpen].some((state) => isDue(state) === (outcome !== undefined))
      this.parts.demand('a step runs exactly if its condition holds', isRight, `step ${at}`)

      if (outcome !== undefined) this.followRequest({ type: 'execute', statement }, outcome)
      else if (this.isInDoubt) this.failed(statement, unknown)
      else if (statement.meaning.type === 'rollback' && isDue(true)) this.endAfterError()
    }
  }

  /** If an atomic batch fails as a whole, as at its commit, the error may come with its BEGIN although all steps have run. */
  private followFailureAsWhole(steps: readonly Step[], first: Outcome): void {
    if (first?.type !== 'error' || steps[0]?.statement.meaning.type !== 'begin') return
    for (const { statement } of steps) this.connection.failed(statement)

    const hasViolation = steps.some(({ statement }) => statement.meaning.type === 'deferred violation')
    if (hasViolation && this.connection.explains(deferredViolation, first)) this.lastingCodes.add(first.code)
  }

  /** The server has skipped a ROLLBACK that it would have run in a transaction. */
  private endAfterError(): void {
    this.end()
    this.mustFail = false
  }

  private followScript(script: readonly Statement[], reply: Reply): void {
    if (reply.type !== 'error') {
      for (const statement of script) this.succeeded(statement, reply)
      return
    }

    // All of a script's statements are checked before the first one runs.
    if (reply.code === 'SQLITE_READONLY') return this.checkError(reply, false)

    const misplacedAt = this.indexOfMisplaced(script, reply)
    if (misplacedAt !== -1) {
      for (const statement of script.slice(0, misplacedAt)) this.succeeded(statement, { type: 'done' })
      return this.failed(present(script[misplacedAt], 'the statement exists'), reply)
    }

    const failingAt = script.findIndex(
      ({ meaning }) => meaning.type === 'failure' && this.connection.isExpected(meaning, reply),
    )
    const isOwnFailure = failingAt !== -1 && !this.lastingCodes.has(reply.code)
    const isInterrupted = reply.code === 'SQLITE_INTERRUPT'
    this.checkError(reply, isOwnFailure || isInterrupted)
    if (isInterrupted) this.parts.checks.count('URL: interrupted scripts')

    const beginsAt = script.findIndex(({ meaning }) => meaning.type === 'begin')
    const endsAt = script.findIndex(({ meaning }) => meaning.type === 'commit' || meaning.type === 'rollback')
    const isLeftOpen = beginsAt !== -1 && endsAt === -1

    const completed = isOwnFailure ? failingAt : 0
    for (const statement of script.slice(0, completed)) this.succeeded(statement, { type: 'done' })
    this.uncommitted = undefined
    this.lastingCodes.add(reply.code)

    // A transaction that is to outlast the script goes on after an ordinary error.
    if (isOwnFailure && this.transaction !== undefined && endsAt === -1) {
      this.transaction.hasMetError = true
      for (const statement of script.slice(completed)) this.connection.failed(statement)
      return
    }

    const hasFailedInTransaction = isOwnFailure ? this.transaction !== undefined : endsAt === script.length - 1
    const mustStillFail = this.mustFail && endsAt === -1
    const mayHaveRun = reply.code !== 'SQLITE_BUSY' && !isOwnFailure
    for (const statement of script.slice(completed)) this.followFailure(statement, mayHaveRun)

    // If an earlier error had the same code, this may be either that one or the script's own.
    const mayGoOn = !isOwnFailure && failingAt > beginsAt

    this.mustFail =
      (isLeftOpen && !mayGoOn) || mustStillFail || (hasFailedInTransaction && (isOwnFailure || beginsAt === 0))
    this.isUnsure = true
    this.isInDoubt ||= reply.code === unknown.code
    if (isInterrupted) this.lastingCodes.add('SQLITE_BUSY')
  }

  /**
   * If an earlier request of the message has failed, a script may find a transaction where its client expected none, or
   * the reverse. Returns the index of the statement at which it has stopped for that reason, or -1.
   */
  private indexOfMisplaced(script: readonly Statement[], { code }: Failure): number {
    if (code !== 'SQLITE_ERROR' || this.lastingCodes.has(code)) return -1

    // Only the first of these finds the transaction as it was before the script.
    const at = script.findIndex(({ meaning }) => ['begin', 'commit', 'rollback', 'release'].includes(meaning.type))
    const control = script[at]
    return control === undefined || this.isValid(control.meaning) ? -1 : at
  }

  // Statements

  private succeeded(statement: Statement, reply: Reply): void {
    const { demand } = this.parts
    const { meaning, storedAs } = statement
    const result = reply.type === 'result' ? reply : undefined

    const mayRun = !this.mustFail || meaning.type === 'rollback'
    demand('no statement runs behind the failed beginning or end of a transaction', mayRun, statement.sql)
    demand('a read-only token writes nothing', !this.sending.isReadOnly || !isWrite(statement), statement.sql)
    demand(ownError, this.isValid(meaning) || meaning.type === 'rollback', `${statement.sql} has nothing to act on`)
    demand(ownError, storedAs === undefined || this.stored.has(storedAs), `no text has the number ${storedAs}`)

    this.connection.succeeded(statement, result, this.transaction !== undefined)
    this.mustFail = false
    this.isUnsure = false
    this.isInDoubt = false
    this.lastingCodes.clear()
    this.hasProvedAlive ||= meaning.type !== 'rollback'
    if (result?.rows[0]?.[0] === this.parts.stream) this.parts.checks.count('URL: temporary tables that were read')

    const seen = result === undefined ? [] : seenIn(result, meaning)
    if (meaning.type === 'read') this.add({ type: 'read', seen }, true)
    else if (meaning.type === 'append') this.add({ type: 'write', id: meaning.id, isAcknowledged: true, seen }, true)
    else if (this.control(meaning) === 'commit') this.commit()
    else if (meaning.type === 'rollback') this.end()

    if (this.transaction === undefined) this.uncommitted = undefined
    else if (isWrite(statement)) this.uncommitted = 'acknowledged'
  }

  private failed(statement: Statement, failure: Failure): void {
    const { meaning, storedAs } = statement
    const { code } = failure
    const isMissing = code === 'SQL_NOT_FOUND' && storedAs !== undefined && !this.stored.has(storedAs)
    const isMisplaced = code === 'SQLITE_ERROR' && (!this.isValid(meaning) || this.isUnsure)
    this.checkError(failure, isMissing || isMisplaced || this.connection.explains(statement, failure))

    if (this.mustFail) this.parts.checks.count('URL: statements behind a failed beginning or end')
    if (meaning.type === 'failure' && meaning.aborts === true) this.lastingCodes.add(code)
    if (meaning.type === 'commit' && code === 'SQLITE_BUSY') this.parts.checks.count('URL: commits that were rejected')

    const mayHaveRun = code === unknown.code
    this.isInDoubt ||= mayHaveRun
    if (!isMissing) this.followFailure(statement, mayHaveRun)
    if (this.mustFail) this.lastingCodes.add(code)
  }

  private followFailure(statement: Statement, mayHaveRun: boolean): void {
    const { meaning } = statement
    const wasOpen = this.transaction !== undefined
    this.connection.failed(statement)
    if (this.transaction !== undefined) this.transaction.hasMetError = true

    if (meaning.type === 'append' && mayHaveRun)
      this.add({ type: 'write', id: meaning.id, isAcknowledged: false, seen: [] }, false)

    // A failure still begins or ends a transaction in the eyes of the client, which has sent the later statements.
    const isOutermost = 'name' in meaning && (!wasOpen || (meaning.type === 'release' && this.indexOf(meaning) === 0))
    const ending = 'name' in meaning && !isOutermost && !mayHaveRun ? undefined : this.control(meaning)

    if (ending === 'commit' && mayHaveRun && this.transaction !== undefined && !this.sending.isReadOnly)
      this.parts.commits.noteUnknown(this.transaction.accesses)

    if (ending !== undefined) {
      // If the transaction may already have failed, this statement may just have ended what was left of it.
      this.mustFail = wasOpen && !this.isUnsure
      this.isUnsure = true
      this.end()
    } else if (!wasOpen && this.transaction !== undefined) {
      this.mustFail = true
      this.isUnsure = true
    }
  }

  private checkError(reply: Reply, isOwn: boolean): void {
    if (reply.type !== 'error') return
    const { demand, checks, sizes } = this.parts
    const { code, message } = reply
    this.connection.checkStyle(reply)
    this.uncommitted = undefined

    if (/transaction (was lost|is gone)|were lost/.test(message)) checks.count('URL: statements of a lost stream')
    if (code === 'SQLITE_TOOBIG') {
      checks.count('URL: results that were too large')
      return demand('a stream reaches a limit on sizes only by its own statements', sizes.explains(message), message)
    }

    // Even a healthy cluster aborts a read transaction whose state is gone, and does not repeat a temporary change.
    const isConflict = /has read: begin it|received a snapshot|temporary objects cannot be repeated/.test(message)
    const isDueToFault = this.lastingCodes.has(code) || this.sending.faultCodes.includes(code)

    const isExplained = isOwn || isConflict || isDueToFault
    demand(isFaultCode(code) ? 'without faults, no statement at the URL fails' : ownError, isExplained, message)
  }

  // Transactions

  private isValid(meaning: Meaning): boolean {
    const { type } = meaning
    if (type === 'release' || type === 'rollback to') return this.indexOf(meaning) !== -1
    if (type === 'commit' || type === 'rollback') return this.transaction !== undefined
    return type !== 'begin' || this.transaction === undefined
  }

  private indexOf({ name }: { readonly name: string }): number {
    return this.savepoints.lastIndexOf(name)
  }

  /** Follows a statement that begins a transaction, or concerns a savepoint. Returns how it ends the transaction. */
  private control(meaning: Meaning): 'commit' | 'rollback' | undefined {
    const { transaction } = this
    if (meaning.type === 'commit' || meaning.type === 'rollback') return meaning.type
    if (meaning.type === 'begin') this.transaction ??= this.newTransaction(undefined)
    if (!('name' in meaning)) return undefined

    if (meaning.type === 'savepoint') {
      transaction?.savepoints.push({ name: meaning.name, start: transaction.accesses.length })
      this.transaction ??= this.newTransaction(meaning.name)
      return undefined
    }

    const at = this.indexOf(meaning)
    const savepoint = transaction?.savepoints[at]
    if (transaction === undefined || savepoint === undefined) return undefined
    if (meaning.type === 'release' && at === 0) return 'commit'

    transaction.savepoints.length = meaning.type === 'release' ? at : at + 1
    if (meaning.type === 'release') return undefined

    const undone = transaction.accesses.splice(savepoint.start)
    if (undone.some(({ type }) => type === 'write')) this.parts.checks.count('URL: writes that a savepoint undid')
    this.connection.undone()
    return undefined
  }

  private newTransaction(name: string | undefined): Transaction {
    return { began: this.sending.began, accesses: [], savepoints: [{ name, start: 0 }], hasMetError: false }
  }

  /** Outside a transaction, a statement commits by itself. */
  private add(access: Access, isAcknowledged: boolean): void {
    if (this.transaction !== undefined) this.transaction.accesses.push(access)
    else if (isAcknowledged) this.acknowledge([access], this.sending.began)
    else if (!this.sending.isReadOnly) this.parts.commits.noteUnknown([access])
  }

  private commit(): void {
    const { accesses = [], began = 0, hasMetError = false } = this.transaction ?? {}
    const hasWrites = accesses.some(({ type }) => type === 'write')
    this.parts.demand('a read-only token writes nothing', !this.sending.isReadOnly || !hasWrites, 'it has committed')
    if (hasMetError) this.parts.checks.count('URL: commits after an error in the transaction')

    this.acknowledge(accesses, began)
    this.transaction = undefined
    this.connection.transactionEnded()
  }

  private acknowledge(accesses: readonly Access[], began: number): void {
    const context = { began, follows: this.lastWrite, isLocal: this.sending.isLocal }
    this.lastWrite = this.parts.commits.noteAcknowledged(accesses, context) ?? this.lastWrite
  }

  /** Ends the transaction without an acknowledged commit. */
  private end(): void {
    this.transaction = undefined
    this.connection.undone()
    this.connection.transactionEnded()
  }
}

function isMissingCommit(reply: Reply | undefined): boolean {
  return reply?.type === 'error' && reply.code === 'SQLITE_MISUSE' && reply.message.includes('without a COMMIT')
}

function isFaultCode(code: string): boolean {
  return code === 'SQLITE_BUSY' || code === unknown.code || code === 'SQLITE_INTERRUPT'
}

export function failuresIn(reply: Reply): Failure[] {
  const all = reply.type === 'batch' ? reply.outcomes : [reply]
  return all.filter((one) => one?.type === 'error')
}

function needsMemory({ sql, meaning }: Statement): boolean {
  return meaning.type === 'temporary change' || sql.endsWith(unusualValue)
}

/** Whether it closes its stream after statements that can only affect later ones. */
function isFutileMessage({ requests }: Message, isMigrator: boolean): boolean {
  // With the migration token, the next connection begins without foreign keys anyway.
  const isExempt = ({ effects = {} }: Statement): boolean => isMigrator && 'foreign_keys' in effects
  const statements = requests.flatMap(statementsOf).filter((statement) => !isExempt(statement))

  return requests.at(-1)?.type === 'close' && statements.length > 0 && statements.every(isOnlyForLaterStatements)
}

function isOnlyForLaterStatements({ meaning, effects = {} }: Statement): boolean {
  if (meaning.type !== 'setting') return meaning.type === 'begin' || meaning.type === 'savepoint'
  return Object.entries(effects).some(([name, value]) => Reflect.get(initialFacts, name) !== value)
}

/** Returns what a result shows of the ledger. The rowid of an entry is its place. */
function seenIn({ columns, rows, rowid }: Result, { type }: Meaning): Observation[] {
  if (type !== 'read' && type !== 'append') return []

  const seen = observationsOf({ columns: columns.filter((column) => column !== 'padding'), rows })
  return rowid === null ? seen : [...seen, { place: Number(rowid) }]
}

function holds(condition: Condition, earlier: readonly Outcome[], isInTransaction: boolean): boolean {
  const partHolds = (part: Condition): boolean => holds(part, earlier, isInTransaction)

  if (condition.type === 'is_autocommit') return !isInTransaction
  if (condition.type === 'not') return !partHolds(condition.cond)
  if ('step' in condition) {
    const outcome = earlier[condition.step]
    const hasSucceeded = outcome?.type === 'result' || isMissingCommit(outcome)
    return outcome !== undefined && hasSucceeded === (condition.type === 'ok')
  }
  return condition.type === 'and' ? condition.conds.every(partHolds) : condition.conds.some(partHolds)
}
