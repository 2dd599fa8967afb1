import assert from 'node:assert/strict'
import { join } from 'node:path'
import { assertIsStateAt, DatabaseCluster, pointNow } from './database-cluster.ts'
import type { Database, DatabaseSetup, Point } from './database-cluster.ts'
import type { Member, Upgraded } from './member.ts'
import type { Programs } from './programs.ts'
import { handOver } from './replica.ts'
import { checkStreamsCross, UrlCaller } from './url-streams.ts'
import type { Writers } from './writers.ts'

/** The members' own ports come first, and then that of a restored member. */
const firstUrlPort = 4

/** Members that replicate pages from the beginning, and serve the database at a URL. */
export class PageDatabases extends DatabaseCluster {
  readonly client: UrlCaller
  private readonly folder: string
  private readonly port: number
  /** For each build, the last point at which it has led beside the other, and so has written the archive. */
  private readonly lastLed = new Map<Programs | undefined, Point>()

  constructor(setup: DatabaseSetup) {
    super(setup)
    this.folder = setup.folder
    this.port = setup.port

    for (const member of this.members) member.configure({ http: { listen: this.urlAddressOf(member) } })

    const addresses = this.members.map((member) => this.urlAddressOf(member))
    this.client = new UrlCaller(setup.folder, addresses)
  }

  private urlAddressOf(member: Database): string {
    return `127.0.0.1:${this.port + firstUrlPort + this.members.indexOf(member)}`
  }

  async lead(member: Member): Promise<void> {
    await handOver(this.members, member)
  }

  /** Each release makes a large transaction, and begins streams that the other one continues. */
  async checkMixed(leader: Member, writers: Writers): Promise<void> {
    const own = this.members.find((member) => member === leader)
    const other = this.members.find((member) => member.build !== leader.build)
    assert.ok(own !== undefined && other !== undefined)

    await this.checkLargeTransaction(own)
    await this.checkLargeTransaction(other)

    await checkStreamsCross(this.urlAddressOf(own), this.urlAddressOf(other))
    await checkStreamsCross(this.urlAddressOf(other), this.urlAddressOf(own))

    this.lastLed.set(leader.build, pointNow(writers))
  }

  private async checkLargeTransaction(maker: Database): Promise<void> {
    const written = await maker.channel.call({ type: 'replaceBallast' })

    for (const { name, channel } of this.members) {
      const found = await channel.call({ type: 'hashBallast' })
      assert.equal(found, written, `${name} lacks the large transaction of ${maker.name}`)
    }
  }

  async conclude({ old, current, writers, check, report }: Upgraded): Promise<void> {
    const oldMember = this.memberAt(0)
    const currentMember = this.memberAt(1)

    await oldMember.stop('SIGTERM')
    await oldMember.start(old)

    // Further writes must follow, because an archive cannot be restored to a time after its last one.
    const recent = pointNow(writers)
    await check(`${oldMember.name} runs the old release again`)

    await writers.stop()
    const keys = await oldMember.keys()

    await this.checkArchive(old, [this.lastLed.get(current), recent], keys)
    await this.checkArchive(current, [this.lastLed.get(old), recent], keys)
    report('each release restores the archive, also to a point at which the other one has led')

    await this.checkBackup(oldMember, current, keys)
    await this.checkBackup(currentMember, old, keys)
    report("each release restores the other one's backup")

    // A member that gets its peers' database would hide that it cannot read the other release's files.
    this.assertNoRepair()
    await this.compare(keys)
    await this.checkFilesAreEqual()
    report('the members of both releases have the same file')
  }

  private async checkArchive(
    build: Programs,
    points: readonly (Point | undefined)[],
    keys: readonly string[],
  ): Promise<void> {
    for (const point of points) {
      assert.ok(point !== undefined, 'one release has never led')

      const restoredKeys = await this.restoreArchive(build, point)
      assertIsStateAt(point, restoredKeys, keys, `the archive at ${point.time.toISOString()}`)
    }
  }

  private async checkBackup(source: Database, build: Programs, keys: readonly string[]): Promise<void> {
    const file = join(this.folder, `${source.name}.backup`)
    await source.channel.call({ type: 'backUp', file })

    const restoredKeys = await this.restoreBackup(build, file, `restored-${source.name}`)
    assert.deepEqual(restoredKeys, keys, `the backup of ${source.name} has other writes than the cluster`)
  }
}
