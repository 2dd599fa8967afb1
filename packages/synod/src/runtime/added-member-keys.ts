import { createPublicKey, type KeyObject } from 'node:crypto'
import { messageOf } from '../core/index.ts'
import type { NodeId, Signature, Signs } from '../core/index.ts'
import { signerIn } from '../member/index.ts'
import { Ed25519Verifier } from './signatures.ts'

/** Each member's contact: its metadata in the membership, as text. That of an added member contains its public key. */
type Contacts = Readonly<Record<NodeId, string>>

/**
 * Verifies the signatures of members that were added to a Byzantine cluster. The other members' settings do not list
 * such a member. Its public key is in the membership, to which a quorum has consented.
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

    const verifier = new Ed25519Verifier({ [signer]: publicKeyIn(keyInBase64) })
    this.verifiers.set(signer, verifier)
    return verifier
  }
}

/**
 * Returns why a member cannot be added with this key, or undefined if it can. Each member checks this before it
 * consents. `initialKeys` has the keys of the initial members. Signatures do not name their signer, so a shared key
 * would make one vote count twice.
 */
export function addedKeyProblem(
  key: string,
  contacts: Contacts,
  initialKeys: readonly KeyObject[],
): string | undefined {
  try {
    const publicKey = publicKeyIn(key)
    // The constructor throws unless this is a sound Ed25519 key.
    void new Ed25519Verifier({ added: publicKey })

    // Keys are compared after parsing, because several texts in base64 can encode the same key.
    const addedKeysInBase64 = Object.values(contacts).flatMap((contact) => signerIn(contact) ?? [])
    const keysInUse = [...initialKeys, ...addedKeysInBase64.map(publicKeyIn)]
    const isTaken = keysInUse.some((other) => other.equals(publicKey))
    return isTaken ? 'another member already uses this key: each member needs its own' : undefined
  } catch (error) {
    const reason = messageOf(error)
    return `the key of the new member is not an Ed25519 public key in base64: ${reason}`
  }
}

function publicKeyIn(text: string): KeyObject {
  return createPublicKey({ key: Buffer.from(text, 'base64'), format: 'der', type: 'spki' })
}
