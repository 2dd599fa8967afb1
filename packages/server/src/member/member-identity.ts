import type { MemberIdentity } from 'synod/internal/assembly'
import { faultModels } from 'synod/internal/assembly/names'
import { DiskError, simpleMembership } from 'synod/internal/core'
import type { Halt, Logger, Membership, NodeId, Ports } from 'synod/internal/core'
import { DirectoryUnusable, writeContact, writeContactWithKey } from 'synod/internal/member'
import { askSeeds, resolveIdentity } from 'synod/internal/runtime'
import type { AddressBook, Discovery, PeerTls } from 'synod/internal/runtime'
import type { ServerConfig } from '../config/server-config.ts'
import { CommandError } from '../base/exit.ts'
import { hasSameMembers, memberWithKey, peerUrlsOf } from '../base/identity.ts'
import { signerText, type SigningSettings } from '../config/signers.ts'
import { explainJoinFailure } from './join-failure.ts'

// A member's identity consists of its own ID and its cluster's ID. It is normally read from the data directory. On the
// first start, the directory is empty, and there are two cases:
//
// - An initial member (`--initial-cluster-state=new`) derives its identity from the flags.
// - A member that joins an existing cluster asks the seed peers, which are the other members in `--initial-cluster`.

/**
 * The settings from which an initial member derives its identity.
 *
 * - `cluster` is the parsed `--initial-cluster`. Its `text` is the cluster ID, and each member's `node` is its ID.
 * - `self` is this member's entry in `cluster`.
 * - `signing` is set only with PBFT.
 */
type InitialMemberSettings = Pick<ServerConfig, 'cluster' | 'self'> & {
  readonly signing?: Pick<SigningSettings, 'publicKeys'> | undefined
}

/** An initial member as the flags describe it. All initial members compute the same cluster ID and membership. */
export function initialMemberIdentity({
  cluster,
  self,
  signing,
}: InitialMemberSettings): MemberIdentity & { readonly membership: Membership } {
  // A contact is the text in which the membership stores a member's addresses and, with PBFT, its public key.
  const contacts = cluster.members.map((member) => {
    const key = signing?.publicKeys[member.node]
    const peerUrls = peerUrlsOf(member)
    const contact = key === undefined ? writeContact({ peerUrls }) : writeContactWithKey(peerUrls, signerText(key))
    return [member.node, contact]
  })

  const membership = simpleMembership(
    cluster.members.map(({ node }) => node),
    Object.fromEntries(contacts) as Record<NodeId, string>,
  )
  return { cluster: cluster.text, self: self.node, membership }
}

/** The members' peer URLs according to `--initial-cluster`, by name and also by public key. */
export function addressBookOf({ cluster, signing }: ServerConfig): AddressBook {
  const entries = cluster.members.flatMap((member) => {
    const { name, node } = member
    const key = signing?.publicKeys[node]
    const aliases = key === undefined ? [name] : [name, signerText(key)]
    return aliases.map((alias) => [alias, peerUrlsOf(member)] as const)
  })
  return Object.fromEntries(entries)
}

/** This member's peer URLs according to its flags. There are none if the flags were removed after the first start. */
export function advertisedPeerUrls({ self, hasDefaultPeerUrl }: ServerConfig): readonly string[] {
  return hasDefaultPeerUrl ? [] : peerUrlsOf(self)
}

/** Determines this member's identity. Throws a `CommandError` that says what to do. */
export async function identifyMember(
  config: ServerConfig,
  ports: Ports,
  tls: PeerTls | undefined,
  log: Logger,
): Promise<MemberIdentity> {
  const identity = await resolveIdentity(ports, {
    ...discoveryOf(config, tls),
    initial: config.state === 'new' ? initialMemberIdentity(config) : undefined,
    hasConsent: config.lacksConsent !== true,
    // Normally a member joins right after it was added, and is still a learner. If the cluster already has it as a
    // voter, it must have run before, with a disk that has since been lost or replaced.
    checkJoin: (self, { learners }) => {
      if (!learners.includes(self)) throw new CommandError(explainJoinFailure({ code: 'other-disk', self }, config))
    },
    explain: (failure) => new CommandError(explainJoinFailure(failure, config)),
  }).catch((error: unknown) => {
    const isUnusable = error instanceof DirectoryUnusable || error instanceof DiskError
    throw isUnusable ? new CommandError(`--data-dir: ${error.message}`) : error
  })

  // With PBFT, the flags that describe the initial members must not change. The other engines tolerate a change, and
  // take only the new addresses from it.
  if (faultModels[config.engine].isByzantine && hasOtherInitialMembers(config, identity)) {
    throw new CommandError(
      `--data-dir ${config.directory} belongs to another cluster: with --engine ${config.engine}, --initial-cluster, its token and ` +
        '--signers-file must not change after the first start. If members have moved, add --initial-cluster-state=existing',
    )
  }

  // `identity.voters` comes from the seed peers, so it is set only on the start that joins the cluster.
  if (identity.voters !== undefined) log.info(`joining cluster ${identity.cluster} as member ${identity.self}`)
  return identity
}

/**
 * Whether the flags describe other initial members than the data directory does, for example after a change of address.
 */
export function hasOtherInitialMembers(config: ServerConfig, { cluster }: MemberIdentity): boolean {
  // There is nothing to compare for a member that joined later. Nor is there if the `--initial-*` flags have been
  // removed after the first start, which etcd allows. The peer URL then has its default value.
  const describesInitialMembers = config.state === 'new' && !config.hasDefaultPeerUrl
  return describesInitialMembers && !hasSameMembers(cluster, config.cluster.text)
}

/** Whom this member asks for the membership, and how it recognizes itself in it. */
export function discoveryOf(
  { engine, cluster, self, signing }: InitialMemberSettings & Pick<ServerConfig, 'engine'>,
  tls: PeerTls | undefined,
): Discovery {
  const key = signing?.publicKeys[self.node]
  return {
    engine,
    tls,
    peerUrl: self.peerUrl,
    // With PBFT, several seeds must agree on the membership. A member with two URLs would count twice, so each member
    // is asked at only one URL.
    seeds: cluster.members
      .filter(({ peerUrl }) => peerUrl !== self.peerUrl)
      .flatMap((member) => (faultModels[engine].isByzantine ? member.peerUrl : peerUrlsOf(member))),
    // A Byzantine member could publish this member's peer URL as its own, so that two members have that URL. With PBFT,
    // a member's ID is derived from its public key, which tells the two apart.
    isSelf: (id) => key !== undefined && id === memberWithKey(signerText(key)),
  }
}

/**
 * Improves the message for a member that halts because it was removed from the cluster.
 *
 * The operator may have added a new member at the same address, and started it on the old directory by mistake. The new
 * member has a new ID, and can never use that directory, which holds the old member's votes and promises. If the seed
 * peers know such a member, this function returns a halt that says so. Otherwise it returns `halt` unchanged.
 */
export async function explainRemoval(
  config: ServerConfig,
  tls: PeerTls | undefined,
  removed: NodeId,
  halt: Halt,
): Promise<Halt> {
  const { self: added } = await askSeeds(discoveryOf(config, tls))
  if (added === undefined || added === removed) return halt

  const message =
    `this data directory belongs to member ${removed}, which was removed from the cluster, and member ${added} was added at ` +
    `${config.self.peerUrl} since: move the directory away, and start member ${added} on an empty one, with the command that ` +
    'synod member add printed (--initial-cluster-state=existing)'
  return { code: 'incompatible', message }
}
