import type { KeyObject } from 'node:crypto'

/**
 * Use this instead of `KeyObject.equals`. For keys of different types, that leaves an error in OpenSSL's queue, and the
 * next `createPrivateKey` on the thread then fails for a valid key.
 */
export function isSameKey(one: KeyObject | undefined, other: KeyObject): boolean {
  return one !== undefined && one.asymmetricKeyType === other.asymmetricKeyType && one.equals(other)
}
