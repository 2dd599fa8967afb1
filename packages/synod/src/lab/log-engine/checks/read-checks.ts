import { overlay, voteResult, type Electorate, type EngineStatus, type FaultModel } from '../../../core/index.ts'
import type { Index, NodeId, ReadId, Term } from '../../../core/index.ts'
import { declareCheck, type Check, type CheckContext } from '../../../simulator/index.ts'
import type { MemberEnvironment } from '../engine-observer.ts'
import { ReadWitnesses } from './read-witnesses.ts'
import { checkNames } from './store-checks.ts'

/** What the checks need from their run. */
export interface ReadChecksContext extends CheckContext {
  readonly faultModel: FaultModel
  /** The Byzantine members. Their reads and decisions are not checked. */
  readonly liars: ReadonlySet<NodeId>
  /** The number of the current event. The simulator numbers its events in order, so this serves as the time. */
  event(): number
  /** Returns undefined unless the member's engine is running. */
  status(id: NodeId): EngineStatus | undefined
  /** The voters whose quorum confirms a read at this member now. */
  electorate(id: NodeId): Electorate
}

/** A read that a member has accepted, and has neither served nor failed. */
export interface OpenRead {
  readonly member: NodeId
  /** The highest index that any member had decided when the read arrived. */
  readonly decided: Index
  /** The members that have heard of the read (its "witnesses"), and who knows of them. `ReadChecks` has an example. */
  readonly witnesses: ReadWitnesses
  /** For each witness, the lowest term in which it has been since it became one. */
  readonly terms: Map<NodeId, Term>
}

/** A member's progress at the moment when it serves a read. */
export interface Serving {
  /** The highest read index that the member has been given. A read is served once its read index is applied. */
  readonly readIndex: Index
  readonly applied: Index
}

/**
 * Checks the two conditions of a linearizable read (Ongaro's dissertation, §6.4), whenever a simulated member serves
 * one:
 *
 * 1. The read index covers everything that was decided when the read arrived.
 * 2. The read was "confirmed": a quorum was heard from after the read arrived.
 *
 * A read that breaks a condition returns stale data only if other faults coincide, so the clients' history would rarely
 * reveal it.
 *
 * For the second condition, the checks trust none of the engine's counters, and follow the messages themselves. A
 * member is a "witness" of a read once any chain of messages leads to it from the read's arrival. For example, with the
 * voters a, b and c:
 *
 *     A read arrives at the leader a.   a is the first witness.
 *     a sends any message to b.         b is a witness too.
 *     b sends any message to a.         a "knows" the witnesses a and b. That is a quorum: the read is confirmed at a.
 *     a sends any message to c.         The read is confirmed at c too.
 */
export class ReadChecks {
  private readonly context: ReadChecksContext
  private readonly indexCheck: Check
  private readonly quorumCheck: Check
  /** The open reads that are not confirmed at their own member yet. Nothing more needs to be known about the others. */
  private readonly unconfirmed = new Set<OpenRead>()
  /** The highest index that any honest member has ever decided. */
  private highestDecided: Index = 0

  constructor(context: ReadChecksContext) {
    this.context = context
    this.indexCheck = declareCheck(context, checkNames.readIndex)
    this.quorumCheck = declareCheck(context, checkNames.readQuorum)
  }

  /** Called when a member starts. It forgets the reads of the member's previous process. */
  started(id: NodeId): void {
    for (const read of this.unconfirmed) if (read.member === id) this.unconfirmed.delete(read)
  }

  /** Called when a client's read arrives at a member. Pass the result to `served` or `failed`. */
  arrived(id: NodeId): OpenRead {
    const witnesses = new ReadWitnesses(id, this.context.event())
    const read: OpenRead = { member: id, decided: this.highestDecided, witnesses, terms: new Map() }
    this.unconfirmed.add(read)
    this.observe(id)
    return read
  }

  failed(read: OpenRead): void {
    this.unconfirmed.delete(read)
  }

  /** Called before `to` handles a frame (a network message) that `from` sent during the event number `sent`. */
  delivered(from: NodeId, to: NodeId, sent: number): void {
    if (this.unconfirmed.size === 0) return

    const now = this.context.event()
    for (const read of this.unconfirmed) {
      read.witnesses.delivered(from, to, sent, now)
      if (read.witnesses.knowsConfirmation(read.member)) this.unconfirmed.delete(read)
    }

    // Observe the receiver before it handles the frame. The frame may confirm a read, and also end the receiver's
    // leadership or change its voters.
    this.observe(to)
  }

