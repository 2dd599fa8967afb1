import { WireError } from 'synod/internal/wire'
import type { Access, Asking } from '../../etcd/auth/access.ts'
import { decode } from '../../proto/codec.ts'

// Reads from a call what the monitors need to know about it, without decoding more than necessary.

/** The protobuf tags of the fields `key` and `range_end`, with which requests for a range begin. */
const keyTag = 0x0a
const rangeEndTag = 0x12

/**
 * Whether an encoded request begins with a key that no range end follows, which is the order in which encoders write
 * those fields. It reads a length of only one byte, so a key of 128 bytes or more counts as a range.
 */
export function isForOneKey(message: Uint8Array): boolean {
  const length = message[1] ?? 0
  return message[0] === keyTag && length < 0x80 && message[2 + length] !== rangeEndTag
}

/** Undefined if authentication is disabled, or the call has no valid credentials. */
export function userOf(access: Access, call: Asking): string | undefined {
  const caller = access.callerOf(call)
  // A result with a `type` is an error.
  return caller === undefined || 'type' in caller ? undefined : caller.user
}

/** The user who tries to log in. An unknown name is not returned, because it may be a misplaced password. */
export function loginName(users: ReadonlyMap<string, unknown>, message: Uint8Array): string | undefined {
  try {
    const { name } = decode('AuthenticateRequest', message)
    return users.has(name) ? name : undefined
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return undefined
  }
}
