import type { MemberIdentity } from 'synod/internal/assembly'
import { faultModels } from 'synod/internal/assembly/names'
import { DiskError, simpleMembership } from 'synod/internal/core'
import type { Halt, Logger, Membership, NodeId, Ports } from 'synod/internal/core'
import { DirectoryUnusable, writeContact, writeContactWithKey } from 'synod/internal/member'
import { askSeeds, resolveIdentity } from 'synod/internal/runtime'
import type { AddressBook, Discovery, JoinFailure, PeerTls } from 'synod/internal/runtime'
import type { ServerConfig } from '../config/server-config.ts'
import { CommandError } from '../base/exit.ts'
import { hasSameMembers, memberWithKey, peerUrlsOf } from '../base/identity.ts'
import { signerText, type SigningSettings } from '../config/signers.ts'

// A member's identity is its own ID and its cluster's. At startup it is read from the data directory. On the first
// start, an initial member derives it from the flags, and a joining member asks the seed peers, which are the other
// members in `--initial-cluster`.

type InitialMemberSettings = Pick<ServerConfig, 'cluster' | 'self'> & {
  readonly signing?: Pick<SigningSettings, 'publicKeys'> | undefined
}

/** An initial member as the flags describe it. All initial members compute the same cluster ID and membership. */
export function initialMemberIdentity({
  cluster,
  self,
  signing,
}: InitialMemberSettings): MemberIdentity & { readonly membership: Membership } {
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
    // A member that was just added is a learner. If this one already votes, it has run before with another disk.
    checkJoin: (self, { learners }) => {
      if (!learners.includes(self)) throw new CommandError(explainJoinFailure({ code: 'other-disk', self }, config))
    },
    explain: (failure) => new CommandError(explainJoinFailure(failure, config)),
  }).catch((error: unknown) => {
    const isUnusable = error instanceof DirectoryUnusable || error instanceof DiskError
    throw isUnusable ? new CommandError(`--data-dir: ${error.message}`) : error
  })

  if (faultModels[config.engine].isByzantine && hasOtherSettings(config, identity)) {
    throw new CommandError(
      `--data-dir ${config.directory} belongs to another cluster: with --engine ${config.engine}, --initial-cluster, its token and ` +
        '--signers-file must not change after the first start. If members have moved, add --initial-cluster-state=existing',
    )
  }

  // `voters` is set only if this start has joined the cluster.
  if (identity.voters !== undefined) log.info(`joining cluster ${identity.cluster} as member ${identity.self}`)
  return identity
}

/**
 * Whether the flags describe different initial members than the data directory does, for example because addresses have
 * changed. It is false for a member that joined later. It is also false if the `--initial-*` flags are missing: as in
 * etcd, they may be removed after the first start.
 */
export function hasOtherSettings(config: ServerConfig, { cluster }: MemberIdentity): boolean {
  return config.state === 'new' && !config.hasDefaultPeerUrl && !hasSameMembers(cluster, config.cluster.text)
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
    // With PBFT, each URL's response counts as one vote for the membership, so each member is asked at only one URL.
    seeds: cluster.members
      .filter(({ peerUrl }) => peerUrl !== self.peerUrl)
      .flatMap((member) => (faultModels[engine].isByzantine ? member.peerUrl : peerUrlsOf(member))),
    isSelf: (id) => key !== undefined && id === memberWithKey(signerText(key)),
  }
}

function explainJoinFailure(
  failure: JoinFailure,
  { name, directory, engine, self: { peerUrl } }: ServerConfig,
): string {
  switch (failure.code) {
    case 'no-seeds':
      return (
        '--initial-cluster-state is existing, but --initial-cluster names no other member: name at least one running member, ' +
        `as in ${name}=${peerUrl},other=http://host:2380`
      )
    case 'no-agreement':
      return `cannot get the membership from any member in --initial-cluster:\n${failure.failures.join('\n')}`
    case 'several-clusters':
      return (
        'the members in --initial-cluster belong to different clusters: stop those that are left over from before a ' +
        `recovery, or leave them out of --initial-cluster:\n${failure.seeds.join('\n')}`
      )
    case 'not-added': {
      const unreachable = failure.failures.join('\n')
      const retry =
        unreachable === '' ? '' : `\nif it was just added, start it again when these members respond:\n${unreachable}`
      return (
        `cluster ${failure.cluster} has no member at ${peerUrl} (--initial-advertise-peer-urls): add it first, with ` +
        `synod member add ${name} --peer-urls ${peerUrl} --endpoints …${retry}`
      )
    }
    case 'other-engine': {
      const { cluster, protocol } = failure
      return `cluster ${cluster} uses the engine ${protocol}, but this member is set to ${engine}: start it with --engine=${protocol}`
    }
    case 'other-disk':
      return (
        `--data-dir ${directory} holds no data, but member ${failure.self} (${peerUrl}) has run before with another disk: ` +
        `if that disk is lost, remove the member and add it again (synod member remove ${failure.self})`
      )
  }
}

/**
 * Returns `halt`, or a more helpful one if another member has since been added at the removed member's address. The new
 * member has a new ID and can never reuse the old directory, which holds the old member's promises.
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
