import { beforeEach, expect, test, vi } from 'vitest'
import type { LeaseQueryLink } from 'synod/internal/store'
import { writeContact } from 'synod/internal/member'
import type { Operation } from 'synod/internal/store'
import { askForTime } from '../../src/etcd/lease/lease-time.ts'
import { createEtcdParts, type EtcdParts } from '../../src/etcd/parts.ts'
import { initialMemberIdentity } from '../../src/member/member-identity.ts'
import { configFor, ImmediateReplica } from '../fixtures/one-node.ts'

// A lease query is a peer message with which a follower asks the leader to renew a lease, or for its remaining time,
// without a log entry.
//
// Goal: the leader responds to a query only if any later leader would honor the response, and a follower falls back to
// the log. Method: one member, which leads unless a test says otherwise, and has lease 1 with a TTL of 60 seconds. The
// test is at the other end of the member's `link`, which carries the queries, and controls the clock of its lessor, the
// component that times the leases.
//
// The member installs two functions on the link. `responder` responds to a query at once, or declines. `recorder`
// serves the renewals that must be written to the log first. In a query, `followsRead` says that the sender has made a
// linearizable read before it.

let replica: ImmediateReplica
let etcd: EtcdParts
let link: LeaseQueryLink
let now: number
/** For each query that the member has sent, the callback that takes the response. Undefined means declined. */
let sent: ((seconds: number | undefined) => void)[]

beforeEach(async () => {
  const config = configFor('m1')
  const identity = initialMemberIdentity(config)
  now = 0
  sent = []
  link = {
    responder: undefined,
    send: (_, responded) => {
      sent.push(responded)
      return true
    },
  }

  replica = Object.assign(new ImmediateReplica(identity.self), { leaseQueries: link })
  etcd = createEtcdParts(
    { identity, replica, machine: replica.machine, applied: () => replica.index },
    config,
    () => now,
  )

  await apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 60 })
})

/** Lets pending proposals be applied. */
async function settle(): Promise<void> {
  for (let i = 0; i < 5; i++) await new Promise(setImmediate)
}

async function apply(operation: Operation): Promise<void> {
  etcd.member.submit(operation, { applied: () => {}, readable: () => {}, failed: () => {} })
  await settle()
}

/** Runs the lessor's periodic work once. */
async function tick(): Promise<void> {
  etcd.lessor.tick()
  await settle()
}

/** Sends the member a query for lease 1. Returns the seconds, or undefined if it declines. */
function query({ renews, followsRead = true }: { renews: boolean; followsRead?: boolean }): number | undefined {
  return link.responder?.({ lease: 1n, renews, followsRead })
}

/** Makes the member follow a leader that has published these features. */
function follow(features: string[]): void {
  replica.leader = 'another'
  replica.membership = { ...replica.membership, contacts: { another: writeContact({ features }) } }
}

test('a leader declines queries until its takeover is applied', async () => {
  // The takeover is the log entry with which a new leader takes charge of the leases. The first query proposes it.
  expect(query({ renews: true })).toBeUndefined()
  expect(query({ renews: false })).toBeUndefined()

  await settle()
  expect(query({ renews: true })).toBe(60)
  expect(query({ renews: false })).toBe(60)
})

test('with authentication, a query must follow a read', async () => {
  // Take over the leases.
  await tick()
  expect(query({ renews: true, followsRead: false })).toBe(60)

  vi.spyOn(etcd.member.store.users, 'enabled', 'get').mockReturnValue(true)
  expect(query({ renews: true, followsRead: false })).toBeUndefined()
  expect(query({ renews: true, followsRead: true })).toBe(60)

  // Without a read, the member also refuses to record a renewal, and to send a query of its own.
  expect(link.recorder?.({ lease: 1n, renews: true, followsRead: false }, () => {})).toBe(false)
  expect(etcd.lessor.renewWithoutRead([1n], () => {})).toBe(false)
})

test('renewals without a read succeed only together', () => {
  const outcomes: (readonly number[] | undefined)[] = []

  // The member sends one query for each of two leases, and the responses arrive in reverse order. Lease 1 is renewed in
  // both rounds. Lease 2 is renewed in the first round, and declined in the second.
  for (const responseForLease2 of [30, undefined]) {
    sent = []
    etcd.lessor.renewWithoutRead([1n, 2n], (seconds) => outcomes.push(seconds))
    sent[1]?.(responseForLease2)
    sent[0]?.(60)
  }

  expect(outcomes).toEqual([[60, 30], undefined])
})

test('pitfall G5: a renewal that must be recorded gets its response once it is', async () => {
  // Once the store is upgraded, the leader regularly logs how much time has passed. A later leader would take the lease
  // for idle during that time, so a renewal after these ten seconds must be logged too.
  await apply({ type: 'upgrade' })
  for (now = 0; now <= 10_000; now += 5000) await tick()
  const responses: number[] = []

  expect(query({ renews: true })).toBeUndefined()
  link.recorder?.({ lease: 1n, renews: true, followsRead: false }, (seconds) => responses.push(seconds))
  expect(responses).toEqual([])

  await settle()
  expect(responses).toEqual([60])
})

test('a query that fails is repeated through the log', () => {
  follow(['lease-queries'])
  const submit = vi.spyOn(etcd.member, 'submit')

  const cancel = askForTime(etcd, 'leaseRenew', 1n, () => {})
  expect(submit).not.toHaveBeenCalled()

  // The query ends without a result.
  sent[0]?.(undefined)
  expect(submit.mock.calls[0]?.[0]).toMatchObject({ type: 'leaseRenew', id: 1n })
  cancel()
})

test('a leader of an earlier release is asked through the log', () => {
  // This leader lacks the feature 'lease-queries'.
  follow(['users'])
  const submit = vi.spyOn(etcd.member, 'submit')

  const cancel = askForTime(etcd, 'leaseRenew', 1n, () => {})
  cancel()

  expect(sent).toEqual([])
  expect(submit.mock.calls[0]?.[0]).toMatchObject({ type: 'leaseRenew', id: 1n })
})
