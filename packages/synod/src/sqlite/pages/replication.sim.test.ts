import { deepStrictEqual, ok } from 'node:assert'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { setImmediate as nextTick } from 'node:timers/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { immediately } from '../../platform/eventual.ts'
import { testSeed } from '../../../../../scripts/seed.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { dataOf } from '../../../test/fixtures/sqlite/interactive.ts'
import { chunksOf, contextOf, forbidWritingIndex, PageMember } from '../../../test/fixtures/sqlite/page-members.ts'
import { recordsAt, type Entry, type Run } from '../../../test/fixtures/sqlite/page-members.ts'
import { firstScript, observe, pick, randomScript, runScriptIn } from '../../../test/fixtures/sqlite/random-jobs.ts'
import { selectIn, type Observed, type Script } from '../../../test/fixtures/sqlite/random-jobs.ts'
import { VolatileDisk, type Volume } from '../../../test/fixtures/sqlite/volatile-disk.ts'
import { choose, present, seeded, type RandomState, type SnapshotSource } from '../../core/index.ts'
import type { SqlValue } from '../database.ts'
import { SqlError, type SqlContext } from '../interactive/contract.ts'
import { SqlSession } from '../interactive/session.ts'
import { nodeSqlite } from '../node-sqlite.ts'
import type { PageChange } from './page-change.ts'

// Goal: three members that replicate pages have the results of plain SQLite, and end with identical, intact files.
// Method: random SQL and random faults, with an array as the log. Plain SQLite runs each transaction when its run enters
// the log, so it never sees one that is undone. `SEEDS=100` runs more seeds, which begin at `TEST_SEED`.

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 2) }, (_, at) => testSeed() + at)
const steps = 1500

/** A session on one member, and its counterpart in plain SQLite. */
interface Client {
  readonly session: SqlSession
  readonly reference: DatabaseSync
}

interface Job {
  readonly client: Client
  readonly script: Script
  readonly context: SqlContext
}

interface Attempt {
  readonly job: Job
  readonly change: PageChange
  readonly observed: Observed[]
  /** Undefined while the transaction is open. */
  run?: Run
  partsSent: number
}

/** A member, with what its process has in memory. */
class Host {
  readonly volume: Volume
  readonly member: PageMember
  client: Client | undefined
  /** The jobs that were undone, and must be repeated. */
  waiting: Job[] = []
  /** The attempts whose runs are not in the log, oldest first. */
  attempts: Attempt[] = []
  /** The index of the last sync that has completed. */
  durableIndex = 0
  /** Whether a large run is partly written to the WAL. */
  isPreparing = false
  outsideReader: DatabaseSync | undefined
  snapshot: { readonly source: SnapshotSource; readonly index: number; readonly chunks: Uint8Array[] } | undefined

  constructor(volume: Volume) {
    this.volume = volume
    this.member = new PageMember(volume.path)
  }

  get isBusy(): boolean {
    return this.member.files.isBusy?.() === true
  }

  /** Called when the draft is gone. */
  repeatAttempts(): void {
    const attempts = this.attempts.splice(0)
    this.waiting.unshift(...attempts.map(({ job }) => job))
    if (attempts.some(({ change }) => !change.isRepeatable)) this.dropClient()
  }

  dropClient(): void {
    if (this.client !== undefined) this.client.session.isClosed = true
    this.client = undefined
    this.waiting = []
  }

  /** Ends all that uses the member's files. */
  releaseFiles(): void {
    this.outsideReader?.close()
    this.outsideReader = undefined
    this.snapshot?.source.close()
    this.snapshot = undefined
    this.isPreparing = false
  }
}

class World {
  private readonly random: RandomState
  private readonly writesIndex: boolean
  private readonly hasPlainSchema: boolean
  private readonly referencePath = join(folder(), 'reference.sqlite')
  private readonly reference: DatabaseSync
  private readonly log: Entry[] = []
  private readonly hosts: readonly Host[]
  /** The member that gets most of the transactions. */
  private maker: Host
  /** The length of the log after its last run. */
  private lastRunIndex = 0
  private staged = { stamp: 0, parts: 0 }
  private expectedData: Record<string, unknown> | undefined

