/**
 * Reads the keys of a `signing` option, for members and clients. Each function throws a `TypeError` that names the option.
 *
 * @module
 */
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto'
import { messageOf } from '../core/index.ts'

export function readPrivateKey(pem: string): KeyObject {
  return readKey('signing.key', () => createPrivateKey(pem))
}

/** Parses the members' public keys, by name. No two members may have the same key. */
export function readPublicKeys(given: Readonly<Record<string, string>>): Record<string, KeyObject> {
  const entries = Object.entries(given).map(
    ([name, pem]) => [name, readPublicKey(`signing.publicKeys.${name}`, pem)] as const,
  )

  // A signature does not name its signer, so with a shared key each vote would count for both members.
  const twin = entries.find(([name, key]) =>
    entries.some(([otherName, otherKey]) => otherName !== name && otherKey.equals(key)),
  )
  if (twin !== undefined) throw new TypeError(`signing.publicKeys: ${twin[0]} has the same key as another member`)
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
