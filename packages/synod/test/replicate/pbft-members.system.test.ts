import { expect, test } from 'vitest'
import { serveAtLevel2 } from '../../../../verify/old-level.ts'
import { useSmallPbftWindow } from '../../../../verify/small-pbft-window.ts'
import { readContact } from '../../src/member/index.ts'
import { replicaOf } from '../../src/replicate/replicated.ts'
import {
  HitCounterCluster,
  SigningKeys,
  type CounterMember,
  type CounterOptions,
} from '../fixtures/replicate/hit-counter-cluster.ts'

// `replicate` with the PBFT engine, on real disks and sockets. No single member is trusted, so a change of the
// membership takes effect only once a quorum has asked for it. `among` names a cluster's members, one letter each.

test('four PBFT members count together, also while one is down, and add a fifth by consent', async () => {
  useSmallPbftWindow()
  const cluster = await HitCounterCluster.create()
  const keys = new SigningKeys('abcde')
  const start = async (name: string, more: Partial<CounterOptions> & { among?: string } = {}): Promise<CounterMember> =>
    cluster.start(name, { among: 'abcd', engine: 'pbft', signing: keys.signingOf(name), ...more })
  const [a, b, c, d] = await Promise.all([start('a'), start('b'), start('c'), start('d')])

  expect(await a.propose({ add: 1 })).toEqual({ hits: 1 })

  // Commands continue while d is down, and d catches up afterward.
  await d.close()
  expect(await b.propose({ add: 1 })).toEqual({ hits: 2 })
  const restartedD = await start('d')
  expect(await restartedD.read()).toEqual({ hits: 2 })

  // A new member needs a key of its own.
  const address = cluster.addressOf('e')
  await expect(a.addMember('e', address)).rejects.toThrow('publicKey: pbft requires')
  const addingWithKeyOfB = a.addMember('e', address, { publicKey: keys.publicKeyOf('b') })
  await expect(addingWithKeyOfB).rejects.toThrow('another member already uses this key')

  // A quorum adds member e.
  const publicKey = keys.publicKeyOf('e')
  await Promise.all([a, b, c].map(async (member) => member.addMember('e', address, { publicKey })))
  const e = await start('e', { among: 'abcde', join: true })
  expect(await e.read()).toEqual({ hits: 2 })

  // It restarts only with the key with which it was added.
  await e.close()
  const otherKeys = new SigningKeys('abcde')
  const startingWithOtherKey = start('e', { among: 'abcde', signing: otherKeys.signingOf('e') })
  await expect(startingWithOtherKey).rejects.toThrow('added with a different key')
  const restartedE = await start('e', { among: 'abcde' })
  expect(await restartedE.read()).toEqual({ hits: 2 })
})

test('a quorum of PBFT members can remove a member, but one alone cannot', async () => {
  useSmallPbftWindow()
  const cluster = await HitCounterCluster.create()
  const keys = new SigningKeys('abcde')
  const start = async (name: string, { timeout = 60_000 } = {}): Promise<CounterMember> =>
    cluster.start(name, { among: 'abcde', engine: 'pbft', signing: keys.signingOf(name), timeout })
  // Only e, whose call must time out, gets a short timeout. On a busy machine, any call could exceed that.
  const [e, a, b, c, d] = await Promise.all([
    start('e', { timeout: 2000 }),
    start('a'),
    start('b'),
    start('c'),
    start('d'),
  ])
  await a.propose({ add: 1 })
  await expect.poll(async () => e.read()).toEqual({ hits: 1 })

  // Only e asks to remove d, so its call times out. Then the four others ask to remove e.
  await expect(e.removeMember('d')).rejects.toMatchObject({ name: 'Unknown', detail: { code: 'timeout' } })
  await Promise.all([a, b, c, d].map(async (member) => member.removeMember('e')))

  const voters = a.members.filter(({ votes }) => votes).map(({ name }) => name)
  expect(voters).toContain('d')
  expect(voters).not.toContain('e')

  // A request to remove an unknown member fails without waiting for a quorum.
  await expect(b.removeMember('x')).rejects.toMatchObject({ detail: { code: 'unknown-member' } })
})

test('a lost member of an old release can be replaced while it keeps the cluster from serving', async () => {
  useSmallPbftWindow()
  const oldRelease = serveAtLevel2()
  const cluster = await HitCounterCluster.create()
  const keys = new SigningKeys('abcde')
  const start = async (name: string, more: Partial<CounterOptions> & { among?: string } = {}): Promise<CounterMember> =>
    cluster.start(name, { among: 'abcd', engine: 'pbft', signing: keys.signingOf(name), ...more })
  const old = await Promise.all([start('a'), start('b'), start('c'), start('d')])
  await old[0].propose({ add: 1 })

  // Member d publishes level 2, and never returns.
  const { local, parts } = replicaOf(old[3])
  local.enter(() => local.publish({ ...parts.description, features: ['level:2'] }))
  const featuresOfD = (): readonly string[] => readContact(local.status.committedMembership.contacts['d']).features
  await expect.poll(featuresOfD).toEqual(['level:2'])
  await Promise.all(old.map(async (member) => member.close()))

  oldRelease.mockRestore()
  const upgraded = await Promise.all([start('a'), start('b'), start('c')])
  const [a] = upgraded
  await expect.poll(() => replicaOf(a).transitions.obstacle).toContain('which d must support')

  // PBFT keeps at least four voters, so the new one comes first.
  const publicKey = keys.publicKeyOf('e')
  await Promise.all(upgraded.map(async (member) => member.addMember('e', cluster.addressOf('e'), { publicKey })))
  const e = await start('e', { among: 'abcde', join: true })
  await expect.poll(() => e.members).toContainEqual(expect.objectContaining({ name: 'e', votes: true }))
  await Promise.all([...upgraded, e].map(async (member) => member.removeMember('d')))

  expect(await a.propose({ add: 1 })).toEqual({ hits: 2 })
})
