/**
 * Parses the keys of a `signing` option from their PEM texts, for members and clients. For an unusable key, each
 * function throws a `TypeError` that names the option.
 *
 * @module
 */
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto'
import { messageOf } from '../../core/index.ts'
import { isSameKey } from '../../runtime/same-key.ts'

export function readPrivateKey(pem: string): KeyObject {
  return readKey('signing.key', () => createPrivateKey(pem))
}

/** Parses the members' public keys, by name. No two members may have the same key. */
export function readPublicKeys(given: Readonly<Record<string, string>>): Record<string, KeyObject> {
  const entries = Object.entries(given).map(
    ([name, pem]) => [name, readPublicKey(`signing.publicKeys.${name}`, pem)] as const,
  )

  // A signature shows only which key has made it. If two members shared a key, a vote of one would count for both.
  for (const [name, key] of entries) {
    const isShared = entries.some(([otherName, otherKey]) => otherName !== name && isSameKey(otherKey, key))
    if (isShared) throw new TypeError(`signing.publicKeys: ${name} has the same key as another member`)
  }
  return Object.fromEntries(entries)
}

/** `option` names the option that holds the key, for error messages. */
export function readPublicKey(option: string, pem: string): KeyObject {
  return readKey(option, () => createPublicKey(pem))
}

function readKey(option: string, read: () => KeyObject): KeyObject {
  try {
    return read()
  } catch (error) {
    const reason = messageOf(error)
    throw new TypeError(`${option} is not a valid key in PEM format: ${reason}`, { cause: error })
  }
}
