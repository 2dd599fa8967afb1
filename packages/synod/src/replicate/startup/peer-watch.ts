import { membersOf, type Logger } from '../../core/index.ts'
import { startTimeout } from '../../platform/index.ts'
import type { PeerSecurity } from '../../runtime/index.ts'
import { nameOf } from '../base/names.ts'
import type { Replica } from '../replica.ts'
import { keepOneAdvice } from '../joining/decision.ts'
import { askPeers } from '../joining/discovery.ts'
import { askPeer } from '../joining/inquiries.ts'
import type { Answer, Question } from '../joining/messages.ts'
import { haltIfStranded } from './stranded-founder.ts'

interface PeerWatchParts {
  readonly urls: Readonly<Record<string, string>>
  readonly tls: PeerSecurity | undefined
  readonly log: Logger
}

/** The pause between two checks, in election timeouts. */
const pauseTimeouts = 10

/**
 * Asks the listed peers from time to time, to find two problems that no handshake would show:
 *
 * - This member is a stranded founder. It then halts.
 * - A name in `members` is a _stranger_: it is not a member, and its process has data of its own. No member connects to
 *   such a process, so two clusters would serve side by side. That is logged as an error.
 */
export function watchListedPeers(replica: Replica, { urls, tls, log }: PeerWatchParts): void {
  const { name } = replica.parts.description
  const stopping = new AbortController()
  const ask = async (url: string, question: Question): Promise<Answer> =>
    askPeer(url, question, { tls, signal: stopping.signal })
  const reported = new Set<string>()

  const check = async (): Promise<void> => {
    await haltIfStranded(replica, urls, { ask })

    const { membership } = replica.member.status
    const names = new Set(membersOf(membership).map((id) => nameOf(id, membership)))
    const unknown = Object.entries(urls).filter(([peer]) => !names.has(peer) && !reported.has(peer))

    const question = { name, url: urls[name] ?? '', token: '', cluster: undefined }
    const responses = await askPeers({ urls: Object.fromEntries(unknown) }, { ask }, question)
    for (const [peer, response] of responses) {
      if (typeof response === 'string' || !isStranger(response, replica)) continue

      reported.add(peer)
      log.error(
        `${peer} is listed in \`members\`, but belongs to another cluster, with data of its own. ${keepOneAdvice}`,
      )
    }

    if (!stopping.signal.aborted) timer = schedule(pauseTimeouts * replica.local.electionTimeout)
  }

  const schedule = (delay: number): NodeJS.Timeout => startTimeout(() => void check(), delay).unref()
  let timer = schedule(replica.local.electionTimeout)

  void replica.closed.finally(() => {
    stopping.abort()
    clearTimeout(timer)
  })
}

/** A process that runs on a copy of this member's directory is a stranger too, although its cluster has the same ID. */
function isStranger(answer: Answer, { member }: Replica): boolean {
  if (answer.type !== 'member') return false
  return answer.introduction.cluster !== member.options.cluster || answer.self === member.options.self
}
