/**
 * Decides what a process with an empty directory does, given one answer from each listed peer. README.md has the
 * argument for these rules.
 *
 * @module
 */
import type { MemberIdentity } from '../../assembly/index.ts'
import type { EngineName } from '../../assembly/names/index.ts'
import { membersOf, type Introduction, type NodeId } from '../../core/index.ts'
import { diskIn, readContact, type Identity } from '../../member/index.ts'
import { addedIdentity } from '../../runtime/resolve-identity.ts'
import { reportOf } from '../../runtime/seeds.ts'
import { nameIn, nameOf } from '../base/names.ts'
import { consentAdvice } from '../base/consent-advice.ts'
import { agreedMark, newMark, noMarkYet } from './founding-mark.ts'
import { foundingList, type Answer, type EmptyPeer, type MemberPeer } from './messages.ts'
import { tokenIn } from './removed-names.ts'

/** The process that decides. */
export interface Newcomer {
  readonly node: string
  readonly engine: EngineName
  /** The peer URL of each listed member, by name. It includes `node`. */
  readonly urls: Readonly<Record<string, string>>
  /** Set if an earlier start has formatted the directory, but has never taken part in a cluster. */
  readonly unused: Identity | undefined
  /** Whether it may fill its directory before it founds a cluster, as an import does. */
  readonly canRestore: boolean
  /** Whether it has an archive, which may have the data of an earlier cluster. */
  readonly hasArchive: boolean
  /** Whether it may begin a new, empty history. */
  readonly hasConsent: boolean
}

export type Decision =
  /** Start as an initial member of a new cluster. With `needsData`, nobody has consented to an empty one. */
  | { readonly type: 'found'; readonly mark: string; readonly needsData?: true }
  /** Start as a member that the cluster has just added. */
  | { readonly type: 'join'; readonly identity: MemberIdentity }
  /** Start with the identity in the directory. */
  | { readonly type: 'resume' }

export interface Waiting {
  readonly type: 'wait'
  readonly reason: string
  /** The ID of the cluster whose leader the next questions ask to add this process. */
  readonly cluster?: string
}

/** Each peer's answer by its listed name, or a text that says why there was none. */
export type Responses = ReadonlyMap<string, Answer | string>

const recoveryPage = 'docs/replicate/troubleshooting.md#disaster-recovery-from-one-directory'

export function decide(newcomer: Newcomer, token: string, responses: Responses): Decision | Waiting {
  const answers = [...responses.values()].filter((response) => typeof response === 'object')
  const members = answers.filter((answer) => answer.type === 'member')
  if (members.length > 0) return decideToJoin(newcomer, token, members, responses)

  const emptyPeers = answers.filter((answer) => answer.type === 'empty')
  if (emptyPeers.length < responses.size)
    return wait(`a new cluster forms once every listed member answers that it is empty, but ${silencesIn(responses)}`)

  const obstacle = emptyPeers.map((peer) => obstacleToFounding(newcomer, peer)).find((text) => text !== undefined)
  if (obstacle !== undefined) return wait(obstacle)

  const decision = decideToFound(newcomer, token, emptyPeers)
  const isConsented = newcomer.hasConsent || emptyPeers.some((peer) => peer.hasConsent)
  if (isConsented) return decision

  // Only a look at the source or the archive shows whether the cluster would be empty.
  if (!newcomer.canRestore && !newcomer.hasArchive) return wait(consentAdvice())
  return decision.type === 'found' ? { ...decision, needsData: true } : decision
}

/** Only the first name of the list chooses a mark, so that the founders do not choose different ones. */
function decideToFound({ node, urls }: Newcomer, token: string, peers: readonly EmptyPeer[]): Decision | Waiting {
  const mark = agreedMark(peers)
  if (mark !== noMarkYet) return { type: 'found', mark }

  const [first] = Object.keys(urls).toSorted()
  if (node === first) return { type: 'found', mark: newMark(token) }
  return wait(`${first} has not chosen the new cluster's ID yet. If this lasts, its log says what it is waiting for`)
}

function wait(reason: string): Waiting {
  return { type: 'wait', reason }
}

function silencesIn(responses: Responses): string {
  const silences = [...responses].flatMap(([name, response]) =>
    typeof response === 'string' ? `${name} has not answered (${response})` : [],
  )
  return silences.join(', and ')
}

/** Says why this process and an empty peer would not end up in one cluster. */
function obstacleToFounding(newcomer: Newcomer, peer: EmptyPeer): string | undefined {
  const { node, engine, urls, unused, canRestore } = newcomer

  const list = foundingList(engine, urls)
  if (peer.list !== list)
    return `the members of a new cluster need the same \`members\` and \`engine\`, but ${peer.name} has ${peer.list}, and ${node} has ${list}`

  const knownDisk = peer.disks.get(node)
  if (knownDisk !== undefined && knownDisk !== unused?.diskId)
    return (
      `${peer.name} began to form a cluster with an earlier directory of ${node}, and has never taken part in it. Stop ` +
      `${peer.name}, move its directory away, and start it again`
    )

  if (peer.isRestored && !canRestore)
    return (
      `${peer.name} was restored from a backup for a new cluster of all listed members. Restore the same backup here, ` +
      `or restore ${peer.name} with only itself in \`members\`, so that the others can join it`
    )
  return undefined
}

