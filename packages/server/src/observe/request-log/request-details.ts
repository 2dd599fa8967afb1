import { WireError } from 'synod/internal/wire'
import type { Access, CallCredentials } from '../../etcd/auth/access.ts'
import { decode } from '../../proto/codec.ts'

// Extracts the details of a call that logging, sampling and rate limits need, and decodes no more than necessary.

/** The protobuf tags of the fields `key` and `range_end`, with which requests for a range begin. */
const keyTag = 0x0a
const rangeEndTag = 0x12

/**
 * Whether an encoded request is for a single key, as opposed to a range. It only peeks at the bytes, in the order in
 * which encoders write them:
 *
 *     keyTag, the key's length, the key, and then rangeEndTag if there is a range end
 *
 * A length of 128 or more takes several bytes. Such a long key is simply treated as a range.
 */
export function isForOneKey(message: Uint8Array): boolean {
  const keyLength = message[1] ?? 0
  const beginsWithShortKey = message[0] === keyTag && keyLength < 0x80
  const keyOffset = 2
  return beginsWithShortKey && message[keyOffset + keyLength] !== rangeEndTag
}

/** Undefined if authentication is disabled, or the call has no valid credentials. */
export function userOf(access: Access, call: CallCredentials): string | undefined {
  const caller = access.callerOf(call)
  // A result with a `type` is an error.
  return caller === undefined || 'type' in caller ? undefined : caller.user
}

/**
 * The name in a login request, for logging. It is undefined if the request is malformed, or if there is no such user,
 * because someone may have typed a password in place of the name.
 */
export function loginName(users: ReadonlyMap<string, unknown>, message: Uint8Array): string | undefined {
  try {
    const { name } = decode('AuthenticateRequest', message)
    return users.has(name) ? name : undefined
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return undefined
  }
}