  /**
   * Wraps an engine's environment, so that the engine is also observed when it calls `readable` to confirm a read.
   * Observing it at the end of the event could be too late, because its voters may change within the same event.
   */
  watching<Message, Durable>(env: MemberEnvironment<Message, Durable>): MemberEnvironment<Message, Durable> {
    const readable = (id: ReadId, index: Index): void => {
      this.observe(env.self)
      env.readable(id, index)
    }
    return overlay(env, { readable })
  }

  /**
   * Called after each event at a member. It records the member's decided index and term. If the member now knows
   * enough witnesses of an open read, it marks that read as confirmed at the member.
   */
  observe(id: NodeId): void {
    const status = this.context.status(id)
    if (status === undefined) return
    if (!this.context.liars.has(id)) this.highestDecided = Math.max(this.highestDecided, status.decided)

    for (const read of this.unconfirmed) {
      const { witnesses, terms } = read
      const isWitness = witnesses.hasHeard(id)
      if (!isWitness || witnesses.knowsConfirmation(id)) continue

      terms.set(id, Math.min(status.term, terms.get(id) ?? Infinity))
      if (this.canConfirm(read, id, status)) witnesses.confirm(id, this.context.event())
    }
  }

  /** Checks both conditions for a read that its member is about to serve. */
  served(read: OpenRead, { readIndex, applied }: Serving): void {
    const { member, decided, witnesses } = read
    this.observe(member)
    this.unconfirmed.delete(read)

    // Byzantine members are not checked. Neither is a process that a power cut has ended in the middle of this event,
    // because no client gets the rest of its responses.
    if (this.context.liars.has(member) || this.context.status(member) === undefined) return

    // Condition 1. `markInForce` tells the simulator that this run has put a check to the test.
    this.indexCheck.markInForce()
    if (Math.min(readIndex, applied) < decided) {
      const whatHappened = `${member} served a read with read index ${readIndex}, after applying ${applied}`
      this.indexCheck.fail(`${whatHappened}, but ${decided} was decided before the read arrived`)
      return
    }

    // Condition 2. A single voter is its own quorum, so its reads do not put this check to the test.
    if (this.context.electorate(member).voters.length > 1) this.quorumCheck.markInForce()
    if (!witnesses.knowsConfirmation(member)) {
      const heard = witnesses.knownTo(member).join(', ')
      const whatHappened = `${member} served a read that no quorum had confirmed`
      this.quorumCheck.fail(`${whatHappened}: since it arrived, ${member} has heard only of ${heard}`)
    }
  }

  /** With crash faults, the leader confirms a read. With Byzantine faults, the member that serves it does. */
  private canConfirm(read: OpenRead, id: NodeId, status: EngineStatus): boolean {
    if (this.context.faultModel.isByzantine) return id === read.member && this.hasHeardEnoughReplicas(read)
    return status.leading && this.hasHeardMajority(read, id, status.term)
  }

  /**
   * Whether the leader has heard from a majority that was still in its term, or an earlier one, after the read arrived.
   * A later leader needs the votes of a majority in a later term, so none can have existed at the read's arrival.
   */
  private hasHeardMajority({ witnesses, terms }: OpenRead, leader: NodeId, term: Term): boolean {
    // Treat each such witness as a vote, so that `voteResult` can apply the rules for quorums.
    const votes: Record<NodeId, boolean> = {}
    for (const id of witnesses.knownTo(leader)) votes[id] = (terms.get(id) ?? Infinity) <= term

    return voteResult(this.context.electorate(leader), votes) === 'won'
  }

  /** With Byzantine faults, the members that were heard must share an honest one with every quorum. */
  private hasHeardEnoughReplicas({ member, witnesses }: OpenRead): boolean {
    const { faultModel, liars } = this.context
    const { voters } = this.context.electorate(member)
    const known = witnesses.knownTo(member)
    // Byzantine members count as heard, because they may respond before they are asked.
    const heard = voters.filter((id) => known.includes(id) || liars.has(id))

    // Among n voters, two sets of sizes h and q share at least h + q - n members.
    const sharedWithAnyQuorum = heard.length + faultModel.quorum(voters.length) - voters.length
    // This is f + 1, one more than can be Byzantine. Despite its name, it is unrelated to the witnesses of a read.
    const enoughForOneHonest = faultModel.witnesses(voters.length)
    return sharedWithAnyQuorum >= enoughForOneHonest
  }
}
