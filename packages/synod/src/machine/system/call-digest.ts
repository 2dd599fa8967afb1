import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { CallIdentity } from '../log/operations.ts'

/**
 * Under PBFT, tells a client's real call from one that a faulty member has made up under the client's ID. `Clients`
 * keeps the result beside each outcome, and the outcome is reported only to a call with the same digest.
 *
 * Hashes what all attempts of one client's call have in common, apart from the client's ID and the call's number. A
 * Byzantine member may propose anything under those two, so only this digest shows whose outcome the table holds. It is
 * not replicated or stored, and may change between releases.
 *
 * It includes `since`, the count of commands that the client saw before its first attempt. An operation is recorded
 * only if the client's record covers everything after `since`. An outcome with the call's own `since` is therefore its
 * first one, and no attempt is applied after the record's eviction.
 */
export function callDigestOf({ key, client }: CallIdentity, text: string): string {
  const identity = JSON.stringify([client?.since, key?.name, key?.fingerprint])
  return sha256(encodeUtf8(identity + text))
}
