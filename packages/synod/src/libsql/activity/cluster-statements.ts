import { Malformed, membersOf, Rejected, Unknown, type NodeId } from '../../core/index.ts'
import { withResolvers } from '../../platform/with-resolvers.ts'
import type { RunningStatement, StatementActivity, StatementMonitor } from '../../replicate/admin/running-statements.ts'
import { nameIn, nameOf } from '../../replicate/base/names.ts'
import type { Replica } from '../../replicate/replica.ts'
import { decodeActivityMessage, encodeActivityMessage, isActivityMessage, type ActivityMessage } from './messages.ts'
import { OwnStatements, type OpenJobSource } from './own-statements.ts'

type Request = Exclude<ActivityMessage, { readonly type: 'statements' }>
type Statements = readonly RunningStatement[]

/** How long a peer may take to respond. */
const responseMs = 2000

/**
 * Lists and stops the statements of all members. An operator may reach only one of them, as through a load balancer, so
 * this one asks its peers. Nothing goes through the log, which may be what the statement holds up.
 */
export class ClusterStatements implements StatementMonitor {
  private readonly replica: Replica
  private readonly transactions: OpenJobSource
  private readonly own: OwnStatements
  /** The requests that peers have yet to answer, by their `call`. */
  private readonly awaited = new Map<number, (statements: Statements) => void>()
  /** The ID of the ticket that holds the write lock, and when this member first saw that. */
  private lastHolder: { readonly ticket: number; readonly since: number } | undefined

  constructor(replica: Replica, transactions: OpenJobSource) {
    const { signals } = replica
    this.replica = replica
    this.transactions = transactions
    this.own = new OwnStatements(replica, transactions)

    signals.applied.on(() => this.heldSince())
    signals.received.on(({ from, bytes }) => isActivityMessage(bytes) && this.received(from, bytes))
  }

  async activity(): Promise<StatementActivity> {
    const { writeLock, members } = this

    const lists = await Promise.all(members.map(async (id) => this.ask(id, { type: 'list', call: this.newCall() })))
    const statements = lists.flatMap((list) => list ?? []).toSorted((a, b) => b.seconds - a.seconds)
    const silentMembers = members.filter((_, at) => lists[at] === undefined).map((id) => this.nameOf(id))
    return { writeLock, statements, silentMembers }
  }

  async stop(id: string): Promise<RunningStatement | null> {
    const name = /^([\w.-]+):[\da-f]{8}$/.exec(id)?.[1]
    const owner = this.members.find((member) => this.nameOf(member) === name)
    if (owner === undefined) {
      const problem = "that is not the ID of one of this cluster's statements: copy it from `synod replicate status`"
      throw new Rejected(problem, { code: 'malformed' })
    }

    const stopped = await this.ask(owner, { type: 'stop', call: this.newCall(), id })
    if (stopped !== undefined) return stopped[0] ?? null

    const advice = 'check with `synod replicate status` whether the statement still runs'
    throw new Unknown(`member ${name} does not respond: ${advice}`, { code: 'timeout' })
  }

  private get members(): readonly NodeId[] {
    return membersOf(this.replica.local.status.membership)
  }

  private nameOf(id: NodeId): string {
    return nameOf(id, this.replica.local.status.membership)
  }

  // The write lock

  /** It comes from the log, so it also names a holder that does not respond. */
  private get writeLock(): StatementActivity['writeLock'] {
    const { local: member, machine } = this.replica
    const { holder } = machine.state.writeLock
    const heldBy = (id: NodeId, ms: number): StatementActivity['writeLock'] => ({
      member: this.nameOf(id),
      seconds: Math.round(ms) / 1000,
    })

    const since = this.heldSince()
    if (holder !== undefined && since !== undefined) return heldBy(holder.member, member.now() - since)

    // The only member of a cluster takes no ticket.
    const open = this.transactions.openJob
    return open === undefined ? null : heldBy(member.self, open.ms)
  }

  /** Notes a change of the lock's holder. Returns undefined if there is none. */
  private heldSince(): number | undefined {
    const { local: member, machine } = this.replica
    const { holder } = machine.state.writeLock

    if (holder?.id !== this.lastHolder?.ticket) this.lastHolder = holder && { ticket: holder.id, since: member.now() }
    return this.lastHolder?.since
  }

  // Requests

  /** It is random, so that a response to an earlier incarnation matches no request. */
  private newCall(): number {
    return Math.floor(this.replica.parts.host.random() * 2 ** 48)
  }

  /** Resolves with undefined if that member does not respond. */
  private async ask(id: NodeId, request: Request): Promise<Statements | undefined> {
    const { local: member, parts } = this.replica
    if (id === member.self) return this.perform(request)
    if (member.linkTo(id) === 'closed') return undefined

    const response = withResolvers<Statements | undefined>()
    const cancelTimer = parts.host.startTimer(responseMs, () => response.resolve(undefined))
    this.awaited.set(request.call, response.resolve)

    try {
      this.send(id, request)
      return await response.promise
    } finally {
      cancelTimer()
      this.awaited.delete(request.call)
    }
  }

  private perform(request: Request): Statements {
    return request.type === 'list' ? this.own.list() : this.own.stop(request.id)
  }

  private send(to: NodeId, message: ActivityMessage): void {
    const { local: member } = this.replica
    member.enter(() => member.sendToPeer(to, encodeActivityMessage(message)))
  }

  private received(from: NodeId, bytes: Uint8Array): void {
    try {
      const message = decodeActivityMessage(bytes)
      const { call } = message
      if (message.type === 'statements') return this.awaited.get(call)?.(message.statements)

      // The member is handling an event, and must not be called before that has ended.
      queueMicrotask(() => this.send(from, { type: 'statements', call, statements: this.perform(message) }))
    } catch (error) {
      if (!(error instanceof Malformed)) throw error

      const fields = { from: nameIn(from), why: error.message }
      this.replica.parts.log.warn('dropped a message about statements that cannot be read', fields)
    }
  }
}
