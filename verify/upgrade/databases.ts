import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import { until } from './caller.ts'
import type { Request, Start } from './libsql-program.ts'
import type { Cluster, Place, Upgraded } from './member.ts'
import type { Options } from './program-side.ts'
import { snapshotEntries, type Programs } from './programs.ts'
import { Replica } from './replica.ts'
import { compareKeys } from './replicas.ts'

export interface DatabaseSetup extends Place {
  readonly engine: 'raft' | 'multi-paxos'
  /** Which member is killed when the switch to pages begins. */
  readonly victim: 'leader' | 'follower'
}

/** A time, and the writes that had been acknowledged by then. */
interface Point {
  readonly time: Date
  readonly acknowledged: readonly string[]
}

const names = ['a', 'b', 'c']
const ballastRows = 1200

const logged = {
  offer: 'start all members with `switchToPages: true`',
  consent: 'this member agrees to the switch to pages',
  switch: 'the cluster has switched to a new version',
  gap: 'the archive has a gap, because this member no longer has the log',
}

const gapRefusal = /that is in a gap.* and (?<end>\S+) \(index \d+\)/

/** A process with a client of `synod/libsql`. */
class Database extends Replica<Request> {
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

/** Members of `synod/libsql` with an archive. They begin with the replay of statements, and finally switch to pages. */
export class Databases implements Cluster {
  readonly members: readonly Database[]
  private readonly setup: DatabaseSetup
  private readonly archiveUrl: string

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

  async compare(acknowledged: readonly string[]): Promise<void> {
    await compareKeys(this.members, acknowledged)
  }

  /** Switches to pages, and checks the result and the ways back. */
  async conclude(upgraded: Upgraded): Promise<void> {
    const { old, current, writers, check, report } = upgraded
    const pointNow = (): Point => ({ acknowledged: [...writers.acknowledged], time: new Date() })

    const beforeSwitch = pointNow()
    await this.switchToPages(upgraded)
    await check(`the cluster has switched to pages, and a ${this.setup.victim} was killed meanwhile`)
    const afterSwitch = pointNow()

    await this.tryOldRelease(upgraded)
    await check('the old release refuses the pages, and leaves them usable')

    await writers.stop()
    const keys = await this.memberAt(0).keys()
    await this.checkTemporaryTables()
    await this.checkArchive(current, beforeSwitch, afterSwitch, keys)
    report('temporary tables work, and the archive restores to points before and after the switch')

    await this.compare(keys)
    await this.checkFilesAreEqual()
    report('all members have the same file')

    await this.checkBackup(0, old, beforeSwitch, keys)
    await this.checkBackup(1, current, beforeSwitch, keys)
    report('both releases restore the backup from before the switch')
  }

  private async switchToPages({ current, writers, check }: Upgraded): Promise<void> {
    for (const member of this.members)
      await until(`${member.name} offers the switch`, () => member.timesLogged(logged.offer) > 0)

    const restart = async (member: Database): Promise<void> => {
      await member.stop('SIGTERM')
      member.configure({ switchToPages: true })
      await member.start(current)
    }
    const awaitConsent = async (member: Database): Promise<void> =>
      until(`${member.name} agrees to the switch`, () => member.timesLogged(logged.consent) > 0)

    for (const member of this.members.slice(0, -1)) {
      await writers.underLoad(async () => restart(member))
      await awaitConsent(member)
    }
    await check('all members but one agree to the switch')
    for (const member of this.members)
      assert.equal(
        member.timesLogged(logged.switch),
        0,
        `${member.name} has switched without the last member's consent`,
      )

    await writers.underLoad(async () => {
      const last = this.memberAt(-1)
      await restart(last)
      const victim = await this.findVictim()

      await awaitConsent(last)
      await victim.stop('SIGKILL')
      await victim.start(current)

      const hasSwitched = (member: Database): boolean => member.timesLogged(logged.switch) > 0
      await until('the cluster switches to pages', () => this.members.some(hasSwitched))
    })
  }

  private async findVictim(): Promise<Database> {
    const mustLead = this.setup.victim === 'leader'

    for (; ; await sleep(10)) {
      for (const member of this.members) if ((await member.channel.call({ type: 'leads' })) === mustLead) return member
    }
  }

