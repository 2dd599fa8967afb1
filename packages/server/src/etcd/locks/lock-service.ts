import { Code, type Unary } from 'synod/internal/grpc'
import { noBytes } from 'synod/internal/wire'
import { decode, writer } from '../../proto/codec.ts'
import { DelegatedCall } from './delegated-call.ts'
import type { LockParts } from './delegated-call.ts'
import { deletionOf } from './queue-keys.ts'
import { QueuePlace } from './queue-place.ts'

const sessionExpired = { code: Code.unknown, message: 'mutex: session is expired' }

// The handlers of v3lockpb.Lock. Each client that wants a lock puts a key under the lock's name, attached to its lease,
// and the client with the oldest key holds the lock. A `DelegatedCall` makes these requests in the client's name, and
// ends the client's call if one of them fails. A `QueuePlace` is one client's key.
//
// A holder may lose the lock without noticing, for example if its lease expires during a pause. To be safe from that,
// it can use its key's create revision as a fencing token: a write that is conditional on that revision fails once the
// key is gone.

/** Adds a key to the lock's queue, and responds when that key is the first. */
export function lock(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const request = decode('v3lockpb.LockRequest', message)
  // The message's bytes are valid only during this call, so copy the name.
  const name = request.name.slice()
  const call = new DelegatedCall(etcd, unary)

  // If the client has given no lease, `withLease` grants one.
  call.withLease(request.lease, (lease) => {
    const place = new QueuePlace(call, name, lease)
    // The key has an empty value. If its lease expires before it is first, the call fails with `sessionExpired`.
    place.enter(noBytes, () => {
      place.whenFirst(sessionExpired, () => {
        call.respond(etcd.member.store.revision, writer('v3lockpb.LockResponse', { key: place.key }))
      })
    })
  })
}

/** Releases the lock by deleting the key that `lock` returned. */
export function unlock(etcd: LockParts, unary: Unary, message: Uint8Array): void {
  const { key } = decode('v3lockpb.UnlockRequest', message)
  const call = new DelegatedCall(etcd, unary)
  call.submit(deletionOf(key), ({ revision }) => call.respond(revision))
}
