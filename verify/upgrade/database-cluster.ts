import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { globSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { Request, Start } from './libsql-program.ts'
import type { Cluster, Place } from './member.ts'
import type { Options } from './program-side.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import { Replica } from './replica.ts'
import { compareKeys } from './replicas.ts'
import type { Writers } from './writers.ts'

export interface DatabaseSetup extends Place {
  readonly engine: 'raft' | 'multi-paxos'
}

/** A time, and the writes that had been acknowledged by then. */
export interface Point {
  readonly time: Date
  readonly acknowledged: readonly string[]
}

const ballastRows = 1200

const names = ['a', 'b', 'c']
const repairWarning = 'this member gets the database from its peers'
/** The archive has a write within five seconds. */
const archiveDelayMs = 6000
/** More entries than a run writes. */
const longLogEntries = 1_000_000

/** A process with a client of `synod/libsql`. */
export class Database extends Replica<Request> {
  constructor(folder: string, options: Omit<Options, 'data'>) {
    super(folder, 'libsql-program.ts', '{}', options)
  }

  /** Applies to all later starts. */
  configure(start: Start): void {
    this.machine = JSON.stringify(start)
  }

  async write(key: string): Promise<boolean> {
    return 'result' in (await this.channel.attempt({ type: 'write', key }))
  }

  async keys(): Promise<readonly string[]> {
    return (await this.channel.call({ type: 'keys' })) as readonly string[]
  }

  pathOf(file: string): string {
    return join(this.directory, file)
  }
}

/** Members of `synod/libsql` with an archive, and the checks of its files, archive and backups. */
export abstract class DatabaseCluster implements Cluster {
  readonly members: readonly Database[]
  private readonly setup: DatabaseSetup
  private readonly archiveUrl: string
  /** The archive's gaps from the time when the members had short logs. */
  private earlyGaps: readonly string[] = []

  constructor(setup: DatabaseSetup) {
    const { engine, folder, port } = setup
    this.setup = setup

    const archiveFolder = join(folder, 'archive')
    mkdirSync(archiveFolder)
    this.archiveUrl = pathToFileURL(archiveFolder).href

    const members = Object.fromEntries(names.map((name, i) => [name, `127.0.0.1:${port + i}`]))
    const archive = { url: this.archiveUrl }
    this.members = names.map((node) => new Database(folder, { node, members, engine, snapshotEntries, archive }))
  }

  async fill(): Promise<void> {
    await this.memberAt(0).channel.call({ type: 'fill' })
  }

  /**
   * A member with a short log restarts from a snapshot that may be ahead of the archive, and then leaves a gap if it
   * leads. Once the archive has passed the last of those snapshots, no further gap is allowed.
   */
  async keepLongLogs(build: Programs): Promise<void> {
    for (const member of this.members) {
      await member.stop('SIGTERM')
      member.setSnapshotEntries(longLogEntries)
      await member.start(build)
    }

    await sleep(archiveDelayMs)
    this.earlyGaps = this.listGaps()
  }

  async compare(acknowledged: readonly string[]): Promise<void> {
    await compareKeys(this.members, acknowledged)
  }

  protected assertNoRepair(): void {
    for (const member of this.members)
      assert.equal(member.timesLogged(repairWarning), 0, `${member.name} has needed a repair`)
  }

  /** Returns the keys that the archive has at this point. */
  protected async restoreArchive({ server }: Programs, { time }: Point): Promise<readonly string[]> {
    const file = join(this.setup.folder, 'restored.db')
    const command = [server, 'replicate', 'archive', 'restore', this.archiveUrl, file, '--time', time.toISOString()]

    rmSync(file, { force: true })

    await sleep(Math.max(0, time.getTime() + archiveDelayMs - Date.now()))
    assert.deepEqual(this.listGaps(), this.earlyGaps, 'the archive has a gap, although the members keep their logs')
    await promisify(execFile)(process.execPath, command)

    using db = new DatabaseSync(file, { readOnly: true })
    assert.equal(db.prepare('PRAGMA integrity_check').get()?.['integrity_check'], 'ok')
    assert.equal(db.prepare('SELECT count(*) AS count FROM ballast').get()?.['count'], ballastRows)

    const rows = db.prepare('SELECT key FROM list ORDER BY rowid').all()
    return rows.map(({ key }) => String(key))
  }

  /** The objects with which the archive says that it lacks some entries. */
  private listGaps(): string[] {
    return globSync('**/gaps/*', { cwd: fileURLToPath(this.archiveUrl) }).toSorted()
  }

  /** Stops the members. */
  protected async checkFilesAreEqual(): Promise<void> {
    await Promise.all(this.members.map(async (member) => member.stop('SIGTERM')))

    const first = readFileSync(this.memberAt(0).pathOf('state.sqlite'))
    for (const member of this.members)
      assert.ok(
        first.equals(readFileSync(member.pathOf('state.sqlite'))),
        `${member.name} has another file than its peer`,
      )
  }

  /** Starts a new cluster of one member from a backup, and returns its keys. */
  protected async restoreBackup(build: Programs, backup: string, node: string): Promise<readonly string[]> {
    const { engine, folder, port } = this.setup

    const restored = new Database(folder, { node, members: { [node]: `127.0.0.1:${port + names.length}` }, engine })
    restored.configure({ backup })
    try {
      await restored.start(build)
      return await restored.keys()
    } finally {
      await restored.kill('SIGKILL')
    }
  }

  protected memberAt(position: number): Database {
    const member = this.members.at(position)
    assert.ok(member !== undefined)
    return member
  }
}

export function pointNow(writers: Writers): Point {
  return { acknowledged: [...writers.acknowledged], time: new Date() }
}

/** A restored state must be one that the cluster has had, and have all the writes that were acknowledged by then. */
export function assertIsStateAt(
  point: Point,
  restored: readonly string[],
  allKeys: readonly string[],
  source: string,
): void {
  assert.deepEqual(restored, allKeys.slice(0, restored.length), `${source} has another history than the cluster`)

  const found = new Set(restored)
  const missing = point.acknowledged.filter((key) => !found.has(key))
  assert.deepEqual(missing, [], `${source} lacks acknowledged writes`)
}
