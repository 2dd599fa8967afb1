import { decodeUtf8, present, type Digest, type MembershipChange, type NodeId } from '../../../core/index.ts'
import { configurationOf } from '../../../protocols/pbft/configuration.ts'
import type { PbftOptions, Request, View } from '../../../protocols/pbft/index.ts'
import type { Sequence } from '../../../protocols/pbft/messages.ts'
import { Configuration } from './configuration.ts'
import { consentIn, consentTo } from './consents.ts'

/** What every honest replica must conclude from one decided request. */
export interface Decision {
  readonly digest: Digest
  /** False for the null request, a duplicate, and the request of a node that is not a member. */
  readonly takesEffect: boolean
  /** The membership after the request, as `membershipText` describes it. */
  readonly membership: string
}

/** Describes a membership, so that two can be compared and shown. `next` is a scheduled change of the voters. */
export function membershipText(
  voters: readonly NodeId[],
  learners: readonly NodeId[],
  next: { readonly at: Sequence; readonly voters: readonly NodeId[] } | undefined,
): string {
  const change = next === undefined ? '' : `, and [${next.voters.join(' ')}] after ${next.at}`
  return `voters [${voters.join(' ')}], learners [${learners.join(' ')}]${change}`
}

const votersMin = 4

/**
 * The one history that a contest's honest replicas must all execute, and the memberships that follow from it. This is
 * a second implementation of the rules under "Membership changes" in the protocol's README, and shares no code with
 * the engine's.
 */
export class DecidedHistory {
  /** The decision for sequence number n is at position n − 1. */
  readonly decisions: Decision[] = []
  /** By number. */
  readonly configurations: Configuration[]
  /** The members that have been removed, and may never return. */
  readonly removed: Set<NodeId> = new Set()
  /** For each learner, whether it becomes a voter with its first request. */
  readonly learners: Map<NodeId, boolean> = new Map()
  /** The voters that take over at the end of the current configuration. */
  private nextVoters: readonly NodeId[] | undefined
  private readonly lastExecuted = new Map<NodeId, number>()
  private readonly contacts = new Map<NodeId, string>()
  private readonly options: PbftOptions

  constructor(voters: readonly NodeId[], options: PbftOptions) {
    this.configurations = [new Configuration(voters, 0)]
    this.options = options
  }

  get current(): Configuration {
    return present(this.configurations.at(-1), 'there is always a configuration')
  }

  /** The configuration to which a view belongs. For an invented view beyond all of them, it is the current one. */
  configurationOf(view: View): Configuration {
    return this.configurations[configurationOf(view)] ?? this.current
  }

  primaryOf(view: View): NodeId {
    return this.configurationOf(view).primaryOf(view)
  }

  isMember(id: NodeId): boolean {
    return this.current.voters.includes(id) || this.learners.has(id) || this.nextVoters?.includes(id) === true
  }

  /** Whether the latest metadata of a quorum of the voters consents to this change. */
  isAgreed(change: MembershipChange): boolean {
    const { current } = this
    return current.count((id) => this.hasConsented(id, change)) >= current.quorum
  }

  hasConsented(id: NodeId, change: MembershipChange): boolean {
    return this.contacts.get(id) === consentTo(change)
  }

  /** Executes the next request. It is undefined for the null request. */
  append(digest: Digest, request: Request | undefined): void {
    const sequence = this.decisions.length + 1
    const takesEffect = request !== undefined && this.execute(request, sequence)
    if (sequence === this.current.until) this.handOver(sequence)

    const { voters, until } = this.current
    const next = this.nextVoters && { at: until, voters: this.nextVoters }
    const membership = membershipText(voters, [...this.learners.keys()].toSorted(), next)
    this.decisions.push({ digest, takesEffect, membership })
  }

  /** Returns whether the request takes effect. */
  private execute({ command, content }: Request, sequence: Sequence): boolean {
    const { origin } = command
    if (!this.isMember(origin) || command.sequence <= (this.lastExecuted.get(origin) ?? 0)) return false

    this.lastExecuted.set(origin, command.sequence)
    if (content === 'contact') this.contacts.set(origin, decodeUtf8(command.bytes))
    if (content === 'contact' || [...this.learners.values()].includes(true)) this.makeDueChanges(sequence)
    return true
  }

  private handOver(sequence: Sequence): void {
    const voters = present(this.nextVoters, 'a configuration ends only if the next voters are agreed')
    for (const id of this.current.voters) if (!voters.includes(id)) this.removed.add(id)

    this.configurations.push(new Configuration(voters, sequence))
    this.nextVoters = undefined
    this.makeDueChanges(sequence)
  }

  private makeDueChanges(sequence: Sequence): void {
    if (this.nextVoters !== undefined) return
    const { voters } = this.current

    const consents = voters.flatMap((id) => consentIn(this.contacts.get(id) ?? '') ?? [])
    const agreed = consents.find((change) => this.isAgreed(change))
    if (agreed !== undefined) this.apply(agreed, sequence)
    if (this.nextVoters !== undefined) return

    const ready = [...this.learners].flatMap(([id, isJoining]) => (isJoining && this.lastExecuted.has(id) ? [id] : []))
    for (const id of ready) this.learners.delete(id)
    if (ready.length > 0) this.schedule([...voters, ...ready], sequence)
  }

  /** Makes an agreed change, unless it is impossible. */
  private apply({ type, id }: MembershipChange, sequence: Sequence): void {
    const { voters } = this.current
    const isLearner = this.learners.has(id)

    if (type === 'addVoter' || type === 'addLearner') {
      if (!this.isMember(id) && !this.removed.has(id)) this.learners.set(id, type === 'addVoter')
    } else if (type === 'promote') {
      if (isLearner) this.learners.set(id, true)
    } else if (isLearner) {
      this.learners.delete(id)
      this.removed.add(id)
    } else if (voters.includes(id) && voters.length > votersMin) {
      const remaining = voters.filter((other) => other !== id)
      this.schedule(remaining, sequence)
    }
  }

  /** The new voters take over at the first checkpoint that no vote for the old ones can have passed. */
  private schedule(voters: readonly NodeId[], sequence: Sequence): void {
    const { checkpointInterval, window } = this.options
    this.current.until = Math.ceil((sequence + window) / checkpointInterval) * checkpointInterval
    this.nextVoters = voters.toSorted()
  }
}
