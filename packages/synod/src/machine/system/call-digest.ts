import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { CallIdentity } from '../log/operations.ts'

/**
 * Under PBFT, tells a client's real call from one that a faulty member has made up under the client's ID. `Clients`
 * keeps the result beside each outcome, and the outcome is reported only to a call with the same digest.
 *
 * It hashes what all attempts of one call have in common: its encoded command (`text`), its idempotency key and `since`.
 * The client's ID and the call's number prove nothing, because a Byzantine member may propose anything under them. The
 * digest is not replicated or stored, and may change between releases.
 *
 * `since` is the count of commands that the client saw before its first attempt. A call is applied only if the client's
 * record covers all commands after `since`. An outcome with the call's true `since` is therefore its first one. Without
 * `since` in the digest, a faulty member could raise it, and have the call applied again after the record's eviction.
 */
export function callDigestOf({ key, client }: CallIdentity, text: string): string {
  const identity = JSON.stringify([client?.since, key?.name, key?.fingerprint])
  return sha256(encodeUtf8(identity + text))
}
