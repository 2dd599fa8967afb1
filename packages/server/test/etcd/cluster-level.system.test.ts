import { readdirSync } from 'node:fs'
import type { Operation } from 'synod/internal/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { levelSupport } from '../../src/base/level-support.ts'
import * as thisRelease from '../../src/member/server.ts'
import * as thisSalvage from '../../src/snapshots/salvage-directory.ts'
import { key, memberAt, put, startCluster, type Release } from '../fixtures/etcd/upgradable-members.ts'
import { levelAt } from '../fixtures/etcd/cluster-levels.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { importNextRelease } from '../fixtures/next-release.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'

// The cluster level says which operations the members may put in the log. This release supports levels up to 3. A member
// that is asked for an operation of a higher level first logs a `raiseLevel`, provided that all members support that
// level. From then on, an older release can no longer read the data.
//
// Goal: this release is ready for a further level. Method: real members run this release, or a "next release": a copy
// of it that has level 4. `startCluster` starts one member for each given release, at level 3. `member.start` restarts
// a member with a release, and `supportedLevels` lists the members' highest levels as that member knows them.

const nextRelease = await importNextRelease<Release>('member/server.ts')
const nextSalvage = await importNextRelease<typeof thisSalvage>('snapshots/salvage-directory.ts')

/** Only the next release has this operation. It rewrites a key with its value, and has the result of a put. */
const touch = { type: 'touch', key } as unknown as Operation
const tooNew = 'the cluster is at level 4, but this release supports levels up to 3'

test('a level is raised only when it is used and all members support it, and they can go back until then', async () => {
  const members = await startCluster([nextRelease, thisRelease])
  const first = memberAt(members, 0)
  const second = memberAt(members, 1)

  // While the second member runs this release, the operation is refused.
  const reason = `Touch needs the support of all members: ${second.local.identity.self} was not started yet, or runs`
  expect(await first.submit(touch)).toMatchObject({
    code: grpcCodes.failedPrecondition,
    message: expect.stringContaining(reason),
  })

  // An upgrade alone raises nothing, so the second member can go back to this release.
  await second.start(nextRelease)
  await expect.poll(() => first.supportedLevels()).toBe('4 4')
  await second.start(thisRelease)
  await expect.poll(() => first.supportedLevels()).toBe('3 4')
  expect(await second.submit(put)).toMatchObject({ type: 'put' })

  // The first use raises the level.
  await second.start(nextRelease)
  await expect.poll(() => first.supportedLevels()).toBe('4 4')
  expect(first.local.store.level).toBe(3)
  expect(await first.submit(touch)).toMatchObject({ type: 'put' })
  await expect.poll(() => second.local.store.level).toBe(4)
})

test('a request without permission does not raise the level', async () => {
  const member = memberAt(await startCluster([nextRelease]), 0)
  // Turn authentication on. `submit` names no user, so the `touch` is then refused.
  const password = new Uint8Array(0)
  await member.submit({ type: 'users', change: { type: 'userAdd', name: 'root', password, noPassword: true } })
  await member.submit({ type: 'users', change: { type: 'userRoleAdd', name: 'root', role: 'root' } })
  await member.submit({ type: 'users', change: { type: 'enable' } })

  expect(await member.submit(touch)).toMatchObject({ type: 'error' })

  // A raise would have been applied before this empty write.
  await member.submit({ type: 'nothing' })
  expect(member.local.store.level).toBe(3)
})