function decideToJoin(
  newcomer: Newcomer,
  token: string,
  answering: readonly MemberPeer[],
  responses: Responses,
): Decision | Waiting {
  const members = answering.filter((peer) => !isLeftover(peer, answering))
  if (members.length === 0) return wait(`the listed members belong to different clusters with one ID. ${keepOneAdvice}`)

  const introduction = chooseCluster(newcomer, members)
  if (typeof introduction === 'string') return wait(introduction)

  const { cluster, protocol } = introduction
  if (protocol !== newcomer.engine)
    return wait(`the other members run ${protocol}, but \`engine\` is set to ${newcomer.engine}`)

  const peers = members.filter((peer) => peer.introduction.cluster === cluster)
  if (canResume(newcomer, introduction, peers)) return { type: 'resume' }

  const self = vacantId(newcomer, token, introduction, peers)
  if (self !== undefined) return { type: 'join', identity: addedIdentity(self, introduction) }

  const obstacle = peers.find((peer) => peer.obstacle !== undefined)?.obstacle
  return { type: 'wait', cluster, reason: obstacle ?? whyNoLeaderAnswers(newcomer, introduction, peers, responses) }
}

/**
 * Whether the peer is left over from an earlier cluster with the same ID. The sign is that one of its members now
 * answers with another disk.
 */
function isLeftover({ introduction }: MemberPeer, answering: readonly MemberPeer[]): boolean {
  return answering.some(({ self, introduction: own }) => {
    const recordedDisk = diskIn(introduction.membership.contacts, self)
    const actualDisk = diskIn(own.membership.contacts, self)
    const areBothKnown = recordedDisk !== undefined && actualDisk !== undefined
    return own.cluster === introduction.cluster && areBothKnown && recordedDisk !== actualDisk
  })
}

/** Returns the newest view of the cluster to join, or the reason why there is no clear choice. */
function chooseCluster({ engine, node, urls }: Newcomer, members: readonly MemberPeer[]): Introduction | string {
  for (const peer of members) {
    const isSameMember = (other: MemberPeer): boolean =>
      other.self === peer.self && other.introduction.cluster === peer.introduction.cluster
    const copy = members.find((other) => other !== peer && isSameMember(other))
    if (copy !== undefined) return `${peer.name} and ${copy.name} run on copies of one directory. ${keepOneAdvice}`
  }

  const seeds = members.map(({ name }) => urls[name] ?? '')
  const introductions = members.map(({ introduction }) => introduction)
  const discovery = { engine, seeds, peerUrl: urls[node] ?? '', tls: undefined, isSelf: () => false }
  const { newest } = reportOf(introductions, discovery)
  if (newest !== undefined) return newest

  const clusters = members.map(({ name, introduction }) => `${name} is in ${introduction.cluster}`)
  return `the listed members belong to different clusters (${clusters.join(', ')}). ${keepOneAdvice}`
}

export const keepOneAdvice =
  'Data is never merged: choose the members whose data you keep, and start the others with empty directories'

/** Whether the cluster has formed with this directory, whose process stopped just before it could take part. */
function canResume(
  { unused, node, urls }: Newcomer,
  { cluster, membership }: Introduction,
  peers: readonly MemberPeer[],
): boolean {
  if (unused?.cluster !== cluster) return false

  // An initial member needs all the others to accept its disk, which one that has been replaced cannot do.
  const neededIds = unused.self === node ? Object.keys(urls) : [unused.self]
  if (!neededIds.every((id) => membersOf(membership).includes(id))) return false

  const knownDisks = [diskIn(membership.contacts, unused.self), ...peers.map(({ disks }) => disks.get(unused.self))]
  return knownDisks.every((disk) => disk === undefined || disk === unused.diskId)
}

/**
 * Returns the ID of a member that was added for this process, at its own request or by an operator. That member is a
 * learner that has never started, so it has promised nothing.
 */
function vacantId(
  { node, urls }: Newcomer,
  token: string,
  { membership }: Introduction,
  peers: readonly MemberPeer[],
): NodeId | undefined {
  return membership.learners.find((id) => {
    const contact = membership.contacts[id]
    const { disk, peerUrls } = readContact(contact)
    const hasStarted = disk !== undefined || peers.some(({ disks }) => disks.has(id))
    const isForThisProcess = (tokenIn(contact) ?? token) === token
    return nameIn(id) === node && peerUrls.includes(urls[node] ?? '') && isForThisProcess && !hasStarted
  })
}

function whyNoLeaderAnswers(
  { node }: Newcomer,
  { membership }: Introduction,
  peers: readonly MemberPeer[],
  responses: Responses,
): string {
  const { voters } = membership
  const responding = voters.filter((id) => peers.some(({ self }) => self === id))
  const silences = silencesIn(responses)
  const details = silences === '' ? '' : `: ${silences}`

  if (2 * responding.length > voters.length) {
    const reason = `the cluster's leader has not answered yet${details}`

    // A newcomer does not ask its own name, so a leader with that name never answers.
    const isNameTaken = voters.some((id) => nameOf(id, membership) === node)
    if (!isNameTaken) return reason
    return `${reason}. If another process runs as ${node}, it may be the leader: stop it, or give this process another name`
  }

  const holders = peers.map(({ name }) => name).join(' and ')
  return (
    `the cluster of ${holders} needs a quorum to add this member, but only ${responding.length} of its ` +
    `${voters.length} voters answered with their data${details}. Start the missing voters with their directories. If ` +
    `those are lost, recover the cluster from a remaining one or from its archive, whichever is newer (${recoveryPage})`
  )
}
