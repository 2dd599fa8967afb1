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

// With `--engine pbft`, members sign their messages. This file finds the keys that a member needs at startup.
//
// A member has two sources of IDs. `identity` comes from the data directory, and has the real IDs. The settings derive
// IDs from the addresses in `--initial-cluster`, and list the public keys under those IDs. The two sources agree as
// long as the settings name the members and addresses with which the cluster was created. They can differ in two ways:
//
// - An initial member has "moved": the addresses in its settings have changed since its first start.
// - A member was added later. Its identity then has `introducers`: the peers that it learned the membership from, each
//   with its "contact". A contact is the text in which the membership stores a member's addresses and public key.
//
// For example, members a and b form a cluster, and later swap their addresses. The settings may now list b's key under
// the ID that really belongs to a. So a member that has moved uses those IDs only to find its own key.
//
// The first half of a cluster's ID is derived from its initial members alone, even after a restore. So `hasSameMembers`
// detects a difference by comparing that half of the real ID and of the one in the settings, `settings.cluster.text`.

/** This member's private key, and the public keys that it needs before it can read the rest from the membership. */
export function keysOf(
  signing: SigningSettings,
  settings: Pick<ServerConfig, 'cluster' | 'self'>,
  identity: MemberIdentity,
): SigningKeys {
  const { cluster, self, introducers = {} } = identity

  // A member that has moved finds its own key under the ID that its settings give it, and not under its real ID.
  const idInSettings = hasMoved(settings, identity) ? settings.self.node : self
  const privateKey = readSigningKey(signing, idInSettings)

  // If the settings describe other initial members than the real ones, for either reason, an ID from the settings may
  // belong to no member or to the wrong one. The public keys under those IDs cannot be used then.
  const areIdsValid = hasSameMembers(cluster, settings.cluster.text)
  const publicKeys = {
    ...(areIdsValid ? signing.publicKeys : {}),
    ...keysOfIntroducers(introducers, settings.cluster.members, signing.publicKeys),
    [self]: createPublicKey(privateKey),
  }
  return { privateKey, publicKeys }
}

/** Whether this is an initial member whose configured members or addresses have changed since its first start. */
function hasMoved({ cluster }: Pick<ServerConfig, 'cluster'>, identity: MemberIdentity): boolean {
  const isInitialMember = Object.keys(identity.introducers ?? {}).length === 0
  return isInitialMember && !hasSameMembers(identity.cluster, cluster.text)
}

/**
 * Returns an error if a member that has moved is configured with a key other than its key in the membership. Its peers
 * would ignore its messages. Without a move, no check is needed here, because `keysOf` has read the key under the
 * member's real ID, which fails if the key does not match.
 */
export function wrongKey(
  settings: Pick<ServerConfig, 'cluster' | 'self' | 'signing' | 'directory'>,
  identity: MemberIdentity,
  { contacts }: Membership,
): CommandError | undefined {
  const { signing, directory } = settings
  const configuredKey = signing?.publicKeys[settings.self.node]
  const contact = contacts[identity.self]
  if (configuredKey === undefined || contact === undefined || !hasMoved(settings, identity)) return undefined

  const keyInMembership = signerIn(contact)
  if (keyInMembership === signerText(configuredKey)) return undefined

  return new CommandError(
    `--signing-key-file is not the key of the member in --data-dir ${directory}: ` +
      'use the key from its first start. If that is refused too, also use the original --initial-cluster',
  )
}

/**
 * The public keys of the peers that introduced a joining member. `configuredMembers` and `publicKeys` are its settings.
 */
export function keysOfIntroducers(
  introducers: Readonly<Record<NodeId, string>>,
  configuredMembers: readonly Pick<FirstMember, 'node' | 'peerUrl'>[],
  publicKeys: Readonly<Record<NodeId, KeyObject>>,
): Readonly<Record<NodeId, KeyObject>> {
  const keys: Record<NodeId, KeyObject> = {}
  for (const [id, contact] of Object.entries(introducers)) {
    const { peerUrls } = readContact(contact)

    // A key in the contact is the best source, because it can never be changed.
    const keyInContact = signerIn(contact)
    if (keyInContact !== undefined) {
      keys[id] = publicKey(keyInContact, `the metadata of member ${id}`)
      continue
    }

    // Otherwise use the settings. Prefer a match by ID, because a Byzantine member can claim another member's address.
    const memberAtAddress = configuredMembers.find(({ peerUrl }) => peerUrls.includes(peerUrl))
    const key = publicKeys[id] ?? (memberAtAddress && publicKeys[memberAtAddress.node])
    if (key !== undefined) keys[id] = key
  }
  return keys
}
