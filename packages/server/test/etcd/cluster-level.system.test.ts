import { readdirSync } from 'node:fs'
import { encodeUtf8, present, type Failure, type Halt } from 'synod/internal/core'
import { putOf, type Operation, type OperationResult } from 'synod/internal/store'
import { expect, onTestFinished, test } from 'vitest'
import type { StartOptions } from '../../src/config/start-settings.ts'
import type { LocalMember } from '../../src/etcd/local-member.ts'
import { MemberHalted } from '../../src/member/open-member.ts'
import * as thisRelease from '../../src/member/server.ts'
import * as thisSalvage from '../../src/snapshots/salvage-directory.ts'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { importNextRelease } from '../fixtures/next-release.ts'
import { configFor, silent } from '../fixtures/one-node.ts'
import { despiteSpawns } from '../fixtures/ports.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'

// The cluster level says which operations the members may put in the log. This release supports levels up to 2.
//
// Goal: this release is ready for a further level. Method: real members run this release, or a "next release": a copy
// of it that has level 3 with the operation `touch`. That operation rewrites a key with its current value, so its
// result is that of a put.

type Release = typeof thisRelease

const nextRelease = await importNextRelease<Release>('member/server.ts')
const nextSalvage = await importNextRelease<typeof thisSalvage>('snapshots/salvage-directory.ts')

const key = encodeUtf8('key')
const put = putOf(key, encodeUtf8('value'))
const touch = { type: 'touch', key } as unknown as Operation
const tooNew = 'the cluster is at level 3, but this release supports levels up to 2'

/** A member that can be restarted with either release. */
class Member {
  readonly options: Partial<StartOptions> & { readonly name: string; readonly dataDir: string }
  private server: thisRelease.RunningServer | undefined
  private started: LocalMember | undefined

  constructor(options: Member['options']) {
    this.options = options
  }

  get local(): LocalMember {
    return present(this.started, 'the member has started')
  }

  /** Starts the member with this release. If the member is running, it is stopped first. */
  async start(release: Release): Promise<thisRelease.RunningServer> {
    await this.stop()

    const config = configFor(this.options.name, this.options)
    const observe = (member: LocalMember): object => {
      this.started = member
      return {}
    }
    this.server = await despiteSpawns(async () => release.startServer(config, silent, observe))
    return this.server
  }

  /** Starts the member, and returns why it halts, whether during its startup or later. */
  async haltWith(release: Release): Promise<Halt> {
    try {
      const server = await this.start(release)
      return await server.halted
    } catch (error) {
      if (error instanceof MemberHalted) return error
      throw error
    } finally {
      await this.stop()
    }
  }

  async submit(operation: Operation): Promise<OperationResult | Failure> {
    return new Promise((resolve) =>
      this.local.submit(operation, { applied: resolve, failed: resolve, readable: () => {} }),
    )
  }

  /** The highest level that each member says it supports, as far as this member knows. They are sorted, as in '2 3'. */
  published(): string {
    const contacts = Object.values(this.local.replica.status.committedMembership.contacts)
    const levels = contacts.map((contact) => /"level:(\d+)"/.exec(contact)?.[1] ?? '-')
    return levels.toSorted().join(' ')
  }

  async stop(): Promise<void> {
    const { server } = this
    this.server = undefined
    const graceMs = 0
    await server?.stop(graceMs)
  }
}

/** Starts one member for each release, and waits for level 2 and a first key. */
async function startCluster(releases: readonly Release[], options: Partial<StartOptions> = {}): Promise<Member[]> {
  const cluster = new RealCluster()
  const planned = await Promise.all(releases.map(async () => cluster.plan()))
  const initialCluster = planned.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  const keysOf = options.engine === 'pbft' ? cluster.signingKeys() : () => ({})
  const members = planned.map(
    (plan) => new Member({ ...options, ...keysOf(plan), name: plan.name, dataDir: plan.directory, initialCluster }),
  )

  onTestFinished(async () => {
    await Promise.all(members.map(async (member) => member.stop()))
    await cluster.stop()
  })

  await Promise.all(members.map(async (member, i) => member.start(present(releases[i], 'each member has a release'))))
  await expect.poll(() => members.every(({ local }) => local.store.level === 2)).toBe(true)
  await expect.poll(async () => members[0]?.submit(put)).toMatchObject({ type: 'put' })
  return members
}

