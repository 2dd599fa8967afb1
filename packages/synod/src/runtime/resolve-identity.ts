import type { MemberIdentity } from '../assembly/index.ts'
import { faultModels, type EngineName } from '../assembly/names/index.ts'
import {
  isError,
  isJoint,
  membersOf,
  type Introduction,
  type Membership,
  type NodeId,
  type Ports,
} from '../core/index.ts'
import { addressIn, Directory, readContact, type Identity, type Peers } from '../member/index.ts'
import { startTimeout } from '../platform/index.ts'
import type { PeerTls } from './transport/authentication.ts'
import { askForIntroduction, saidBy } from './transport/introduction.ts'
import { defaultLimits } from './transport/peer.ts'

/** What a joining member needs in order to find its own ID in a running cluster, by asking members of that cluster. */
export interface Discovery {
  readonly engine: EngineName
  /** This member's own peer URL. */
  readonly peerUrl: string
  /** The peer URLs of the members to ask, which are called seeds. */
  readonly seeds: readonly string[]
  readonly tls: PeerTls | undefined
  /** Whether this ID is this member's own. It decides if a Byzantine member has published the same peer URL. */
  isSelf(id: NodeId): boolean
}

export interface IdentityOptions extends Discovery {
  /** The identity of an initial member, or undefined if this member was added to a running cluster. */
  readonly initial: MemberIdentity | undefined
  /** Throws if this process must not join as the member that the cluster has at its peer URL. */
  checkJoin(self: NodeId, membership: Membership): void
  /** Returns the error to throw, in the terms of the caller's own settings. */
  explain(failure: JoinFailure): Error
}

/**
 * Why a member cannot join. `failures` has a line for each seed that did not respond, and `witnesses` is how many seeds
 * had to agree. 'other-disk' means that the member has already started with another data directory.
 */
export type JoinFailure =
  | { readonly code: 'no-seeds' }
  | { readonly code: 'no-agreement'; readonly failures: readonly string[]; readonly witnesses: number }
  | { readonly code: 'several-clusters'; readonly seeds: readonly string[] }
  | { readonly code: 'not-added'; readonly failures: readonly string[]; readonly cluster: string }
  | { readonly code: 'other-engine'; readonly cluster: string; readonly protocol: string }
  | { readonly code: 'other-disk'; readonly self: NodeId }

/** Joining is retried, because seeds may still be starting, and may not all know of the new member yet. */
const joinTimeoutMs = 5000
const joinRetryMs = 200

/**
 * Decides at startup which member of which cluster this process is.
 *
 * A member that has taken part in a cluster keeps the identity in its directory, whatever its settings say. Any other
 * is an initial member, or asks the seeds for its identity. Seeds are members of the running cluster, and each responds
 * with an `Introduction`: the cluster's ID and membership. Throws if the directory is unusable.
 */
export async function resolveIdentity(ports: Ports, options: IdentityOptions): Promise<MemberIdentity> {
  const stored = await storedIdentity(ports)
  if (stored === undefined) return options.initial ?? join(options)

  // An initial member that has never taken part in its cluster still follows its settings.
  if (options.initial !== undefined && !stored.isUsed) return options.initial

  const { cluster, self, introducers } = stored
  return { cluster, self, introducers }
}

/** Asks the seeds until they report a member at this process's peer URL, or the time is up. */
async function join(options: IdentityOptions): Promise<MemberIdentity> {
  if (options.seeds.length === 0) throw options.explain({ code: 'no-seeds' })

  const deadline = performance.now() + joinTimeoutMs
  for (;;) {
    const { newest, self, failures, witnesses, conflict } = await askSeeds(options)
    const isLate = performance.now() > deadline

    // After a disaster recovery, seeds of both the old and the recovered cluster may be running. So while some seed has
    // not responded, join early only if the cluster is waiting for this member. Any other may be the old cluster.
    if (newest !== undefined && self !== undefined) {
      const mayJoin = isLate || failures.length === 0 || isWaitingForThisMember(newest, options)
      if (mayJoin) return joinAs(self, newest, options)
    }

    if (isLate) {
      if (conflict !== undefined) throw options.explain({ code: 'several-clusters', seeds: conflict })
      if (newest === undefined) throw options.explain({ code: 'no-agreement', failures, witnesses })
      throw options.explain({ code: 'not-added', failures, cluster: newest.cluster })
    }

    await new Promise<void>((resolve) => startTimeout(resolve, joinRetryMs))
  }
}

/** Checks that this process may join as the member `self`, and returns its identity. */
function joinAs(self: NodeId, introduction: Introduction, options: IdentityOptions): MemberIdentity {
  const { cluster, protocol, membership } = introduction
  if (protocol !== options.engine) throw options.explain({ code: 'other-engine', cluster, protocol })
  options.checkJoin(self, membership)
  // A member publishes the ID of its disk when it first starts.
  if (readContact(membership.contacts[self]).disk !== undefined) throw options.explain({ code: 'other-disk', self })

  const otherContacts = Object.entries(membership.contacts).filter(([id]) => id !== self)
  const introducers = Object.fromEntries(otherContacts)
  // During a change of voters (a joint membership), `outgoing` are the old voters. The new ones do not count yet.
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  return { cluster, self, introducers, voters }
}

