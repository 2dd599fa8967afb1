import { messageOf, type Hello, type Milliseconds } from '../../core/index.ts'
import { decide, type Decision, type Newcomer, type Responses, type Waiting } from './decision.ts'
import { noMarkYet } from './founding-mark.ts'
import { foundingList, type Answer, type EmptyPeer, type Question } from './messages.ts'
import { OldPeers } from './old-peers.ts'

/** What a discovery needs from its surroundings, which are either a real process or a simulation. */
export interface DiscoveryHost {
  /** Asks the process at this URL. Rejects with an error that says why there was no answer. */
  ask(url: string, question: Question): Promise<Answer>
  /** Rejects if the process is to stop. */
  sleep(duration: Milliseconds): Promise<void>
  /** Called after each round of questions that has led to no decision. */
  waiting(reason: string): void
  now(): Milliseconds
  /** The longest time between two attempts of a member to connect to a peer that is down. */
  readonly dialInterval: Milliseconds
  /** A text that no other process uses. */
  readonly token: string
}

/** The pause between two rounds of questions grows from the first value to the second while nothing changes. */
const shortestPause: Milliseconds = 25
const longestPause: Milliseconds = 500

/** Finds out how a process with an empty directory must start, and answers its peers meanwhile. */
export class Discovery {
  private readonly newcomer: Newcomer
  private readonly host: DiscoveryHost
  private readonly oldPeers: OldPeers
  private mark: string = noMarkYet

  constructor(newcomer: Newcomer, host: DiscoveryHost) {
    this.newcomer = newcomer
    this.host = host
    this.oldPeers = new OldPeers(newcomer, host.dialInterval)
  }

  /** Asks the listed peers until there is a decision. There is no time limit. */
  async run(): Promise<Decision> {
    const { newcomer, host } = this
    const { node: name, urls } = newcomer
    const { token } = host
    let cluster: string | undefined
    let lastReason: string | undefined
    let pause = shortestPause

    // A list of one has nobody to ask. If others have joined its former self, they dial within this time.
    if (Object.keys(urls).length === 1) await host.sleep(host.dialInterval)

    for (;;) {
      const responses = await askPeers(newcomer, host, { name, url: urls[name] ?? '', token, cluster })
      const decision = this.decideOn(responses)
      if (decision.type === 'found') this.mark = decision.mark
      if (decision.type !== 'wait') return decision

      cluster = decision.cluster
      pause = decision.reason === lastReason ? Math.min(2 * pause, longestPause) : shortestPause
      lastReason = decision.reason
      host.waiting(decision.reason)
      await host.sleep(pause)
    }
  }

  private decideOn(responses: Responses): Decision | Waiting {
    const decision = decide(this.newcomer, this.host.token, responses)
    if (decision.type !== 'found') return decision

    const reason = this.oldPeers.obstacle(this.host.now())
    return reason === undefined ? decision : { type: 'wait', reason }
  }

  /** Called when a member has dialed this process, which refuses it. */
  greeted(hello: Pick<Hello, 'from' | 'to' | 'contact'>): void {
    this.oldPeers.greeted(hello, this.host.now())
  }

  /** What the process answers its peers until its member has started. */
  answer(): EmptyPeer {
    const { node, engine, urls, hasConsent } = this.newcomer
    const list = foundingList(engine, urls)
    return { type: 'empty', name: node, disks: new Map(), list, isRestored: false, mark: this.mark, hasConsent }
  }
}

/** Asks each listed member except the asker once. */
export async function askPeers(
  { urls }: Pick<Newcomer, 'urls'>,
  host: Pick<DiscoveryHost, 'ask'>,
  question: Question,
): Promise<Responses> {
  const responseOf = async (name: string, url: string): Promise<Answer | string> => {
    const response = await host.ask(url, question).catch(messageOf)
    // If two names resolve to one process, its answer must not count for both.
    const isFromAnother = typeof response === 'object' && response.name !== name
    return isFromAnother ? `the process at ${url} is ${JSON.stringify(response.name)}: check \`members\`` : response
  }

  const peers = Object.entries(urls).filter(([name]) => name !== question.name)
  return new Map(await Promise.all(peers.map(async ([name, url]) => [name, await responseOf(name, url)] as const)))
}
