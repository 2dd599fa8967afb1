import { deepStrictEqual, strictEqual } from 'node:assert'
import type { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { contentsOf, dataOf, inputsOf, now, openStorage, rowsOf } from '../../../test/fixtures/sqlite/interactive.ts'
import {
  initialSchema,
  randomTransaction,
  type RandomStatement,
} from '../../../../../verify/campaigns/replicate/pages/statements.ts'
import { choose, messageOf, present, seeded, type RandomState } from '../../core/index.ts'
import type { Draft } from '../../machine/index.ts'
import { Writes } from '../../machine/runs/writes.ts'
import type { SqlValue } from '../database.ts'
import { codeOf, openDatabase } from '../node-sqlite.ts'
import { SqlError, type SqlOutcome } from '../interactive/contract.ts'
import type { Change } from './change.ts'
import type { ReplayStorage } from './replay-storage.ts'

// Goal: a member that makes transactions and one that replays them end with equal data and checksums, and each statement
// does what it does in plain SQLite. Method: random transactions on both. The maker's draft is discarded at random and
// rebuilt from the recorded steps alone, and the follower saves and restarts at other times than the maker.

/** Plain SQLite, as the reference. */
class Reference {
  private readonly db: DatabaseSync = openDatabase(':memory:')

  constructor() {
    onTestFinished(() => this.db.close())
  }

  begin(hasForeignKeys: boolean): void {
    this.db.exec(`PRAGMA foreign_keys = ${hasForeignKeys}; BEGIN`)
  }

  readonly select = (sql: string, values: readonly SqlValue[] = []): SqlValue[][] => {
    const statement = this.db.prepare(sql)
    statement.setReadBigInts(true)
    statement.setReturnArrays(true)
    return statement.all(...values) as unknown as SqlValue[][]
  }

  /** Returns the fields that Synod's outcome must have. */
  execute({ sql, values }: RandomStatement): Partial<SqlOutcome> {
    // Plain SQLite undoes a failed rebuild only outside a transaction, but Synod always does.
    const isRebuild = sql.includes("'rebuild'")
    if (isRebuild) this.db.exec('SAVEPOINT rebuild')

    try {
      const rows = this.select(sql, values)
      if (sql.startsWith('EXPLAIN')) return { type: 'result' }

      const isCounted = /^(INSERT|REPLACE|UPDATE|DELETE)/.test(sql) && !sql.includes('RETURNING')
      return isCounted ? { changes: Number(this.select('SELECT changes()')[0]?.[0]) } : { rows }
    } catch (error) {
      if (isRebuild) this.db.exec('ROLLBACK TO rebuild')
      return { message: messageOf(error), code: codeOf(error), endsTransaction: !this.db.isTransaction }
    } finally {
      if (isRebuild) this.db.exec('RELEASE rebuild')
    }
  }

  rollBack(): void {
    if (this.db.isTransaction) this.db.exec('ROLLBACK')
  }
}

type Step = (change: Change) => unknown

/** Uses a storage as the scheduler of transactions does. */
class Maker {
  readonly storage: ReplayStorage = openStorage(folder())
  /** The writes of the transactions that are proposed, but not applied. */
  readonly inFlight: string[] = []
  private draft: Draft | undefined
  /** The steps of the open transaction that have recorded something. */
  private steps: Step[] = []
  private open: { change: Change; writes: Writes } | undefined

  perform<Result>(step: (change: Change) => Result): Result {
    const results: Result[] = []
    this.rebuiltDraft().enter(() => {
      const { change, writes } = this.open ?? this.beginChange()
      const before = writes.textIfFitsWith([])
      results.push(step(change))
      if (writes.textIfFitsWith([]) !== before) this.steps.push(step)
    })
    return results[0] as Result
  }

  private rebuiltDraft(): Draft {
    if (this.draft?.canGrow === true) return this.draft

    this.discard()
    const draft = this.storage.writeRecorder.openDraft()
    draft.enter(() => {
      for (const writes of this.inFlight) {
        replay(this.storage, writes)
        draft.endRun()
      }
    })
    this.draft = draft
    return draft
  }

  private beginChange(): { change: Change; writes: Writes } {
    const writes = new Writes()
    const change = this.storage.writeRecorder.beginChange(inputsOf('seed'), writes)
    for (const step of this.steps) step(change)

    this.open = { change, writes }
    return this.open
  }

  /** Returns false if a deferred foreign key is violated. The transaction is then still open. */
  commit(): boolean {
    try {
      this.perform((change) => change.finish())
    } catch (error) {
      if (error instanceof SqlError) return false
      throw error
    }

    this.inFlight.push(present(this.open, 'a transaction is open').writes.textIfFitsWith([]))
    this.end(() => {
      this.storage.commit()
      this.draft?.endRun()
    })
    return true
  }

  rollBack(): void {
    this.perform(() => undefined)
    this.end(() => this.storage.rollback())
  }

  private end(work: () => void): void {
    this.draft?.enter(work)
    this.open = undefined
    this.steps = []
  }

  /** Applies the oldest transaction in flight, and returns its writes. */
  apply(): string {
    const writes = present(this.inFlight.shift(), 'a transaction is in flight')
    if (this.draft?.canKeepRun === true) {
      this.draft.keepRun(now)
    } else {
      this.discard()
      replay(this.storage, writes)
    }
    return writes
  }

  discard(): void {
    this.draft?.discard()
    this.draft = undefined
    this.open = undefined
  }
}

function replay(storage: ReplayStorage, writes: string): void {
  storage.writeRecorder.replay(writes, { now, random: Math.random })
  storage.commit()
}

class World {
  readonly reference = new Reference()
  readonly maker = new Maker()
  private readonly followerDirectory = folder()
  follower: ReplayStorage = openStorage(this.followerDirectory)
  private readonly random: RandomState

  constructor(seed: number) {
    this.random = seeded(seed)

    for (const sql of initialSchema) {
      this.maker.perform((change) => change.execute(sql, []))
      this.reference.select(sql)
    }
    this.maker.commit()
  }

  private oneIn(count: number): boolean {
    return choose(this.random, count) === 0
  }

  transact(): void {
    const { maker, reference } = this
    const hasForeignKeys = !this.oneIn(4)
    reference.begin(hasForeignKeys)
    if (!hasForeignKeys) maker.perform((change) => change.suspendForeignKeys())

    const isComplete = this.runStatements(hasForeignKeys)
    if (isComplete && !this.oneIn(8)) {
      const isCommitted = maker.commit()
      strictEqual(isCommitted, 'rows' in reference.execute({ sql: 'COMMIT', values: [] }))
      if (isCommitted) return
    }

    maker.rollBack()
    reference.rollBack()
  }

  /** Returns false if a statement has ended the transaction. */
  private runStatements(hasForeignKeys: boolean): boolean {
    for (const statement of randomTransaction(this.random)) {
      const { sql, values } = statement
      this.disturb()
      const outcome = this.maker.perform((change) => change.execute(sql, values))

      const message = outcome.type === 'failure' ? outcome.message : ''
      if (isKnownDifference(message, hasForeignKeys)) continue

      const expected = this.reference.execute(statement)
      deepStrictEqual({ sql, ...outcome }, { sql, ...outcome, ...expected })
      if (outcome.type === 'failure' && outcome.endsTransaction) return false
    }
    return true
  }

  /** Does what else happens on the members between two statements. */
  private disturb(): void {
    const { maker } = this
    if (maker.inFlight.length > 0 && this.oneIn(5)) replay(this.follower, maker.apply())

    if (this.oneIn(12)) rowsOf(maker.storage.state.query('SELECT * FROM sqlite_master', []))
    if (this.oneIn(40)) maker.storage.files?.save(1, new Map())
    if (this.oneIn(20)) this.follower.files?.save(1, new Map())
    if (this.oneIn(100)) this.restartFollower()
  }

  private restartFollower(): void {
    this.follower.files?.save(1, new Map())
    this.follower.close()
    this.follower = openStorage(this.followerDirectory)
  }

  settle(): void {
    while (this.maker.inFlight.length > 0) replay(this.follower, this.maker.apply())
  }
}

/** Whether plain SQLite may not report this error. The statement has then failed before it could change anything. */
function isKnownDifference(message: string, hasForeignKeys: boolean): boolean {
  // SQLite notices a malformed foreign key in more statements if the table has triggers, as it has for the checksum.
  if (message.startsWith('foreign key mismatch')) return true
  if (message.startsWith('last_insert_rowid() and changes() work only after a write')) return true
  return !hasForeignKeys && /^(while foreign keys are off|no such table: main\.)/.test(message)
}

test('random transactions leave equal members, with the data of plain SQLite', () => {
  const world = new World(1)

  for (let round = 0; round < 8; round++) {
    for (let count = 0; count < 10; count++) world.transact()
    world.settle()

    const contents = contentsOf(world.maker.storage)
    expect(contentsOf(world.follower)).toEqual(contents)

    // The counters must be the same on all members, but they differ from plain SQLite's after a full-text write.
    const expected = dataOf(world.reference.select)
    delete expected['table counters']
    expect(contents).toMatchObject(expected)
  }
})
