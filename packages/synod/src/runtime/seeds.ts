import { faultModels, type EngineName } from '../assembly/names/index.ts'
import { membersOf, type Introduction, type Membership, type NodeId } from '../core/index.ts'
import { addressIn, readContact } from '../member/index.ts'
import type { PeerSecurity } from './transport/tls-settings.ts'
import { askForIntroduction, saidBy } from './transport/introduction.ts'
import { defaultLimits } from './transport/limits.ts'

// A process that joins a running cluster asks some of its members, the seeds, which member it is. Each seed responds
// with an `Introduction`: the cluster's ID and membership, which includes each member's contact (the text with its name,
// URLs and disk ID). This file asks the seeds, and decides which response to believe.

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
  readonly tls: PeerSecurity | undefined
  /** Whether this ID is this process's own. It breaks the tie if a Byzantine member has published the same peer URL. */
  isSelf(id: NodeId): boolean
}

/** The result of asking each seed once. */
export interface SeedReport {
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

  // Which cluster each seed belongs to. `saidBy` returns the same objects, so a response's position gives its seed.
  const clusterIdByUrl = new Map<string | undefined, string>()
  for (const response of agreedResponses) {
    const seedUrl = discovery.seeds[responses.indexOf(response)]
    clusterIdByUrl.set(seedUrl, response.cluster)
  }

  const clusters = newestOfEachCluster(agreedResponses)
  const newest = chooseCluster(clusters, clusterIdByUrl, discovery)

  const isUnclear = newest === undefined && clusters.length > 1
  const conflict = isUnclear ? Array.from(clusterIdByUrl, ([url, cluster]) => `${url}: cluster ${cluster}`) : undefined
  const self = newest === undefined ? undefined : memberAt(newest.membership, discovery)
  return { newest, witnesses, failures, conflict, self }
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
 *
 * For example, the cluster "old" had the voters a and b, and "new" was recovered from a's data. The survivor b still
 * responds for "old", and lists a as a voter. But a responds for "new", so "old" is superseded.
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
export function isWaitingForThisMember({ membership }: Introduction, discovery: Discovery): boolean {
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
async function ask(url: string, tls: PeerSecurity | undefined): Promise<Introduction | string> {
  const address = addressIn(url)
  if (address === undefined) return `${url} is not an address`

  // The transport's own timeout is long enough: a link that is slower would be of no use to the member anyway.
  return askForIntroduction(address, defaultLimits.connectTimeout, tls).catch(
    (error: Error) => `${url}: ${error.message}`,
  )
}
