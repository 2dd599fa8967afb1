/**
 * The Ed25519 keys with which PBFT members sign their messages, and the member IDs that are derived from them.
 *
 * @module
 */
import { createPublicKey, type KeyObject } from 'node:crypto'
import { encodeUtf8, sha256, type NodeId } from '../../core/index.ts'
import { mergeContact, writeContact, writeContactWithKey } from '../../member/index.ts'
import { Ed25519Signatures, addedKeyProblem, isSameKey, type SigningKeys } from '../../runtime/index.ts'
import { readPrivateKey, readPublicKey, readPublicKeys } from '../base/key-texts.ts'
import type { JoiningMember } from '../base/names.ts'
import type { ReplicateSigning } from '../options.ts'

/** Parses the `signing` option of the member with this name. Throws a `TypeError` if a key is missing or unsuitable. */
export function readKeys(signing: ReplicateSigning, name: string): SigningKeys {
  const publicKeys = readPublicKeys(signing.publicKeys)
  const privateKey = readPrivateKey(signing.key)
  if (!isSameKey(publicKeys[name], createPublicKey(privateKey)))
    throw new TypeError(`signing.key does not match signing.publicKeys.${name}`)

  // This object is built only as a check: its constructor throws for keys that are not Ed25519.
  void new Ed25519Signatures(privateKey, publicKeys)
  return { privateKey, publicKeys }
}

/**
 * Returns the keys, with this member's public key listed under its ID instead of its name. The user lists keys by name,
 * but the engine looks them up by ID. The two differ for a member that was added later (see `idWithKey`).
 */
export function keysOfMember({ privateKey, publicKeys }: SigningKeys, name: string, id: NodeId): SigningKeys {
  const { [name]: _, ...others } = publicKeys
  return { privateKey, publicKeys: { ...others, [id]: createPublicKey(privateKey) } }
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
  publicKeyPem: string | undefined,
  contacts: Readonly<Record<NodeId, string>>,
  initialKeys: readonly KeyObject[],
): JoiningMember {
  if (publicKeyPem === undefined) throw new TypeError('publicKey: pbft requires the public key of the new member')

  const contactKey = contactFormOf(publicKeyPem)
  const problem = addedKeyProblem(contactKey, contacts, initialKeys)
  if (problem !== undefined) throw new TypeError(`publicKey: ${problem}`)

  return {
    id: idWithKey(name, publicKeyPem),
    contact: mergeContact(writeContactWithKey([url], contactKey), writeContact({ name })),
  }
}

/** Returns the ID of the member that is added with this name and key: the name, and 12 digits of the key's hash. */
export function idWithKey(name: string, publicKeyPem: string): NodeId {
  return `${name}-${sha256(encodeUtf8(contactFormOf(publicKeyPem))).slice(0, 12)}`
}

/** Converts a public key from PEM to the form that a member's contact holds: DER, in base64. */
function contactFormOf(publicKeyPem: string): string {
  return readPublicKey('publicKey', publicKeyPem).export({ type: 'spki', format: 'der' }).toString('base64')
}
