import { createPublicKey, type KeyObject } from 'node:crypto'
import { messageOf } from '../core/index.ts'
import type { NodeId, Signature, Signs } from '../core/index.ts'
import { signerIn } from '../member/index.ts'
import { isSameKey } from './same-key.ts'
import { Ed25519Verifier } from './signatures.ts'

/**
 * Each member's contact, by its ID. A contact is a text in the cluster's membership that describes the member. If the
 * member was added to a running cluster, the contact includes its public key, which `signerIn` extracts.
 */
type Contacts = Readonly<Record<NodeId, string>>

/**
 * Verifies the signatures of members that were added to a running Byzantine cluster. The keys of the initial members
 * come from the settings, but an added member's key is only in the membership. It can be trusted there, because a
 * quorum has consented to every change of the membership.
 */
export class AddedMemberKeys implements Pick<Signs, 'verify'> {
  private readonly contacts: () => Contacts
  private readonly verifiers = new Map<NodeId, Ed25519Verifier>()

  constructor(contacts: () => Contacts) {
    this.contacts = contacts
  }

  verify(signer: NodeId, statement: Uint8Array, signature: Signature): boolean {
    return this.verifierOf(signer)?.verify(signer, statement, signature) === true
  }

  /** Returns undefined if the signer's contact has no key. A member's key never changes, so it is read only once. */
  private verifierOf(signer: NodeId): Ed25519Verifier | undefined {
    const known = this.verifiers.get(signer)
    if (known !== undefined) return known

    const keyInBase64 = signerIn(this.contacts()[signer])
    if (keyInBase64 === undefined) return undefined

    const verifier = new Ed25519Verifier({ [signer]: parsePublicKey(keyInBase64) })
    this.verifiers.set(signer, verifier)
    return verifier
  }
}

/**
 * Returns why a member cannot be added with this key (in base64), or undefined if it can. Each member checks this
 * before it consents to the addition.
 *
 * The key must differ from the keys of the initial members and from those in `contacts`. A signature does not name its
 * signer, so if two members shared a key, one signed vote would count for both.
 */
export function addedKeyProblem(
  key: string,
  contacts: Contacts,
  initialKeys: readonly KeyObject[],
): string | undefined {
  try {
    const publicKey = parsePublicKey(key)
    // The verifier is created only because its constructor throws unless the key is a sound Ed25519 key.
    void new Ed25519Verifier({ added: publicKey })

    // Keys are compared after parsing, because several texts in base64 can encode the same key.
    const addedKeysInBase64 = Object.values(contacts).flatMap((contact) => signerIn(contact) ?? [])
    const keysInUse = [...initialKeys, ...addedKeysInBase64.map(parsePublicKey)]
    const isTaken = keysInUse.some((other) => isSameKey(other, publicKey))
    return isTaken ? 'another member already uses this key: each member needs its own' : undefined
  } catch (error) {
    const reason = messageOf(error)
    return `the key of the new member is not an Ed25519 public key in base64: ${reason}`
  }
}

function parsePublicKey(base64: string): KeyObject {
  return createPublicKey({ key: Buffer.from(base64, 'base64'), format: 'der', type: 'spki' })
}
