import type { MembershipChange } from '../../../core/index.ts'
import type { Content } from '../../../protocols/pbft/index.ts'
import { commandWith } from '../forgery/payloads.ts'
import type { Arena } from './arena.ts'
import { expectNoFlaw } from './checks.ts'
import type { Setup } from './conditions.ts'
import { consentTo } from './consents.ts'
import { flawInPipelining } from './diligence.ts'
import type { Replica } from './replica.ts'

/** The requests, reads and membership changes of a contest. */
export class Clients {
  /** The changes that a quorum has yet to agree on. */
  private readonly changes: MembershipChange[]
  private lastRead = 0
  private readonly arena: Arena<Setup>
  /** What a command holds by default: a text, or a number of bytes. */
  private readonly payload: string | number

  constructor(arena: Arena<Setup>, payload: string | number) {
    this.payload = payload
    this.arena = arena
    this.changes = [...arena.conditions.changes]
  }

  get hasChangesLeft(): boolean {
    return this.changes.length > 0
  }

  /** Proposes a command. Returns false if the replica cannot take one now. */
  write(replica: Replica, payload: string | number = this.payload): boolean {
    return this.request(replica, 'operations', payload)
  }

  /** Publishes metadata that consents to nothing. Returns false if the replica cannot do so now. */
  publishAddress(replica: Replica): boolean {
    return this.request(replica, 'contact', 'address')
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

    const isPipelined = replica.state.waiting[id] !== undefined
    let isAccepted = false
    arena.handle(replica, () => {
      isAccepted = content === 'contact' ? engine.publishContact(String(payload), sequence) : engine.propose(command)
    })
    if (!isAccepted) return false

    arena.context.log?.(id, `makes request ${sequence}: ${payload}`)
    replica.awaitedRequest = sequence
    if (content === 'operations') replica.inFlight.push(sequence)

    // The forger may give one of a faulty member's numbers to another request, which would look like a skip here.
    if (isPipelined && !replica.isFaulty) {
      const flaw = flawInPipelining(replica, arena.now, arena.conditions.options.statusInterval)
      expectNoFlaw(arena.checks.progress, flaw, () => `${id} pipelines request ${sequence}`)
    }
    return true
  }
}
