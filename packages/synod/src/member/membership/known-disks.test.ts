import { expect, test } from 'vitest'
import { noWatermark, simpleMembership, type NodeId, type Refusal } from '../../core/index.ts'
import type { Directory, Peers } from '../disk/directory.ts'
import { KnownDisks, type KnownDisksDependencies } from './known-disks.ts'

interface Greeting {
  /** The members that `a` knows. */
  readonly members: readonly NodeId[]
  /** The disk with which the caller has last seen `a`, whose disk is now `new`. */
  readonly seenDisk: string
}

/** Returns the code with which the member `a` refuses a handshake of the member `added`, if it does. */
function refusalOf({ members, seenDisk }: Greeting): Refusal['code'] | undefined {
  const directory = { writePeers: (_peers: Peers, done: (error: undefined) => void) => done(undefined) }
  const ignore = (): void => undefined
  const dependencies = {
    self: 'a',
    cluster: 'one',
    protocol: 'raft',
    ownDisk: 'new',
    membership: simpleMembership(members),
    clock: { now: () => 0 },
    isMember: (id: NodeId) => members.includes(id),
    admitsStranger: () => true,
    confirmed: ignore,
    peerWelcomed: ignore,
  }
  const knownDisks = new KnownDisks(directory as Directory, dependencies as unknown as KnownDisksDependencies)
  knownDisks.restore(undefined)

  let refusal: Refusal | undefined
  const hello = { cluster: 'one', protocol: 'raft', from: 'added', to: 'a', diskId: 'its-own', contact: '' }
  knownDisks.greeted({ ...hello, lastSeen: { ...noWatermark, diskId: seenDisk } }, (answer) => (refusal = answer))
  return refusal?.code
}

test('an unknown peer that has seen this member with another disk belongs to an earlier cluster', () => {
  expect(refusalOf({ members: ['a', 'b'], seenDisk: 'old' })).toBe('cluster-mismatch')
})

test('an unknown peer that has seen this disk, or none, is accepted', () => {
  expect(refusalOf({ members: ['a', 'b'], seenDisk: 'new' })).toBeUndefined()
  expect(refusalOf({ members: ['a', 'b'], seenDisk: noWatermark.diskId })).toBeUndefined()
})

test('a joining member, which knows no peer yet, accepts one that has met a second process under its ID', () => {
  expect(refusalOf({ members: [], seenDisk: 'old' })).toBeUndefined()
})
