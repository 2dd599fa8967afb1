import { membersOf } from '../../core/index.ts'
import type { Replica } from '../replica.ts'
import { askPeers, type DiscoveryHost } from './discovery.ts'

/**
 * An initial member takes part only after all the others have accepted its disk. If the cluster has formed without it,
 * and has since replaced or removed one of them, it is _stranded_: it would wait for that peer forever.
 *
 * This asks the peers once, and halts a stranded member. Its next start then joins the cluster under a new ID.
 */
export async function haltIfStranded(
  { local, member, parts }: Replica,
  urls: Readonly<Record<string, string>>,
  host: Pick<DiscoveryHost, 'ask'>,
): Promise<void> {
  const isWaiting = (): boolean => local.isJoining
  if (!isWaiting()) return

  const { name } = parts.description
  const responses = await askPeers({ urls }, host, { name, url: urls[name] ?? '', token: '', cluster: undefined })
  const memberships = [...responses.values()].flatMap((response) => {
    const isMember = typeof response === 'object' && response.type === 'member'
    return isMember && response.introduction.cluster === member.options.cluster ? response.introduction.membership : []
  })

  // A member that has only just joined knows no membership yet.
  const memberLists = memberships.map(membersOf).filter((ids) => ids.length > 0)
  const gone = membersOf(member.status.membership).find((id) => memberLists.some((ids) => !ids.includes(id)))
  if (gone === undefined || !isWaiting()) return

  const remedy = parts.isRestored === true ? 'Start it again with an empty directory' : 'Start it again'
  const message =
    `the cluster has formed without ${name}, and its initial member ${gone} has since been replaced or removed. ` +
    `${remedy}, and it will join as a new member`
  parts.host.enter(() => local.halt({ code: 'incompatible', message }))
}
