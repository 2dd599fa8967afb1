import type { KeyObject } from 'node:crypto'
import type { NodeId } from 'synod'
import { readContact, signerIn } from 'synod/member'
import type { FirstMember } from './config/identity.ts'
import { publicKey } from './config/signers.ts'

/**
 * The public keys of the members that a newcomer meets. A member cannot change the key in its contact. If it has none
 * there, the settings name its key and its address, which a liar can publish as its own.
 */
export function keysOfIntroducers(
  introducers: Readonly<Record<NodeId, string>>,
  named: readonly Pick<FirstMember, 'node' | 'peerUrl'>[],
  publicKeys: Readonly<Record<NodeId, KeyObject>>,
): Readonly<Record<NodeId, KeyObject>> {
  const keys: Record<NodeId, KeyObject> = {}
  for (const [id, contact] of Object.entries(introducers)) {
    const { peerUrls } = readContact(contact)
    const signer = signerIn(contact)
    const byAddress = publicKeys[named.find(({ peerUrl }) => peerUrls.includes(peerUrl))?.node ?? '']
    const key = signer === undefined ? (publicKeys[id] ?? byAddress) : publicKey(signer, `the contact of member ${id}`)
    if (key !== undefined) keys[id] = key
  }
  return keys
}