  constructor(seed: number, writesIndex: boolean) {
    const disk = new VolatileDisk()
    this.random = seeded(seed)
    this.writesIndex = writesIndex
    this.hasPlainSchema = this.oneIn(4)

    this.reference = this.connect()
    this.reference.exec('PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL')

    this.hosts = Array.from({ length: 3 }, () => new Host(disk.addVolume()))
    this.maker = pick(this.random, this.hosts)
    onTestFinished(() => this.hosts.forEach((host) => host.releaseFiles()))

    this.begin(this.maker, this.newJob(this.maker, firstScript(this.hasPlainSchema)))
    while (this.log.length === 0) this.advance(this.maker)
  }

  private connect(): DatabaseSync {
    const db = new (nodeSqlite().DatabaseSync)(this.referencePath, { defensive: false })
    onTestFinished(() => db.close())
    db.exec('PRAGMA synchronous = OFF')
    return db
  }

  private oneIn(count: number): boolean {
    return choose(this.random, count) === 0
  }

  async step(): Promise<void> {
    const { maker, random } = this
    const host = this.oneIn(3) ? maker : pick(random, this.hosts)

    const actions: [weight: number, action: () => void][] = [
      [250, () => this.work(maker)],
      [10, () => this.work(host)],
      [130, () => this.send(maker)],
      [10, () => this.send(host)],
      [200, () => this.catchUp(host, 1 + choose(random, 6))],
      [100, () => this.catchUp(maker, 3)],
      [15, () => (this.maker = host)],
      [8, () => this.undo(host)],
      [25, () => this.checkData(host)],
      [10, () => this.checkSession(host)],
      [40, () => host.member.save()],
      [30, () => this.sync(host)],
      [130, () => host.volume.syncs.splice(choose(random, 2), 1)[0]?.()],
      [25, () => host.member.idle()],
      [25, () => this.readSnapshot(host)],
      [8, () => this.toggleOutsideReader(host)],
      [3, () => this.stop(host)],
      [9, () => this.crash(host)],
    ]

    const totalWeight = actions.reduce((sum, [weight]) => sum + weight, 0)
    let dice = choose(random, totalWeight)

    for (const [weight, action] of actions) {
      if (dice >= 0 && dice < weight) action()
      dice -= weight
    }

    // Several things can happen in one tick.
    if (!this.oneIn(3)) await nextTick()
  }

  // Transactions

  private newJob(host: Host, script: Script): Job {
    host.client ??= { session: new SqlSession(), reference: this.connect() }
    const { client } = host

    // The results of a remote client have a limit, and are therefore read in another way.
    client.session.resultBytesMax = this.oneIn(2) ? 2 ** 30 : Infinity

    const isAutocommit = script.kind === 'single' || script.kind === 'group'
    const context = { session: client.session, hasForeignKeys: script.hasForeignKeys, isAutocommit }
    return { client, script, context }
  }

  /** Begins a transaction, or continues the open one. */
  private work(host: Host): void {
    if (host.isBusy || host.isPreparing) return

    const last = host.attempts.at(-1)
    if (last !== undefined && last.run === undefined) return this.runStatements(host, last)
    if (!host.member.pages.canBeginChange) return

    this.dropClientIfObjectsAreLost(host)
    this.begin(host, host.waiting.shift() ?? this.newJob(host, randomScript(this.random, this.hasPlainSchema)))
  }

  /** Plain SQLite cannot lose temporary objects, so the program calls `reconnect`. Any query finds that out. */
  private dropClientIfObjectsAreLost(host: Host): void {
    const session = host.client?.session
    if (session === undefined) return

    if (session.temporaryObjects.length > 0) host.member.select('SELECT 1', contextOf(session))
    if (session.lostObjects.length > 0) host.dropClient()
  }

  private begin(host: Host, job: Job): void {
    const attempt = { job, change: host.member.begin(), observed: [], partsSent: 0 }
    host.attempts.push(attempt)
    this.runStatements(host, attempt)
  }

