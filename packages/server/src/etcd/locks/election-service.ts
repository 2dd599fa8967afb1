import { Code, type Unary } from 'synod/internal/grpc'
import { putOf } from 'synod/internal/store'
import { decode, writer } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import { DelegatedCall } from './delegated-call.ts'
import type { LockParts } from './delegated-call.ts'
import { deletionOf, firstUnder, ifCreatedAt, keysOf, QueuePlace } from './queue-place.ts'

/** Proof of leadership. `rev` is the key's create revision, which is greater for each later leader. */
type LeaderKey = Decoded<'v3electionpb.LeaderKey'>

const notLeader = { code: Code.unknown, message: 'election: not leader' }
const noLeader = { code: Code.unknown, message: 'election: no leader' }
const noLeaderKey = { code: Code.unknown, message: '"leader" field must be provided' }

// The handlers of v3electionpb.Election. The leader of an election is the client whose key was created first under its
// name; the value of the key is what the leader proclaims.

/** Joins the election's queue, and responds when the client has become the leader. */
export function campaign(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const request = decode('v3electionpb.CampaignRequest', message.slice())
  const { name, value } = request
  const call = new DelegatedCall(etcd, unary)

  call.withLease(request.lease, (lease) => {
    const place = new QueuePlace(call, name, lease)
    place.enter(value, (revision, existing) => {
      const leader = { name, key: place.key, rev: place.createdAt, lease }
      const respond = (): void => call.respond(revision, writer('v3electionpb.CampaignResponse', { leader }))
      // etcd grants leadership even if the lease expired while the client waited. Synod returns an error.
      const wait = (): void => place.whenFirst(notLeader, respond)

      // An earlier campaign with this lease may have left another value.
      const hasValue = existing === undefined || Buffer.compare(existing.value, value) === 0
      if (hasValue) wait()
      else replaceValue(call, leader, value, wait)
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

/** Replaces the value, unless the key has been deleted or created again. */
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

export function currentLeader(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const name = decode('v3electionpb.LeaderRequest', message).name.slice()
  const call = new DelegatedCall(etcd, unary)
  call.read(() => {
    if (!call.mayRead(keysOf(name))) return

    const first = firstUnder(etcd.member.store, name)
    if (first === undefined) call.refuse(noLeader)
    else call.respond(etcd.member.store.revision, writer('v3electionpb.LeaderResponse', { kv: first }))
  })
}
