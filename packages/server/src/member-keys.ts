import { createPublicKey, type KeyObject } from 'node:crypto'
import type { NodeId } from 'synod'
import { readContact, signerIn } from 'synod/member'
import { readSigningKey } from './certificates/signing-keys.ts'
import { hasSameMembers, type FirstMember } from './config/identity.ts'
import type { ServerConfig } from './config/server-config.ts'
import { publicKey, type SigningSettings } from './config/signers.ts'
import type { MemberIdentity } from './member-identity.ts'

/** This member's key, and the public keys that it knows before it has read the membership, which has all others. */
export function keysOf(
  signing: SigningSettings,
  settings: Pick<ServerConfig, 'cluster' | 'self'>,
  { cluster, self, introducers }: Pick<MemberIdentity, 'cluster' | 'self' | 'introducers'>,
): { readonly privateKey: KeyObject; readonly publicKeys: Readonly<Record<NodeId, KeyObject>> } {
  // The settings compute ids from addresses. After a move, such an id is that of no member, or of another one.
  const areIdsTrue = hasSameMembers(cluster, settings.cluster.text)
  const hasMoved = !areIdsTrue && Object.keys(introducers).length === 0
  const privateKey = readSigningKey(signing, hasMoved ? settings.self.node : self)
  const publicKeys = {
    ...(areIdsTrue ? signing.publicKeys : {}),
    ...keysOfIntroducers(introducers, settings.cluster.members, signing.publicKeys),
    [self]: createPublicKey(privateKey),
  }
  return { privateKey, publicKeys }
}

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
