/**
 * The Ed25519 keys with which PBFT members sign their messages, and the member IDs that are derived from them.
 *
 * @module
 */
import { createPublicKey, type KeyObject } from 'node:crypto'
import { encodeUtf8, sha256, type NodeId } from '../core/index.ts'
import { mergeContact, writeContact, writeContactWithKey } from '../member/index.ts'
import { Ed25519Signatures, addedKeyProblem, type SigningKeys } from '../runtime/index.ts'
import { readPrivateKey, readPublicKey, readPublicKeys } from './key-texts.ts'
import type { JoiningMember } from './names.ts'
import type { ReplicateSigning } from './options.ts'

/** Parses the `signing` option of member `node`. Throws a `TypeError` if a key is missing or unsuitable. */
export function readKeys({ key, publicKeys: given }: ReplicateSigning, node: string): SigningKeys {
  const publicKeys = readPublicKeys(given)
  const privateKey = readPrivateKey(key)
  if (publicKeys[node]?.equals(createPublicKey(privateKey)) !== true)
    throw new TypeError(`signing.key does not match signing.publicKeys.${node}`)

  // This object is built only as a check: its constructor throws for keys that are not Ed25519.
  void new Ed25519Signatures(privateKey, publicKeys)
  return { privateKey, publicKeys }
}

/**
 * The user lists public keys by the members' names, but the engine looks them up by ID, and an added member's ID
 * differs from its name. This returns the keys with this member's own listed under its ID (`self`) instead of its name
 * (`node`).
 */
export function keysOfMember({ privateKey, publicKeys }: SigningKeys, node: string, self: NodeId): SigningKeys {
  const { [node]: _, ...others } = publicKeys
  return { privateKey, publicKeys: { ...others, [self]: createPublicKey(privateKey) } }
}

/**
 * Describes a new PBFT member. To add it, a quorum of the members must each call `addMember`. All these calls must name
 * the same ID, so the ID is derived from the key instead of being random.
 *
 * Throws a `TypeError` if the key is unusable, for example because another member has it. The other members' keys are
 * in `initialKeys` for the initial members, and in `contacts` for the added ones. A _contact_ is the text in which the
 * membership stores a member's name, address and key.
 */
export function joiningMemberWithKey(
  name: string,
  url: string,
  publicKey: string | undefined,
  contacts: Readonly<Record<NodeId, string>>,
  initialKeys: readonly KeyObject[],
): JoiningMember {
  if (publicKey === undefined) throw new TypeError('publicKey: pbft requires the public key of the new member')

  const key = contactFormOf(publicKey)
  const problem = addedKeyProblem(key, contacts, initialKeys)
  if (problem !== undefined) throw new TypeError(`publicKey: ${problem}`)

  return {
    id: idWithKey(name, publicKey),
    contact: mergeContact(writeContactWithKey([url], key), writeContact({ name })),
  }
}

/** Returns the ID of the member that is added with this name and key: the name, and 12 digits of the key's hash. */
export function idWithKey(name: string, publicKey: string): NodeId {
  return `${name}-${sha256(encodeUtf8(contactFormOf(publicKey))).slice(0, 12)}`
}

/** Converts a public key from PEM to the form that a member's contact holds: DER, in base64. */
function contactFormOf(publicKey: string): string {
  return readPublicKey('publicKey', publicKey).export({ type: 'spki', format: 'der' }).toString('base64')
}
