import type { MembershipChange } from '../../../core/index.ts'
import type { Content } from '../../../protocols/pbft/index.ts'
import { commandWith } from '../forgery/payloads.ts'
import type { Arena } from './arena.ts'
import { consentTo } from './consents.ts'
import type { Replica } from './replica.ts'

/** Large enough to wait for a busy link. */
const largeRequestBytes = 5000

/** The requests, reads and membership changes of a contest. */
export class Clients {
  /** The changes that a quorum has yet to agree on. */
  private readonly changes: MembershipChange[]
  private lastRead = 0
  private readonly arena: Arena

  constructor(arena: Arena) {
    this.arena = arena
    this.changes = [...arena.conditions.changes]
  }

  /** Proposes a command. Returns false if the replica cannot take one now. */
  write(replica: Replica): boolean {
    const { hasLargeRequests } = this.arena.conditions
    return this.request(replica, 'operations', hasLargeRequests ? largeRequestBytes : 'write')
  }

  read(replica: Replica): void {
    const { arena } = this
    const read = ++this.lastRead
    arena.context.log?.(replica.id, `begins read ${read}`)

    replica.reads.set(read, Math.max(arena.votes.committedThrough, arena.history.decisions.length))
    arena.handle(replica, () => replica.engine.read(read))
  }

  /** Has the replica consent to the next membership change. Returns false if it need not or cannot. */
  consent(replica: Replica): boolean {
    const { history } = this.arena
    const [change] = this.changes
    if (change === undefined || history.hasConsented(replica.id, change)) return false
    return this.request(replica, 'contact', consentTo(change))
  }

  /** Starts the members that have been added, and moves on to the next change once this one is agreed. */
  administer(): void {
    const { arena } = this
    const { history } = arena
    for (const id of history.learners.keys()) if (!arena.replicas.has(id)) arena.add(id, [])

    // Consent that is given during a handover takes effect after it, unless the members withdraw it first.
    const [change] = this.changes
    if (change !== undefined && history.isAgreed(change)) this.changes.shift()
  }

  private request(replica: Replica, content: Content, payload: string | number): boolean {
    const { arena } = this
    const { id, engine } = replica
    // The forger uses up a faulty member's numbers too.
    const sequence = Math.max(replica.lastRequest, replica.state.lastExecuted[id] ?? 0) + 1
    const command = commandWith(id, sequence, payload)
    replica.lastRequest = sequence
    arena.recordSignature(replica, { type: 'request', command, content })

    let isAccepted = false
    arena.handle(replica, () => {
      isAccepted = content === 'contact' ? engine.publishContact(String(payload), sequence) : engine.propose(command)
    })
    if (!isAccepted) return false

    arena.context.log?.(id, `makes request ${sequence}: ${payload}`)
    replica.awaitedRequest = sequence
    return true
  }
}
