import { encodeUtf8, sha256 } from '../../core/index.ts'
import type { CallIdentity } from '../log/operations.ts'

/**
 * Returns a hash that tells a client's real call from a forged one. Under PBFT, a faulty member can propose any command
 * under a client's ID and call number, so those two prove nothing. Each member therefore keeps this hash beside a
 * call's outcome, and reports the outcome only to a call with the same hash.
 *
 * The hash covers what all attempts of one call have in common:
 *
 * - `text`, the encoded command.
 * - The idempotency key.
 * - `client.since`, the cluster's count of commands as the client knew it before its first attempt.
 *
 * `since` protects a call against being applied twice. Suppose that it is 100, and the members have forgotten the
 * outcomes up to command 150. They cannot tell whether they have applied the call, so they refuse it. A faulty member
 * could propose the call with a `since` of 200, and have it applied again. But that call has another hash, so the
 * client never gets its outcome.
 *
 * The hash is neither replicated nor stored, so it may change between releases.
 */
export function callDigestOf({ key, client }: CallIdentity, text: string): string {
  const identity = JSON.stringify([client?.since, key?.name, key?.fingerprint])
  return sha256(encodeUtf8(identity + text))
}