function memberAt(members: readonly Member[], index: number): Member {
  return present(members[index], 'the cluster has that member')
}

test('a level is raised only when it is used and all members support it, and they can go back until then', async () => {
  const members = await startCluster([nextRelease, thisRelease])
  const first = memberAt(members, 0)
  const second = memberAt(members, 1)

  const reason = `Touch needs the support of all members: ${second.local.identity.self} was not started yet, or runs`
  expect(await first.submit(touch)).toMatchObject({
    code: grpcCodes.failedPrecondition,
    message: expect.stringContaining(reason),
  })

  // An upgrade alone raises nothing, so the second member can go back to this release.
  await second.start(nextRelease)
  await expect.poll(() => first.published()).toBe('3 3')
  await second.start(thisRelease)
  await expect.poll(() => first.published()).toBe('2 3')
  expect(await second.submit(put)).toMatchObject({ type: 'put' })

  // The first use raises the level.
  await second.start(nextRelease)
  await expect.poll(() => first.published()).toBe('3 3')
  expect(first.local.store.level).toBe(2)
  expect(await first.submit(touch)).toMatchObject({ type: 'put' })
  await expect.poll(() => second.local.store.level).toBe(3)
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
  expect(member.local.store.level).toBe(2)
})

test.each([
  { place: 'its log', snapshotCount: 100_000, puts: 0 },
  { place: 'its snapshot', snapshotCount: 5, puts: 20 },
])('a member halts at an unknown level in $place, and keeps its data', async ({ snapshotCount, puts }) => {
  const member = memberAt(await startCluster([nextRelease], { snapshotCount }), 0)
  const directory = member.options.dataDir
  const snapshots = (): string[] => readdirSync(directory).filter((name) => /^(snapshot|increment)-\d/.test(name))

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
  await expect(thisSalvage.salvageDirectory(directory, 'raft')).rejects.toThrow(tooNew)

  await member.start(nextRelease)
  await expect.poll(() => member.local.store.revision).toBe(revision)
  expect(member.local.store.level).toBe(3)
})

test('under PBFT, a faulty member can neither halt a member of this release nor split the releases', async () => {
  const members = await startCluster([nextRelease, nextRelease, nextRelease, thisRelease], { engine: 'pbft' })
  const faulty = memberAt(members, 0)
  const behind = memberAt(members, 3)
  await expect.poll(() => faulty.published()).toBe('2 3 3 3')
  const { revision } = faulty.local.store

  // The faulty member skips the proposer's checks: it proposes raises directly, and then a `touch` in its encoded form.
  expect(await faulty.submit({ type: 'raiseLevel', level: 3 })).toMatchObject({ code: grpcCodes.failedPrecondition })
  expect(await faulty.submit({ type: 'raiseLevel', level: 99 })).toMatchObject({ code: grpcCodes.failedPrecondition })
  // Two bytes for the type of operation, and then the key with its length.
  const encodedTouch = Uint8Array.of(0x1f, 200, key.length, 0, 0, 0, ...key)
  const touched = await new Promise((resolve) =>
    faulty.local.replica.submit(encodedTouch, { applied: resolve, failed: resolve, readable: () => {} }),
  )
  expect(touched).toMatchObject({ message: expect.stringContaining('needs cluster level 3, but the level is 2') })
  expect(await behind.submit(put)).toMatchObject({ revision: revision + 1 })

  // Once all members support the level, the same raise is admitted.
  await behind.start(nextRelease)
  await expect.poll(() => faulty.published()).toBe('3 3 3 3')
  expect(await faulty.submit(touch)).toMatchObject({ revision: revision + 2 })
  expect(await behind.submit(put)).toMatchObject({ revision: revision + 3 })

  // Disaster recovery replays the log. It must refuse the early raises and admit the last one, as the members did.
  await new Promise((resolve) => behind.local.replica.recordCommitIndex(resolve))
  await behind.stop()
  const { machine } = await nextSalvage.salvageDirectory(behind.options.dataDir, 'pbft')
  expect(machine.store).toMatchObject({ level: 3, revision: revision + 3 })
})
