import { type Command, type Index, type NodeId, type ReadId, type SnapshotId, type Term } from '../../../core/index.ts'
import { declareCheck, InvariantWatcher, type Check, type ContestContext } from '../../../simulator/index.ts'
import { nothingUnwritten } from '../checks/durability-invariants.ts'
import type { RepairView } from '../checks/repair-view.ts'
import { DecidedMembership } from '../store/decided-membership.ts'
import { contestChecks } from './check-names.ts'
import type { Packet } from './contest-network.ts'
import { ContestReads } from './contest-reads.ts'
import type { Contestant, Reports } from './contestant.ts'
import type { ContestedEngine, ContestNode, Duty, MessageRules } from './contested-engine.ts'
import { DecidedLog } from './decided-log.ts'

/** What the referee sees of its contest. */
export interface Refereed<Message, Durable, Node> {
  readonly events: number
  member(id: NodeId): Contestant<Message, Durable, Node>
}

/** Checks the safety of a contest. The arena tells it of each event, and it passes that on to the checks. */
export class Referee<Message, Durable, State, Node extends ContestNode<State>> implements Reports<Message> {
  readonly log: DecidedLog
  readonly reads: ContestReads
  readonly memberships: DecidedMembership = new DecidedMembership()
  /** The message that an engine is handling. */
  cause: Message | undefined
  readonly rules: MessageRules<Message, Node>
  /** The duty that the current message creates, and what its receiver has said so far. */
  private owed: { readonly duty: Duty<Message>; readonly responses: Message[] } | undefined
  private readonly view: RepairView<State, Node>
  private readonly arena: Refereed<Message, Durable, Node>
  private readonly watcher: InvariantWatcher<Node>
  private readonly allowedCheck: Check
  private readonly durableCheck: Check

  constructor(
    engine: ContestedEngine<Message, Durable, State, Node>,
    arena: Refereed<Message, Durable, Node>,
    context: ContestContext,
  ) {
    this.rules = engine.messageRules()
    this.view = engine.view
    this.arena = arena
    this.log = new DecidedLog(context)
    this.allowedCheck = declareCheck(context, contestChecks.allowed)
    this.durableCheck = declareCheck(context, contestChecks.durable)
    for (const check of [this.allowedCheck, this.durableCheck]) check.markInForce()

    this.reads = new ContestReads(context, {
      event: () => arena.events,
      status: (id) => (arena.member(id).isUp ? arena.member(id).status : undefined),
      electorate: (id) => engine.tested.electorate?.(this.nodeOf(id)) ?? arena.member(id).status.membership,
    })
    this.watcher = new InvariantWatcher<Node>({
      invariants: [...engine.tested.invariants, ...engine.invariants, nothingUnwritten],
      goals: [],
      markInForce: (name) => void context.checks?.set(name, true),
      fail: (name, message) => context.violation(name, message),
    })
  }

  private nodeOf(id: NodeId): Node {
    return this.arena.member(id).observer.node
  }

  /** Called when a member has read its disk, just before its engine starts. */
  starting({ id }: Contestant<Message, Durable, Node>): void {
    this.log.starting(id)
    this.reads.starting(id)
  }

  delivering({ from, to, sentIn }: Packet<Message>, message: Message | undefined): void {
    this.cause = message
    this.rules.arriving?.(this.nodeOf(to))

    const duty = message === undefined ? undefined : this.rules.duty(this.nodeOf(to), message, from)
    this.owed = duty && { duty, responses: [] }
    this.reads.delivering(from, to, sentIn)
  }

  /** Called after each event at a member. */
  handled(member: Contestant<Message, Durable, Node>): void {
    const { id, observer, status } = member
    const { owed } = this
    this.cause = undefined
    this.owed = undefined
    if (owed?.duty.isMetBy(owed.responses) === false) this.allowedCheck.fail(`${id} does not ${owed.duty.text}`)

    this.reads.handled(id)
    if (!observer.changed()) return

    this.watcher.check(observer.node)
    this.log.handled(id, status)
    this.log.checkMembership(member)
    this.memberships.learnFrom(observer.known)
    this.checkCompleteness(member)
  }

  /** After a restore, the members elect the one whose log reaches furthest without a gap. */
  private checkCompleteness({ id, status, observer }: Contestant<Message, Durable, Node>): void {
    const { decided, completeThrough = 0 } = status

    for (let index = decided + 1; index <= completeThrough; index++) {
      if (this.view.entry(observer.node.state, index) === undefined)
        this.allowedCheck.fail(`${id} reports a complete log up to ${completeThrough}, but lacks entry ${index}`)
    }
  }

  said(from: NodeId, to: NodeId, message: Message): void {
    const { cause } = this
    const { isSyncSlow, electionTimer } = this.arena.member(from)
    this.owed?.responses.push(message)

    const violation = this.rules.allowed({ from: this.nodeOf(from), to, message, cause, isSyncSlow, electionTimer })
    if (violation !== undefined) this.allowedCheck.fail(`${from} ${violation}`)
  }

  departing(from: NodeId, to: NodeId, message: Message): void {
    const violation = this.rules.durable({ from: this.nodeOf(from), to, message })
    if (violation !== undefined) this.durableCheck.fail(`${from} ${violation}`)
  }

  decided(id: NodeId, index: Index, term: Term, command: Command | undefined): void {
    this.log.decided(id, index, term, command, this.arena.member(id).status)
  }

  installed(id: NodeId, snapshot: SnapshotId): void {
    this.log.installed(id, snapshot)
  }

  readable(id: NodeId, read: ReadId, index: Index): void {
    this.confirmsRead(id)
    this.reads.completed(id, read, index)
  }

  /** A leader knows what its predecessors have decided only once it has decided an entry of its own (Ongaro §6.4). */
  confirmsRead(id: NodeId): void {
    const { term, decided } = this.arena.member(id).status
    if (this.log.highestTermAt(decided) < term)
      this.allowedCheck.fail(`${id} confirms a read before it has decided an entry of its term ${term}`)
  }

  unreadable(_id: NodeId, read: ReadId): void {
    this.reads.failed(read)
  }
}
