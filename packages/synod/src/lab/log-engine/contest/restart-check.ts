import { choose, membersOf, simpleMembership, type Index, type NodeId, type RandomState } from '../../../core/index.ts'
import { declareCheck, type Check, type ContestContext } from '../../../simulator/index.ts'
import type { DecidedMembership } from '../store/decided-membership.ts'
import type { Challenger } from './challenger.ts'
import { contestChecks } from './check-names.ts'
import { Contestant, type Reports, type Surroundings } from './contestant.ts'
import type { ContestedEngine, ContestNode } from './contested-engine.ts'
import type { DecidedLog } from './decided-log.ts'
import { compareAfterRestart } from './restart-comparison.ts'

/** What the check needs from its contest. */
interface Parts<Message, Durable, State, Node extends ContestNode<State>> {
  readonly engine: ContestedEngine<Message, Durable, State, Node>
  readonly settings: unknown
  readonly stream: RandomState
  readonly log: DecidedLog
  readonly memberships: DecidedMembership
  readonly members: readonly { readonly id: NodeId }[]
  readonly challenger: Challenger<Message, Durable, State, Node>
}

/**
 * Starts a _double_ of a running member from a copy of its disk, and compares it with what is durable at the original.
 * That tries a restart at far more moments than the scheduler could afford, because the contest goes on undisturbed.
 *
 * From an intact copy, nothing may be missing, and no repair may begin or end. From a damaged one, the double must
 * either still have everything, or know that it needs a repair. Afterward, the double meets the challenger.
 */
export class RestartCheck<Message, Durable, State, Node extends ContestNode<State>> {
  private readonly parts: Parts<Message, Durable, State, Node>
  private readonly context: ContestContext
  private readonly check: Check
  /** The decided index that each member was asked to record, once that record is durable. */
  private readonly recordedDecided = new Map<NodeId, Index>()
  /** Each member's double is used again, which is cheaper than creating another. */
  private readonly doubles = new Map<NodeId, Contestant<Message, Durable, Node>>()

  constructor(parts: Parts<Message, Durable, State, Node>, context: ContestContext) {
    this.parts = parts
    this.context = context
    this.check = declareCheck(context, contestChecks.restart)
  }

  decidedIsDurable(id: NodeId, index: Index): void {
    this.recordedDecided.set(id, index)
  }

  damaged(id: NodeId): void {
    this.recordedDecided.delete(id)
  }

  tryRestart(original: Contestant<Message, Durable, Node>): void {
    const { engine, stream, log, memberships, members, challenger } = this.parts
    const { id } = original
    const double = this.stoppedDoubleOf(id)
    double.disk.copyFrom(original.disk)

    const isDamaged = choose(stream, 3) === 0
    const loss = isDamaged ? double.disk.loseRecords(stream) : 'loses nothing'
    this.context.log?.(id, `is copied, and the copy ${loss}`)
    double.recover()
    if (choose(stream, 4) === 0) return this.checkSalvage(original.observer.node, double, isDamaged)

    const { committedMembership } = double.status
    double.engine.start()
    log.checkMembership(double)

    this.check.markInForce()
    // A member connects to its peers before it starts its engine, and would take those that then vanish for removed.
    const remaining = membersOf(double.status.committedMembership)
    const actual = membersOf(memberships.newest ?? simpleMembership([]))
    const vanished = membersOf(committedMembership).find((peer) => !remaining.includes(peer) && actual.includes(peer))
    if (vanished !== undefined && !double.status.repairing)
      this.check.fail(`if ${id} restarts and ${loss}, it takes ${vanished} for removed`)

    // The proof that an earlier repair is complete may have been in a segment that is deleted.
    const mayLackProof = original.hasNeededRepair && original.disk.hasDeletedSegments
    const after = double.observer.node.state
    const mayHaveLostRecords = isDamaged || mayLackProof
    const recordedDecided = mayHaveLostRecords ? 0 : (this.recordedDecided.get(id) ?? 0)
    const violation =
      compareAfterRestart(engine.view, original.observer.node, { after, mayHaveLostRecords, recordedDecided }) ??
      (isDamaged ? undefined : this.compareRepairs(original, after))
    if (violation !== undefined) this.check.fail(`if ${id} restarts and ${loss}, it ${violation}`)

    const peers = members.map((member) => member.id).filter((peer) => peer !== id)
    if (peers.length > 0) challenger.challenge(double, peers)
  }

  private stoppedDoubleOf(id: NodeId): Contestant<Message, Durable, Node> {
    const { engine, settings } = this.parts
    const double =
      this.doubles.get(id) ??
      new Contestant(id, engine.tested.observe(id, settings), simpleMembership([]), this.surroundings())
    this.doubles.set(id, double)

    double.crash()
    return double
  }

  /** A disaster recovery takes the entries from one disk. They must continue its snapshot without a gap. */
  private checkSalvage({ id, durable }: Node, double: Contestant<Message, Durable, Node>, isDamaged: boolean): void {
    const { engine } = this.parts
    const { view } = engine
    const salvaged = double.engine.salvage?.()
    if (salvaged === undefined || isDamaged || view.stage(durable) !== 'intact') return

    const base = double.status.snapshot?.index ?? 0
    const through = base + salvaged.commands.length
    for (let index = Math.max(base, view.compacted(durable)) + 1; index <= through; index++) {
      if (view.entry(durable, index) === undefined) this.check.fail(`a salvage of ${id} goes past the gap at ${index}`)
    }

    const violation = engine.whyNoSalvage?.(durable, through)
    if (violation !== undefined) this.check.fail(`a salvage of ${id} ${violation}`)
  }

  /** A repair that goes on after a restart still knows how far the lost log has reached. */
  private compareRepairs(original: Contestant<Message, Durable, Node>, after: State): string | undefined {
    const { view } = this.parts.engine
    const isOnDisk = original.disk.queued.length === 0
    const lostBefore = view.lostThrough(original.observer.node.state)
    const lostAfter = view.lostThrough(after)
    if (!isOnDisk || lostBefore === undefined || lostAfter === undefined) return undefined

    return lostAfter < lostBefore ? `forgets that its log has reached ${lostBefore}` : undefined
  }

  /** Nothing that a double does has an effect. Its decisions must only agree with those of the real members. */
  private surroundings(): Surroundings<Message> {
    const { stream, log, challenger } = this.parts
    const ignore = (): void => undefined
    const reports: Reports<Message> = {
      decided: (id, index, term, command) => log.confirm(id, index, term, command),
      said: (_from, to, message) => challenger.said(to, message),
      installed: ignore,
      readable: ignore,
      unreadable: ignore,
    }
    const nothing = (): number => 0
    return {
      stream,
      now: 0,
      reports,
      isSyncAlwaysSlow: false,
      transmit: ignore,
      lifeOf: nothing,
      roundTrip: nothing,
      backlog: nothing,
    }
  }
}