// The raise stays in the log if snapshots are rare. If they are frequent, a few puts move it into a snapshot.
test.each([
  { place: 'its log', snapshotCount: 100_000, puts: 0 },
  { place: 'its snapshot', snapshotCount: 5, puts: 20 },
])('a member halts at an unknown level in $place, and keeps its data', async ({ snapshotCount, puts }) => {
  const member = memberAt(await startCluster([nextRelease], { snapshotCount }), 0)
  const directory = member.options.dataDir
  const snapshots = (): string[] => readdirSync(directory).filter((name) => /^(snapshot|increment)-\d/.test(name))

  // Raise the level.
  await member.submit(touch)
  const raisedAt = member.local.applied()
  for (let i = 0; i < puts; i++) await member.submit(put)
  if (puts > 0) await expect.poll(() => member.local.replica.status.snapshot?.index ?? 0).toBeGreaterThan(raisedAt)

  const { revision } = member.local.store
  await member.stop()
  const files = snapshots()

  const halt = await member.haltWith(thisRelease)

  expect(halt).toMatchObject({ code: 'incompatible', message: expect.stringContaining(tooNew) })
  expect(snapshots()).toEqual(files)
  // Disaster recovery, which salvages the state from a stopped member's directory, refuses the level too.
  const stopped = await thisSalvage.memberOnDisk(directory)
  await expect(thisSalvage.salvageDirectory(directory, stopped)).rejects.toThrow(tooNew)

  await member.start(nextRelease)
  await expect.poll(() => member.local.store.revision).toBe(revision)
  expect(member.local.store.level).toBe(4)
})

test('under PBFT, a faulty member can neither halt a member of this release nor split the releases', async () => {
  const members = await startCluster([nextRelease, nextRelease, nextRelease, thisRelease], { engine: 'pbft' })
  const faulty = memberAt(members, 0)
  const behind = memberAt(members, 3)
  await expect.poll(() => faulty.supportedLevels()).toBe('3 4 4 4')
  const { revision } = faulty.local.store

  // A faulty member can skip the checks that come before a proposal, so each member must check again when it applies an
  // entry. First, it proposes raises that not all members support.
  expect(await faulty.submit({ type: 'raiseLevel', level: 4 })).toMatchObject({ code: grpcCodes.failedPrecondition })
  expect(await faulty.submit({ type: 'raiseLevel', level: 99 })).toMatchObject({ code: grpcCodes.failedPrecondition })

  // Then it puts a `touch` directly into the log, without a raise. The member that is behind must keep working.
  // An encoded operation begins with its format (1) and its code. The next release gives `touch` the code 15, 200.
  const typeOfTouch = [(1 << 4) | 15, 200]
  const keyLength = [key.length, 0, 0, 0]
  const encodedTouch = Uint8Array.of(...typeOfTouch, ...keyLength, ...key)
  const touched = await new Promise((resolve) =>
    faulty.local.replica.submit(encodedTouch, { applied: resolve, failed: resolve, readable: () => {} }),
  )
  expect(touched).toMatchObject({ message: expect.stringContaining('needs cluster level 4, but the level is 3') })
  expect(await behind.submit(put)).toMatchObject({ revision: revision + 1 })

  // Once all members support the level, the same raise is admitted.
  await behind.start(nextRelease)
  await expect.poll(() => faulty.supportedLevels()).toBe('4 4 4 4')
  expect(await faulty.submit(touch)).toMatchObject({ revision: revision + 2 })
  expect(await behind.submit(put)).toMatchObject({ revision: revision + 3 })

  // Disaster recovery replays the log. It must refuse the early raises and admit the last one, as the members did.
  await new Promise((resolve) => behind.local.replica.recordCommitIndex(resolve))
  await behind.stop()
  const { dataDir } = behind.options
  const { machine } = await nextSalvage.salvageDirectory(dataDir, await nextSalvage.memberOnDisk(dataDir))
  expect(machine.store).toMatchObject({ level: 4, revision: revision + 3 })
})

test('under PBFT, a member that publishes a low level does not keep a new cluster from serving', async () => {
  const membersBelow = vi.spyOn(levelSupport, 'membersBelow').mockReturnValue(['faulty'])
  const cluster = new RealCluster({ engine: 'pbft', electionTimeout: 500 })
  onTestFinished(async () => {
    membersBelow.mockRestore()
    await cluster.stop()
  })
  await cluster.start(4)

  await expect.poll(async () => cluster.ask(1, 'KV/Put', { key: btoa('key') })).toHaveProperty('header')

  await expect.poll(async () => levelAt(cluster.member(1))).toBe(2)
})
