import { expect, onTestFinished, test, vi } from 'vitest'
import { putOf } from 'synod/internal/store'
import type { StartOptions } from '../../config/start-settings.ts'
import { initialMemberIdentity } from '../../member/member-identity.ts'
import { configFor, ImmediateReplica, noLeader, silent } from '../../../test/fixtures/one-node.ts'
import { createEtcdParts } from '../parts.ts'
import type { EtcdParts } from '../parts.ts'

// Goal: a member compacts as its settings say, at the same times as etcd. Method: one member that writes a key every
// minute, by a clock that the test moves. An empty store has revision 1, so the revision at minute N is N + 1. A
// compacted revision of 0 means that nothing was compacted.

const minute = 60_000

class WritingMember {
  readonly replica: ImmediateReplica
  readonly etcd: EtcdParts
  minutes = 0

  /** `initialRevisions` is the number of revisions at the start. */
  constructor(options: Partial<StartOptions>, { initialRevisions = 0 } = {}) {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
    const config = configFor('m1', options)
    const identity = initialMemberIdentity(config)
    this.replica = new ImmediateReplica(identity.self)
    const { replica } = this
    this.etcd = createEtcdParts({ identity, replica, machine: replica.machine, applied: () => replica.index }, config)

    for (let i = 0; i < initialRevisions; i++) this.write()
    this.etcd.compactor.start(silent)

    onTestFinished(() => {
      this.etcd.compactor.stop()
      vi.useRealTimers()
    })
  }

  private write(): void {
    this.etcd.member.store.apply(putOf(Buffer.from('k'), Uint8Array.of()))
  }

  /** Advances the clock to this minute, with one new revision per minute. Returns the compacted revision. */
  async compactedAtMinute(minutes: number): Promise<number> {
    while (this.minutes < minutes) {
      this.minutes++
      this.write()
      vi.advanceTimersByTime(minute)
      await new Promise(setImmediate)
    }
    return this.etcd.member.store.compacted
  }
}

test('nothing is compacted by default', async () => {
  expect(await new WritingMember({}).compactedAtMinute(200)).toBe(0)
})

test('a period of up to an hour is retained, and compacted when it ends', async () => {
  const member = new WritingMember({ autoCompactionRetention: '10m' })

  // At minute 10, the revision of ten minutes before is 1, and there is nothing to compact. At minute 20, it is 11.
  expect(await member.compactedAtMinute(11)).toBe(0)
  expect(await member.compactedAtMinute(20)).toBe(11)
  expect(await member.compactedAtMinute(29)).toBe(11)
  expect(await member.compactedAtMinute(30)).toBe(21)
})

test('with a longer period, compaction runs hourly; a number without a unit means hours', async () => {
  const member = new WritingMember({ autoCompactionRetention: '3' })

  // At minute 180, the revision of three hours before is 1, so there is nothing to compact for another hour.
  expect(await member.compactedAtMinute(239)).toBe(0)
  // Three hours before minute 240, the revision was 61.
  expect(await member.compactedAtMinute(240)).toBe(61)
  expect(await member.compactedAtMinute(299)).toBe(61)
  expect(await member.compactedAtMinute(300)).toBe(121)
})

test('a member that starts with data keeps all of it for one period, because its age is unknown', async () => {
  const member = new WritingMember({ autoCompactionRetention: '3h' }, { initialRevisions: 50 })

  expect(await member.compactedAtMinute(179)).toBe(0)
  expect(await member.compactedAtMinute(180)).toBe(51)
})

test('in revision mode, a compaction every five minutes keeps the given number of revisions', async () => {
  const member = new WritingMember({ autoCompactionMode: 'revision', autoCompactionRetention: '20' })

  expect(await member.compactedAtMinute(20)).toBe(0)
  expect(await member.compactedAtMinute(25)).toBe(6)
  expect(await member.compactedAtMinute(29)).toBe(6)
  expect(await member.compactedAtMinute(30)).toBe(11)
})

test('only the leader compacts, and a new leader continues without waiting for a period', async () => {
  const member = new WritingMember({ autoCompactionRetention: '10m' })

  member.replica.leader = 'another'
  expect(await member.compactedAtMinute(34)).toBe(0)

  member.replica.leader = member.replica.self
  expect(await member.compactedAtMinute(35)).toBe(26)
})

test('a concurrent, later compaction by a client is not a failure', async () => {
  const member = new WritingMember({ autoCompactionRetention: '10m' })
  const complaints: string[] = []
  member.etcd.compactor.stop()
  member.etcd.compactor.start({ ...silent, warn: (text) => void complaints.push(text) })

  // The client's compaction to 15 is applied just before the member's own, which goes only to 11.
  await member.compactedAtMinute(19)
  const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }
  member.etcd.member.submit({ type: 'compact', revision: 15, physical: false }, ignored)

  expect(await member.compactedAtMinute(20)).toBe(15)
  expect(complaints).toEqual([])
})

test('a failed compaction is retried after a tenth of the period', async () => {
  const member = new WritingMember({ autoCompactionRetention: '10m' })
  await member.compactedAtMinute(19)

  member.replica.failure = noLeader
  expect(await member.compactedAtMinute(20)).toBe(0)

  member.replica.failure = undefined
  expect(await member.compactedAtMinute(21)).toBe(12)
})
