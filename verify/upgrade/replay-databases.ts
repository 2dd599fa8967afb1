import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from './caller.ts'
import { archiveDelayMs, assertIsStateAt, ballastRows, DatabaseCluster, pointNow } from './database-cluster.ts'
import type { Database, DatabaseSetup, Point } from './database-cluster.ts'
import type { Upgraded } from './member.ts'
import type { Programs } from './programs.ts'

interface SwitchSetup extends DatabaseSetup {
  /** Which member is killed when the switch to pages begins. */
  readonly victim: 'leader' | 'follower'
}

const logged = {
  offer: 'start all members with `switchToPages: true`',
  consent: 'this member agrees to the switch to pages',
  switch: 'the cluster has switched to a new version',
}

/** Members that begin with the replay of statements, and finally switch to pages. */
export class ReplayDatabases extends DatabaseCluster {
  private readonly victim: SwitchSetup['victim']

  constructor(setup: SwitchSetup) {
    super(setup)
    this.victim = setup.victim
  }

  /** Switches to pages, and checks the result and the ways back. */
  async conclude(upgraded: Upgraded): Promise<void> {
    const { old, current, writers, check, report } = upgraded

    const beforeSwitch = pointNow(writers)
    await this.switchToPages(upgraded)
    await check(`the cluster has switched to pages, and a ${this.victim} was killed meanwhile`)
    const afterSwitch = pointNow(writers)

    // The switch causes a snapshot even with a long log. The archive must pass it before a member restarts from it.
    await sleep(archiveDelayMs)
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
    const mustLead = this.victim === 'leader'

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

    this.assertNoRepair()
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

  private async checkBackup(position: number, build: Programs, before: Point, keys: readonly string[]): Promise<void> {
    const source = this.memberAt(position)
    const restoredKeys = await this.restoreBackup(
      build,
      source.pathOf('before-pages.backup'),
      `restored-${source.name}`,
    )

    assertIsStateAt(before, restoredKeys, keys, `the backup of ${source.name}`)
  }
}
