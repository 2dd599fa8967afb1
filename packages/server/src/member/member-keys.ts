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
// The settings list the public keys under member IDs that are derived from the addresses in `--initial-cluster`. The
// real IDs are in `identity`, which comes from the data directory, and they stay the same when an address changes. So
// if members a and b swap their addresses, the settings list b's key under the ID that really belongs to a.

/** This member's private key, and the public keys that it needs before it can read the rest from the membership. */
export function keysOf(
  signing: SigningSettings,
  settings: Pick<ServerConfig, 'cluster' | 'self'>,
  identity: MemberIdentity,
): SigningKeys {
  // Only a member that was added later has `introducers`: the peers from which it learned the membership.
  const { cluster, self, introducers = {} } = identity

  // `readSigningKey` checks the private key against the public key of an ID. If the addresses have changed since the
  // first start, that public key is listed under the ID that the settings give this member, and not under its real ID.
  const idInSettings = hasMoved(settings, identity) ? settings.self.node : self
  const privateKey = readSigningKey(signing, idInSettings)

  // The first half of a cluster's ID is derived from its initial members, even after a restore. So compare that half of
  // the real ID and of the one that the settings yield (`text`). If they differ, the settings may list a key under the
  // wrong ID, and their list is not used.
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
  // A contact is the text in which the membership stores a member's addresses and public key.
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
 * The public keys of the peers that introduced a joining member. `introducers` maps each peer's ID to its contact.
 * `configuredMembers` and `publicKeys` come from the joining member's settings.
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
