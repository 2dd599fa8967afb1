import { WireError } from 'synod/internal/wire'
import type { Access, Asking } from '../../etcd/auth/access.ts'
import { decode } from '../../proto/codec.ts'

/** Whether field 1, a short key, is not followed by field 2, the range end. Encoders write fields in this order. */
export function isForOneKey(message: Uint8Array): boolean {
  const length = message[1] ?? 0
  return message[0] === 0x0a && length < 0x80 && message[2 + length] !== 0x12
}

/** Undefined if authentication is disabled, or the call has no valid credentials. */
export function userOf(access: Access, call: Asking): string | undefined {
  const caller = access.callerOf(call)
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