  private runStatements({ member }: Host, attempt: Attempt): void {
    const { job, change, observed } = attempt
    const { kind, statements } = job.script

    if (kind === 'group') {
      const outcomes = member.enter(() => immediately(change.executeEach(statements, job.context)))
      observed.push(...outcomes.map((outcome, at) => observe(statements[at]?.sql ?? '', outcome)))
    }

    for (const { sql, values } of statements.slice(observed.length)) {
      const outcome = member.enter(() => immediately(change.execute(sql, values, job.context)))
      observed.push(observe(sql, outcome))

      if (outcome.type === 'failure' && outcome.endsTransaction) {
        attempt.run = member.rollBack()
        return
      }

      // Other things may happen while an interactive transaction is open.
      if (!job.context.isAutocommit && this.oneIn(8)) return
    }

    try {
      attempt.run = kind === 'rollback' ? member.rollBack() : member.finish(change)
    } catch (error) {
      if (!(error instanceof SqlError)) throw error

      observed.push(observe('COMMIT', error.failure))
      attempt.run = member.rollBack()
    }
  }

  /** Adds the member's oldest run to the log, or the next part of that run. A void run is left out. */
  private send(host: Host): void {
    const { member } = host
    const [attempt] = host.attempts
    if (attempt?.run === undefined) return

    const unapplied = this.log.slice(member.index, this.lastRunIndex)
    if (unapplied.some((entry) => entry.type === 'run' && !member.pending.includes(entry))) return

    const { run, job, observed } = attempt
    if (this.staged.stamp !== run.stamp) this.staged = { stamp: run.stamp, parts: 0 }
    if (this.staged.parts < (run.pages?.parts ?? 0)) {
      this.log.push(member.partOf(run, this.staged.parts))
      this.staged.parts++
      return
    }

    host.attempts.shift()
    this.lastRunIndex = this.log.push(run)
    this.expectedData = undefined
    deepStrictEqual(observed, runScriptIn(job.client.reference, job.script))
  }

  private advance(host: Host): void {
    if (host.attempts[0]?.run === undefined) this.work(host)
    else this.send(host)
  }

  /** As when the member has lost track of its runs. Those in the log are then applied like another member's. */
  private undo(host: Host): void {
    const hasRunInLog = host.member.pending.some((run) => this.log.includes(run))
    if (hasRunInLog && host.client?.session.temporaryObjects.length !== 0) return

    host.member.discard()
    host.repeatAttempts()
  }

  private catchUp(host: Host, count: number): void {
    const { member } = host

    for (const entry of this.log.slice(member.index, member.index + count)) {
      if (host.isBusy) return
      const endsDraft = entry.type === 'run' && entry !== member.pending[0]

      host.isPreparing = member.prepare(entry)
      if (!host.isPreparing) member.apply([entry])
      if (endsDraft) host.repeatAttempts()
      if (host.isPreparing) return
    }
  }

  // Reads

  /** A member that has applied the last run has the data of plain SQLite, whatever is pending or staged. */
  private checkData({ member }: Host): void {
    const data = summaryOf((sql) => member.select(sql))
    if (member.index < this.lastRunIndex) return

    this.reference.exec('PRAGMA writable_schema = RESET')
    this.expectedData ??= summaryOf((sql) => selectIn(this.reference, sql))
    deepStrictEqual(data, this.expectedData)
  }

  private checkSession(host: Host): void {
    const { client, member, waiting } = host
    const isIdle = member.pending.length + host.attempts.length + waiting.length === 0
    if (client === undefined || !isIdle || member.index < this.lastRunIndex) return

    const sql = "SELECT changes(), last_insert_rowid(), 'a' LIKE 'A'"
    deepStrictEqual(member.select(sql, contextOf(client.session)), selectIn(client.reference, sql))
  }

  /** In the slower way, a member relies on closing all connections of its process. */
  private toggleOutsideReader(host: Host): void {
    if (!this.writesIndex) return

    const reader = host.outsideReader
    host.outsideReader = undefined
    if (reader !== undefined) return reader.close()

    host.outsideReader = new (nodeSqlite().DatabaseSync)(host.member.path, { readOnly: true })
    host.outsideReader.exec('BEGIN; PRAGMA schema_version')
  }

