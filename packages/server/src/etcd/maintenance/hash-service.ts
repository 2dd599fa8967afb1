import type { Unary } from 'synod/internal/grpc'
import type { StateHash } from 'synod/internal/store'
import { decode } from '../../proto/codec.ts'
import type { Needs } from '../parts.ts'
import { refuse } from '../failures.ts'
import { readLocal } from '../reads.ts'

// The handlers of Maintenance/HashKV and Maintenance/Hash, with which an operator compares the data of members.

/** The parts of the server that the handlers use. `responses` encodes a response, and `access` checks permissions. */
type Parts = Needs<'member' | 'responses' | 'access'>

/** The bytes to hash per tick. */
const hashStepBytes = 1024 * 1024

/** Members with the same data return the same hash for the same revision and compaction. */
export function hashKv(etcd: Parts, call: Unary, message: Uint8Array): void {
  const { revision } = decode('HashKVRequest', message)
  beginHash(etcd, call, revision, 'HashKVResponse')
}

/**
 * etcd hashes its database file, which differs between members. Synod returns what HashKV does for the newest revision.
 */
export function hashAll(etcd: Parts, call: Unary, message: Uint8Array): void {
  // The request has no fields. Decoding it only rejects a malformed message.
  decode('HashRequest', message)
  const newestRevision = 0
  beginHash(etcd, call, newestRevision, 'HashResponse')
}

type HashResponseName = 'HashResponse' | 'HashKVResponse'

function beginHash(etcd: Parts, call: Unary, revision: number, responseName: HashResponseName): void {
  // `readLocal` calls back once this member may serve its own data. Only a member that has just started has to wait.
  readLocal(etcd.member, call, () => {
    // Only root may ask. That was checked when the call arrived, but the member may have learned only during the wait
    // that authentication is enabled.
    const permissionError = etcd.access.checkRight(call, 'root')
    if (permissionError !== undefined) return refuse(call, permissionError)

    // The store returns an error if it cannot read that revision. Only an error has a `type`.
    const hasherOrError = etcd.member.store.hashKv(revision)
    if ('type' in hasherOrError) return refuse(call, hasherOrError)

    stepHash(etcd, call, hasherOrError, responseName)
  })
}

/** Hashing a database takes seconds, so it runs in steps, and other calls are served in between. */
function stepHash(etcd: Parts, call: Unary, hasher: StateHash, responseName: HashResponseName): void {
  if (call.cancelled) return hasher.close()

  // Only the last step returns the hash.
  const hash = hasher.step(hashStepBytes)
  if (hash === undefined) {
    setImmediate(() => stepHash(etcd, call, hasher, responseName))
    return
  }

  // Before the first compaction, the store has a `compactRevision` of 0, but etcd reports -1.
  const fields = { hash, compactRevision: hasher.compactRevision || -1, hashRevision: hasher.revision }
  call.respond(etcd.responses.encode(responseName, fields))
}
