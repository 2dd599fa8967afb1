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

/**
 * What a joining process needs in order to ask a running cluster for its own member ID. The operator has added the
 * member by its peer URL, so the process looks for that URL in the cluster's membership.
 */
export interface Discovery {
  readonly engine: EngineName
  /** This member's own peer URL. */
  readonly peerUrl: string
  /** The peer URLs of the members to ask, which are called seeds. */
  readonly seeds: readonly string[]
  readonly tls: PeerTls | undefined
  /** Whether this ID is this process's own. It breaks the tie if a Byzantine member has published the same peer URL. */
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

/** Why a member cannot join. Wherever `failures` appears, it has a line for each seed that did not respond. */
export type JoinFailure =
  | { readonly code: 'no-seeds' }
  /** Fewer than `witnesses` seeds gave the same response. */
  | { readonly code: 'no-agreement'; readonly failures: readonly string[]; readonly witnesses: number }
  | { readonly code: 'several-clusters'; readonly seeds: readonly string[] }
  /** The cluster has no member at this process's peer URL. */
  | { readonly code: 'not-added'; readonly failures: readonly string[]; readonly cluster: string }
  | { readonly code: 'other-engine'; readonly cluster: string; readonly protocol: string }
  /** The member has already started once, with another data directory. */
  | { readonly code: 'other-disk'; readonly self: NodeId }

/** Joining is retried, because seeds may still be starting, and may not all know of the new member yet. */
const joinTimeoutMs = 5000
const joinRetryMs = 200

/**
 * Decides at startup which member of which cluster this process is. Throws if the directory is unusable.
 *
 * - A member that has taken part in a cluster keeps the identity in its directory, whatever its settings say.
 * - Otherwise, an initial member takes its identity from its settings.
 * - A member that was added later asks the seeds on its first start. Each seed responds with an `Introduction`: the
 *   cluster's ID and membership, which includes each member's contact (the text with its name, URLs and disk ID).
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
    const report = await askSeeds(options)
    const { newest, self, failures } = report
    const isTimeUp = performance.now() > deadline

    if (newest !== undefined && self !== undefined) {
      // After a disaster recovery, the old cluster may still be running beside the recovered one, and both may list
      // this member. If only some seeds have responded, they may all belong to the old cluster. So this process joins
      // at once only if every seed has responded, or the cluster is clearly waiting for it. Otherwise it keeps asking,
      // and settles for this cluster when the time is up.
      const mayJoin = isTimeUp || failures.length === 0 || isWaitingForThisMember(newest, options)
      if (mayJoin) return joinAs(self, newest, options)
    }
    if (isTimeUp) throw options.explain(joinFailureOf(report))

    await new Promise<void>((resolve) => startTimeout(resolve, joinRetryMs))
  }
}

/** Says why the seeds' responses did not lead to a member ID. */
function joinFailureOf({ newest, failures, witnesses, conflict }: SeedReport): JoinFailure {
  if (conflict !== undefined) return { code: 'several-clusters', seeds: conflict }
  if (newest === undefined) return { code: 'no-agreement', failures, witnesses }
  return { code: 'not-added', failures, cluster: newest.cluster }
}

/** Checks that this process may join as the member `self`, and returns its identity. */
function joinAs(self: NodeId, introduction: Introduction, options: IdentityOptions): MemberIdentity {
  const { cluster, protocol, membership } = introduction
  if (protocol !== options.engine) throw options.explain({ code: 'other-engine', cluster, protocol })
  options.checkJoin(self, membership)

  // A member publishes the ID of its disk when it first starts. This process has a new directory, so if the cluster
  // already has a disk ID for the member, the member has run before with another directory.
  if (readContact(membership.contacts[self]).disk !== undefined) throw options.explain({ code: 'other-disk', self })

  // The other members' contacts let this member reach its peers until it has received the membership from them.
  const otherContacts = Object.entries(membership.contacts).filter(([id]) => id !== self)
  const introducers = Object.fromEntries(otherContacts)

  // The member also needs to know who votes at the moment. While the voters are being changed, the membership is
  // "joint": `outgoing` has the old voters, and `voters` has the new ones, which do not count yet.
  const voters = isJoint(membership) ? membership.outgoing : membership.voters
  return { cluster, self, introducers, voters }
}

/** The result of asking each seed once. */
interface SeedReport {
  /**
   * The most up-to-date response from the cluster to join. Undefined if too few seeds agree, or if there is a
   * `conflict`.
   */
  readonly newest: Introduction | undefined
  /** How many seeds must agree. It is more than one if members may be Byzantine. */
  readonly witnesses: number
  /** This process's member ID according to `newest`. Undefined if no member there has this process's peer URL. */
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

/**
 * Chooses the cluster to join. `responses` is in the order of `discovery.seeds`, and has a string with the reason for
 * each seed that did not respond.
 */
export function reportOf(responses: readonly (Introduction | string)[], discovery: Discovery): SeedReport {
  const introductions = responses.filter((response) => typeof response === 'object')
  const failures = responses.filter((response) => typeof response === 'string')

  // A Byzantine seed may lie, so a response counts only if enough seeds have given the same one.
  const witnesses = faultModels[discovery.engine].witnesses(discovery.seeds.length)
  const agreedResponses = saidBy(witnesses, introductions)

  const clusterIdByUrl = new Map<string | undefined, string>()
  for (const response of agreedResponses) {
    const seedUrl = discovery.seeds[responses.indexOf(response)]
    clusterIdByUrl.set(seedUrl, response.cluster)
  }

  const clusters = newestOfEachCluster(agreedResponses)
  const newest = chooseCluster(clusters, clusterIdByUrl, discovery)

  const isUnclear = newest === undefined && clusters.length > 1
  const conflict = isUnclear ? Array.from(clusterIdByUrl, ([url, cluster]) => `${url}: cluster ${cluster}`) : undefined
  return { newest, witnesses, failures, conflict, self: newest && memberAt(newest.membership, discovery) }
}

/**
 * Given one response from each cluster, returns that of the cluster to join, or undefined if there is no clear choice.
 * Normally there is only one cluster. After a disaster recovery, the old and the recovered one may both respond.
 */
function chooseCluster(
  clusters: readonly Introduction[],
  clusterIdByUrl: ReadonlyMap<string | undefined, string>,
  discovery: Discovery,
): Introduction | undefined {
  const remaining = clusters.filter((response) => !isSuperseded(response, clusterIdByUrl))
  if (remaining.length <= 1) return remaining[0]

  const waiting = remaining.filter((response) => isWaitingForThisMember(response, discovery))
  return waiting.length === 1 ? waiting[0] : undefined
}

/** Keeps one response for each cluster: the one with the highest commit index (`decided`). */
function newestOfEachCluster(responses: readonly Introduction[]): Introduction[] {
  const oldestFirst = responses.toSorted((a, b) => a.decided - b.decided)
  // A later entry of the map replaces an earlier one with the same key.
  const byCluster = new Map(oldestFirst.map((response) => [response.cluster, response]))
  return [...byCluster.values()]
}

/**
 * Whether this cluster has been replaced by another. The sign is that it lists a voter at some URL, but the seed at
 * that URL now responds with another cluster's ID.
 */
function isSuperseded(
  { cluster, membership }: Introduction,
  clusterIdByUrl: ReadonlyMap<string | undefined, string>,
): boolean {
  const voterUrls = membership.voters.flatMap((id) => readContact(membership.contacts[id]).peerUrls)
  return voterUrls.some((url) => clusterIdByUrl.has(url) && clusterIdByUrl.get(url) !== cluster)
}

/**
 * Whether the cluster has added a member at this process's peer URL that has not started yet. Such a member is still a
 * learner (it does not vote), and has not published a disk ID.
 */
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

  // The transport's own timeout is long enough: a link that is slower would be of no use to the member anyway.
  return askForIntroduction(address, defaultLimits.connectTimeout, tls).catch(
    (error: Error) => `${url}: ${error.message}`,
  )
}

export type StoredIdentity = Identity & {
  /** Whether the member has taken part in its cluster, or has a state that was restored from a backup. */
  readonly isUsed: boolean
} & Pick<Peers, 'introducers'>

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

  // A member may vote only after the others have confirmed its disk, which its `peers` file records. So a directory is
  // unused if that file says "not confirmed", and no snapshot was restored into it. If the file or the listing cannot
  // be read, the directory counts as used. Opening it will then report what is wrong.
  const isUnconfirmed = peers !== undefined && 'confirmed' in peers && !peers.confirmed
  const hasNoSnapshot = !isError(fileNames) && !fileNames.some((name) => name.startsWith('snapshot-'))
  const isUnused = isUnconfirmed && hasNoSnapshot

  // The contacts that an added member was told when it joined (see `joinAs`).
  const introducers = peers !== undefined && 'introducers' in peers ? peers.introducers : {}
  return { ...identity, introducers, isUsed: !isUnused }
}
