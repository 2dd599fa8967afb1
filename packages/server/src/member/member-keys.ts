import { createPublicKey, type KeyObject } from 'node:crypto'
import type { MemberIdentity } from 'synod/internal/assembly'
import type { Membership, NodeId } from 'synod/internal/core'
import { readContact, signerIn } from 'synod/internal/member'
import type { SigningKeys } from 'synod/internal/runtime'
import { readSigningKey } from '../tls/certificates/signing-keys.ts'
import { CommandError } from '../base/exit.ts'
import { hasSameMembers, type FirstMember } from '../base/identity.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { publicKey, signerText, type SigningSettings } from '../config/signers.ts'

// With `--engine pbft`, members sign their messages. This file finds the keys that a member starts with. A member has
// "moved" if the initial members' addresses in its settings have changed since its first start. Only a member that was
// added later has `introducers`: the metadata ("contacts") of its seed peers, by their IDs.

/** This member's private key, and the public keys that it needs before it can read the rest from the membership. */
export function keysOf(
  signing: SigningSettings,
  settings: Pick<ServerConfig, 'cluster' | 'self'>,
  identity: MemberIdentity,
): SigningKeys {
  const { cluster, self, introducers = {} } = identity

  // IDs are derived from addresses. After a move, an ID from the settings belongs to no member, or to the wrong one, so
  // the configured keys cannot be assigned by ID.
  const areIdsValid = hasSameMembers(cluster, settings.cluster.text)
  const privateKey = readSigningKey(signing, hasMoved(settings, identity) ? settings.self.node : self)
  const publicKeys = {
    ...(areIdsValid ? signing.publicKeys : {}),
    ...keysOfSeedPeers(introducers, settings.cluster.members, signing.publicKeys),
    [self]: createPublicKey(privateKey),
  }
  return { privateKey, publicKeys }
}

/** Whether this is an initial member whose configured members or addresses have changed since its first start. */
function hasMoved({ cluster }: Pick<ServerConfig, 'cluster'>, identity: MemberIdentity): boolean {
  return !hasSameMembers(identity.cluster, cluster.text) && Object.keys(identity.introducers ?? {}).length === 0
}

/**
 * Returns an error if a member that has moved is configured with another key than the membership has for it. Its peers
 * would ignore its messages. Without a move, `keysOf` has already checked the key.
 */
export function wrongKey(
  settings: Pick<ServerConfig, 'cluster' | 'self' | 'signing' | 'directory'>,
  identity: MemberIdentity,
  { contacts }: Membership,
): CommandError | undefined {
  const { signing, directory } = settings
  const key = signing?.publicKeys[settings.self.node]
  const contact = contacts[identity.self]
  if (key === undefined || contact === undefined || !hasMoved(settings, identity)) return undefined
  if (signerIn(contact) === signerText(key)) return undefined

  return new CommandError(
    `--signing-key-file is not the key of the member in --data-dir ${directory}: ` +
      'use the key from its first start. If that is refused too, also use the original --initial-cluster',
  )
}

/**
 * The public keys of the seed peers that a joining member contacts. A key in the member metadata cannot be changed, so
 * it is preferred. Otherwise the key comes from the settings, by ID and only then by address, because a Byzantine
 * member can publish another member's address as its own.
 */
export function keysOfSeedPeers(
  introducers: Readonly<Record<NodeId, string>>,
  named: readonly Pick<FirstMember, 'node' | 'peerUrl'>[],
  publicKeys: Readonly<Record<NodeId, KeyObject>>,
): Readonly<Record<NodeId, KeyObject>> {
  const keys: Record<NodeId, KeyObject> = {}
  for (const [id, contact] of Object.entries(introducers)) {
    const { peerUrls } = readContact(contact)
    const signer = signerIn(contact)
    const byAddress = publicKeys[named.find(({ peerUrl }) => peerUrls.includes(peerUrl))?.node ?? '']
    const key = signer === undefined ? (publicKeys[id] ?? byAddress) : publicKey(signer, `the metadata of member ${id}`)
    if (key !== undefined) keys[id] = key
  }
  return keys
}
