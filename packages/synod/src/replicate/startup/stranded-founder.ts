import { membersOf } from '../../core/index.ts'
import type { Replica } from '../replica.ts'
import { initialIdentity } from '../setup/identity.ts'
import { askPeers, type DiscoveryHost } from '../joining/discovery.ts'
import { agreedMark, markIn, withMark } from '../joining/founding-mark.ts'
import { foundingList, type Answer } from '../joining/messages.ts'

type Urls = Readonly<Record<string, string>>

/**
 * An initial member takes part only after all the others have accepted its disk. It is _stranded_ if that will never
 * happen: the cluster has formed without it, and has since lost one of them, or they have settled on another ID.
 *
 * This asks the peers once, and halts a stranded member. Its next start then decides again how to proceed.
 */
export async function haltIfStranded(replica: Replica, urls: Urls, host: Pick<DiscoveryHost, 'ask'>): Promise<void> {
  const { local, parts } = replica
  const isWaiting = (): boolean => local.isJoining
  if (!isWaiting()) return

  const { name } = parts.description
  const responses = await askPeers({ urls }, host, { name, url: urls[name] ?? '', token: '', cluster: undefined })
  const answers = [...responses.values()].filter((response) => typeof response === 'object')

  const message = whyPeerIsGone(replica, answers) ?? whyIdIsOutdated(replica, urls, answers)
  if (message === undefined || !isWaiting()) return
  parts.host.enter(() => local.halt({ code: 'incompatible', message }))
}

function whyPeerIsGone({ member, parts }: Replica, answers: readonly Answer[]): string | undefined {
  const memberships = answers.flatMap((answer) => {
    const isMember = answer.type === 'member' && answer.introduction.cluster === member.options.cluster
    return isMember ? answer.introduction.membership : []
  })

  // A member that has only just joined knows no membership yet.
  const memberLists = memberships.map(membersOf).filter((ids) => ids.length > 0)
  const gone = membersOf(member.status.membership).find((id) => memberLists.some((ids) => !ids.includes(id)))
  if (gone === undefined) return undefined

  const remedy = parts.isRestored === true ? 'Start it again with an empty directory' : 'Start it again'
  return (
    `the cluster has formed without ${parts.description.name}, and its initial member ${gone} has since been ` +
    `replaced or removed. ${remedy}, and it will join as a new member`
  )
}

/** Founders can end up with different IDs if one of them has restarted while they decided. */
function whyIdIsOutdated({ member, parts }: Replica, urls: Urls, answers: readonly Answer[]): string | undefined {
  // A directory with restored data keeps its ID, so a restart would not help.
  if (parts.isRestored === true) return undefined

  const { cluster } = member.options
  const { engine, description } = parts
  const { name } = description
  const message = `${name} has not taken part in a cluster yet, and its peers have settled on another cluster ID. Start it again`

  const peerClusters = answers.flatMap((answer) => (answer.type === 'member' ? answer.introduction.cluster : []))
  if (peerClusters.length > 0) return peerClusters.includes(cluster) ? undefined : message

  const list = foundingList(engine, urls)
  const founders = answers.filter((answer) => answer.type === 'empty').filter((peer) => peer.list === list)
  if (founders.length === 0) return undefined

  const mark = agreedMark([{ name, mark: markIn(cluster) }, ...founders])
  const derivedId = initialIdentity({ node: name, engine, urls, publicKeys: undefined }).cluster
  return withMark(derivedId, mark) === cluster ? undefined : message
}
