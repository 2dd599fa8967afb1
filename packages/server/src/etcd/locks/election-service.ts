import { Code, type Unary } from 'synod/internal/grpc'
import { putOf } from 'synod/internal/store'
import { decode, writer } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import { DelegatedCall } from './delegated-call.ts'
import type { LockParts } from './delegated-call.ts'
import { deletionOf, firstUnder, ifCreatedAt, keysOf } from './queue-keys.ts'
import { QueuePlace } from './queue-place.ts'

// The handlers of v3electionpb.Election. Each candidate puts a key under the election's name, attached to its lease.
// The candidate whose key was created first is the leader, and the value of that key is what the leader proclaims.
//
// A handler gets the server's parts (`etcd`), the gRPC call (`unary`) and the encoded request (`message`). The
// transport reuses the memory of `message`, so a handler copies whatever it needs after a wait.
//
// A `DelegatedCall` makes requests to the store in the client's name. If one fails, it ends the call with that error.

/**
 * A client's proof of leadership. `rev` is the revision that created its key, which is greater for each later leader.
 */
type LeaderKey = Decoded<'v3electionpb.LeaderKey'>

const notLeader = { code: Code.unknown, message: 'election: not leader' }
const noLeader = { code: Code.unknown, message: 'election: no leader' }
const noLeaderKey = { code: Code.unknown, message: '"leader" field must be provided' }

/**
 * Joins the election's queue, and responds when the client has become the leader. The steps run in this order:
 *
 * 1. `withLease` grants a lease, if the client has given none.
 * 2. `enter` puts the client's key, unless it exists already.
 * 3. `replaceValue` updates an existing key that has another value.
 * 4. `waitToLead` waits until all earlier keys are gone, and then calls `respond`.
 */
export function campaign(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const request = decode('v3electionpb.CampaignRequest', message.slice())
  const { name, value } = request
  const call = new DelegatedCall(etcd, unary)

  call.withLease(request.lease, (lease) => {
    const place = new QueuePlace(call, name, lease)
    place.enter(value, (revision, existingKey) => {
      const leader = { name, key: place.key, rev: place.createdAt, lease }
      const respond = (): void => call.respond(revision, writer('v3electionpb.CampaignResponse', { leader }))

      // If the lease expires during the wait, the call fails with `notLeader`. etcd would grant leadership even then.
      const waitToLead = (): void => place.whenFirst(notLeader, respond)

      // If the client has campaigned with this lease before, its key already existed, and may have an outdated value.
      const isValueCurrent = existingKey === undefined || Buffer.compare(existingKey.value, value) === 0
      if (isValueCurrent) waitToLead()
      else replaceValue(call, leader, value, waitToLead)
    })
  })
}

/** Changes the leader's value without a new election. Fails if the client is no longer the leader. */
export function proclaim(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const { leader, value } = decode('v3electionpb.ProclaimRequest', message.slice())
  const call = new DelegatedCall(etcd, unary)
  if (leader === undefined) return call.refuse(noLeaderKey)

  call.withLease(leader.lease, (lease) => {
    replaceValue(call, { ...leader, lease }, value, (revision) => call.respond(revision))
  })
}

/** Replaces the value of the client's key. If the key has been deleted or created again, the call fails instead. */
function replaceValue(
  call: DelegatedCall,
  leader: LeaderKey,
  value: Uint8Array,
  then: (revision: number) => void,
): void {
  const { key, rev, lease } = leader
  call.submit(ifCreatedAt(key, rev, putOf(key, value, { lease })), (result) => {
    if (result.type === 'txn' && result.succeeded) then(result.revision)
    else call.refuse(notLeader)
  })
}

/** Deletes the leader's key, so that the next candidate leads. Succeeds also if the client is no longer the leader. */
export function resign(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const { leader } = decode('v3electionpb.ResignRequest', message)
  const call = new DelegatedCall(etcd, unary)
  if (leader === undefined) return call.refuse(noLeaderKey)

  const { key, rev } = leader
  call.submit(ifCreatedAt(key, rev, deletionOf(key)), ({ revision }) => call.respond(revision))
}

/** Responds with the leader's key and value, after a linearizable read. */
export function currentLeader(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const name = decode('v3electionpb.LeaderRequest', message).name.slice()
  const call = new DelegatedCall(etcd, unary)
  call.read(() => {
    if (!call.checkReadPermission(keysOf(name))) return

    const first = firstUnder(etcd.member.store, name)
    if (first === undefined) call.refuse(noLeader)
    else call.respond(etcd.member.store.revision, writer('v3electionpb.LeaderResponse', { kv: first }))
  })
}