  /** After a crash, the old release finds a WAL that it must not checkpoint. */
  private async tryOldRelease({ old, current, writers }: Upgraded): Promise<void> {
    // The old release does not know the option, and this one needs it no longer.
    for (const member of this.members) member.configure({})

    await writers.underLoad(async () => {
      for (const [position, signal] of (['SIGTERM', 'SIGKILL'] as const).entries()) {
        const changedFiles = await this.memberAt(position).tryGoingBack(old, current, signal)
        assert.deepEqual(changedFiles, ['.lock-owner'], 'the old release has changed the data that it refuses')
      }
    })

    for (const member of this.members)
      assert.equal(member.timesLogged('gets that of its peers'), 0, `${member.name} has needed a repair`)
  }

  /** The replay refuses temporary tables, so this also shows that each member has switched. */
  private async checkTemporaryTables(): Promise<void> {
    for (const { name, channel } of this.members)
      assert.equal(await channel.call({ type: 'useTemporaryTable' }), ballastRows, `the temporary table on ${name}`)
  }

  private async checkArchive(build: Programs, before: Point, after: Point, keys: readonly string[]): Promise<void> {
    const earlierKeys = await this.restoreArchive(build, before)
    assertIsStateAt(before, earlierKeys, keys, 'the archive before the switch')
    assert.ok(earlierKeys.length < after.acknowledged.length, 'a restore to before the switch has later writes')

    assertIsStateAt(after, await this.restoreArchive(build, after), keys, 'the archive after the switch')
  }

  /** Returns the keys that the archive has at this point. */
  private async restoreArchive({ server }: Programs, { time }: Point): Promise<readonly string[]> {
    const file = join(this.setup.folder, `restored-${time.getTime()}.db`)
    const command = [server, 'replicate', 'archive', 'restore', this.archiveUrl, file]
    const restoreTo = async (target: string): Promise<unknown> =>
      promisify(execFile)(process.execPath, [...command, '--time', target])

    // The archive has a write within five seconds.
    await sleep(Math.max(0, time.getTime() + 6000 - Date.now()))
    await restoreTo(time.toISOString()).catch(async (error: unknown) => restoreTo(this.endOfGap(error)))

    using db = new DatabaseSync(file, { readOnly: true })
    assert.equal(db.prepare('PRAGMA integrity_check').get()?.['integrity_check'], 'ok')
    assert.equal(db.prepare('SELECT count(*) AS count FROM ballast').get()?.['count'], ballastRows)

    const rows = db.prepare('SELECT key FROM list ORDER BY rowid').all()
    return rows.map(({ key }) => String(key))
  }

  /**
   * Returns the first time after the gap that has made a restore fail, and throws any other error. These members keep
   * so few entries that the successor of a killed leader may lack some that are not archived yet.
   */
  private endOfGap(error: unknown): string {
    const end = gapRefusal.exec(String(error))?.groups?.['end']
    const hasLackedLog = this.members.some((member) => member.timesLogged(logged.gap) > 0)
    if (end === undefined || !hasLackedLog) throw error

    return end
  }

  private async checkFilesAreEqual(): Promise<void> {
    await Promise.all(this.members.map(async (member) => member.stop('SIGTERM')))

    const first = readFileSync(this.memberAt(0).pathOf('state.sqlite'))
    for (const member of this.members)
      assert.ok(
        first.equals(readFileSync(member.pathOf('state.sqlite'))),
        `${member.name} has another file than its peer`,
      )
  }

  /** Starts a new cluster of one member from the backup of the member at this position. */
  private async checkBackup(position: number, build: Programs, before: Point, keys: readonly string[]): Promise<void> {
    const { engine, folder, port } = this.setup
    const source = this.memberAt(position)
    const node = `restored-${source.name}`

    const restored = new Database(folder, { node, members: { [node]: `127.0.0.1:${port + names.length}` }, engine })
    restored.configure({ backup: source.pathOf('before-pages.backup') })
    try {
      await restored.start(build)
      assertIsStateAt(before, await restored.keys(), keys, `the backup of ${source.name}`)
    } finally {
      await restored.kill('SIGKILL')
    }
  }

  private memberAt(position: number): Database {
    const member = this.members.at(position)
    assert.ok(member !== undefined)
    return member
  }
}

/** A restored state must be one that the cluster has had, and have all the writes that were acknowledged by then. */
function assertIsStateAt(point: Point, restored: readonly string[], allKeys: readonly string[], source: string): void {
  assert.deepEqual(restored, allKeys.slice(0, restored.length), `${source} has another history than the cluster`)

  const found = new Set(restored)
  const missing = point.acknowledged.filter((key) => !found.has(key))
  assert.deepEqual(missing, [], `${source} lacks acknowledged writes`)
}