interface SeedReport {
  /** The newest response on which at least `witnesses` seeds agree. */
  readonly newest: Introduction | undefined
  /** How many seeds must agree. It is more than one if members may be Byzantine. */
  readonly witnesses: number
  /** The member that `newest` has at this member's peer URL. */
  readonly self: NodeId | undefined
  /** A line for each seed that did not respond. */
  readonly failures: readonly string[]
  /** Names each seed's cluster, if it is unclear which of several clusters to join. */
  readonly conflict: readonly string[] | undefined
}

/** Asks each seed once for the cluster's membership. */
export async function askSeeds(discovery: Discovery): Promise<SeedReport> {
  const responses = await Promise.all(discovery.seeds.map(async (url) => ask(url, discovery.tls)))
  return reportOf(responses, discovery)
}

/** Chooses the cluster to join. `responses` has each seed's response, or the reason why there is none. */
export function reportOf(responses: readonly (Introduction | string)[], discovery: Discovery): SeedReport {
  const introductions = responses.filter((response) => typeof response === 'object')
  const failures = responses.filter((response) => typeof response === 'string')
  const witnesses = faultModels[discovery.engine].witnesses(discovery.seeds.length)
  const agreedResponses = saidBy(witnesses, introductions)

  // Each seed's cluster ID, by the seed's URL.
  const clusterAt = new Map<string | undefined, string>()
  for (const response of agreedResponses) {
    const seedUrl = discovery.seeds[responses.indexOf(response)]
    clusterAt.set(seedUrl, response.cluster)
  }

  // Keep the newest response for each cluster. `decided` is a commit index, so it is comparable only within a cluster.
  const oldestFirst = agreedResponses.toSorted((a, b) => a.decided - b.decided)
  const clusters = new Map(oldestFirst.map((response) => [response.cluster, response]))

  // After a recovery, seeds of the old and the new cluster may both respond. Drop the clusters that are known to be
  // old. If several remain, only one that is waiting for this member will do.
  const current = [...clusters.values()].filter((response) => !isSuperseded(response, clusterAt))
  const candidates =
    current.length > 1 ? current.filter((response) => isWaitingForThisMember(response, discovery)) : current
  const newest = candidates.length === 1 ? candidates[0] : undefined

  const isUnclear = newest === undefined && clusters.size > 1
  const conflict = isUnclear ? Array.from(clusterAt, ([url, cluster]) => `${url}: cluster ${cluster}`) : undefined
  return { newest, witnesses, failures, conflict, self: newest && memberAt(newest.membership, discovery) }
}

/** Whether one of the cluster's voters now belongs to another cluster, as it does after a recovery. */
function isSuperseded(
  { cluster, membership }: Introduction,
  clusterAt: ReadonlyMap<string | undefined, string>,
): boolean {
  const urls = membership.voters.flatMap((id) => readContact(membership.contacts[id]).peerUrls)
  return urls.some((url) => (clusterAt.get(url) ?? cluster) !== cluster)
}

/** Whether a member was added at this member's peer URL, and has not started yet. */
function isWaitingForThisMember({ membership }: Introduction, discovery: Discovery): boolean {
  const self = memberAt(membership, discovery)
  return (
    self !== undefined &&
    membership.learners.includes(self) &&
    readContact(membership.contacts[self]).disk === undefined
  )
}

/** Returns the member that has this process's peer URL. If several have it, `isSelf` decides. */
export function memberAt(membership: Membership, discovery: Pick<Discovery, 'peerUrl' | 'isSelf'>): NodeId | undefined {
  const candidates = membersOf(membership).filter((id) =>
    readContact(membership.contacts[id]).peerUrls.includes(discovery.peerUrl),
  )
  return candidates.find((id) => discovery.isSelf(id)) ?? candidates[0]
}

/** Returns the seed's response, or the reason why there is none. */
async function ask(url: string, tls: PeerTls | undefined): Promise<Introduction | string> {
  const address = addressIn(url)
  if (address === undefined) return `${url} is not an address`

  // A link that is too slow for this is too slow for the transport too.
  return askForIntroduction(address, defaultLimits.connectTimeout, tls).catch(
    (error: Error) => `${url}: ${error.message}`,
  )
}

/**
 * `isUsed` is true if the member has taken part in its cluster, or has a restored state. For a member that was added
 * later, `introducers` has the contacts (names and addresses) of the members that it knew when it joined.
 */
export type StoredIdentity = Identity & { readonly isUsed: boolean } & Pick<Peers, 'introducers'>

/** Returns the identity stored in a directory, or undefined if it has none. Throws if the directory is unusable. */
export async function storedIdentity({
  disk,
  checksum,
}: Pick<Ports, 'disk' | 'checksum'>): Promise<StoredIdentity | undefined> {
  const directory = new Directory(disk, checksum)
  const identity = await new Promise<Identity | Error | undefined>((resolve) => directory.readIdentity(resolve))
  if (isError(identity)) throw identity
  if (identity === undefined) return undefined

  const peers = await new Promise<Peers | Error | undefined>((resolve) => directory.readPeers(resolve))
  const fileNames = await new Promise<readonly string[] | Error>((resolve) => disk.list(resolve))

  // A member may vote only once the others have `confirmed` its disk, so an unconfirmed one has not taken part. A
  // directory that cannot be read counts as used: opening it will report what is wrong.
  const isUnused = peers !== undefined && 'confirmed' in peers && !peers.confirmed
  return {
    ...identity,
    introducers: peers !== undefined && 'introducers' in peers ? peers.introducers : {},
    isUsed: !isUnused || isError(fileNames) || fileNames.some((name) => name.startsWith('snapshot-')),
  }
}