  /** Begins a snapshot, or reads a chunk of it. A member that is behind installs it when it is complete. */
  private readSnapshot(host: Host): void {
    const { member } = host
    host.snapshot ??= { source: member.storage.snapshot(), index: member.index, chunks: [] }
    const { source, index, chunks } = host.snapshot

    const chunk = this.oneIn(3) ? undefined : source.next()
    if (chunk !== undefined) {
      chunks.push(Uint8Array.from(chunk))
      return
    }

    chunks.push(...chunksOf(source))
    host.snapshot = undefined

    const receiver = this.hosts.find((other) => other.member.index < index)
    if (receiver !== undefined) this.install(receiver, chunks, index)
  }

  private install(host: Host, chunks: readonly Uint8Array[], index: number): void {
    host.releaseFiles()
    if (!this.survives(host, () => host.member.install(chunks, index))) return this.crash(host)

    host.durableIndex = index
    host.repeatAttempts()
  }

  // Syncs and restarts

  private sync(host: Host): void {
    const { member } = host
    const { index, storage } = member
    const file = storage['pages']?.['file']

    member.save()
    member.files.sync((error) => {
      if (error !== undefined) throw error

      // A storage that closes its files ends all syncs, whether they are complete or not.
      if (file?.isOpen === true) host.durableIndex = Math.max(host.durableIndex, index)
    })
  }

  /** Sometimes kills the process at one of the syncs or renames of `work`. Returns false if it did. */
  private survives({ volume }: Host, work: () => void): boolean {
    volume.callsLeft = this.oneIn(3) ? choose(this.random, 9) : Infinity

    try {
      work()
    } catch (error) {
      if (volume.callsLeft >= 0) throw error
    }

    const isAlive = volume.callsLeft >= 0
    volume.callsLeft = Infinity
    return isAlive
  }

  private stop(host: Host): void {
    if (this.oneIn(2)) host.releaseFiles()
    this.survives(host, () => host.member.stop())
    this.crash(host)
  }

  private crash(host: Host): void {
    const { member, volume } = host

    do {
      member.crash()
      host.releaseFiles()
      volume.endProcess()
      if (this.oneIn(2)) volume.losePower(this.random)
    } while (!this.survives(host, () => member.start()))

    host.attempts = []
    host.dropClient()

    ok(member.index >= host.durableIndex, `the member restarts at ${member.index}, but had synced ${host.durableIndex}`)
    if (member.index > 0) deepStrictEqual(member.files.saved()?.records, recordsAt(member.index))
    host.durableIndex = member.index
  }

  /** Lets all members apply the whole log, and returns their files. */
  async finish(): Promise<Buffer[]> {
    for (const host of this.hosts) {
      host.releaseFiles()

      while (host.member.index < this.log.length || host.isBusy) {
        this.catchUp(host, this.log.length)
        host.volume.syncs.shift()?.()
        await nextTick()
      }
      this.checkData(host)
    }
    return this.hosts.map(({ member }) => member.finalBytes())
  }

  /** Returns what `integrity_check` says about a stopped member's file, and about that of plain SQLite. */
  integrity(): SqlValue[][][] {
    return [present(this.hosts[0], 'there are members').member.path, this.referencePath].map((path) => {
      using db = new (nodeSqlite().DatabaseSync)(path)
      return selectIn(db, 'PRAGMA integrity_check')
    })
  }
}

/** Returns all data. Of the long values in `t`, it has only the beginning and the end. */
function summaryOf(select: (sql: string) => SqlValue[][]): Record<string, unknown> {
  const short = `SELECT group_concat(rowid || substr(v, 1, 5) || substr(v, -1)) FROM t`
  const data = dataOf((sql) => select(sql.includes('FROM "t" ') ? short : sql))
  return { ...data, applicationId: select('PRAGMA application_id') }
}

describe.each([
  { way: 'through the WAL index', writesIndex: process.platform === 'linux' },
  { way: 'in the slower way', writesIndex: false },
])('members that apply pages $way', ({ writesIndex }) => {
  test.each(seeds)('have the results of plain SQLite, and identical files, with the seed %i', async (seed) => {
    if (!writesIndex) forbidWritingIndex()
    const world = new World(seed, writesIndex)

    for (let step = 0; step < steps; step++) await world.step()
    const [first, ...others] = await world.finish()

    expect(others.map((bytes) => first?.equals(bytes))).toEqual([true, true])
    const [found, expected] = world.integrity()
    expect(found).toEqual(expected)
  })
})
