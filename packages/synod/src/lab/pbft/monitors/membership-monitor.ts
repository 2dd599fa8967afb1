import { membersOf, type Membership, type MembershipChange, type NodeId } from '../../../core/index.ts'
import { configurationOf } from '../../../protocols/pbft/configuration.ts'
import { decidedOf, quorumOf, type Durable, type Pbft, type SingleMessage } from '../../../protocols/pbft/index.ts'
import type { PbftState } from '../../../protocols/pbft/index.ts'
import type { Check } from '../../../simulator/index.ts'
import type { Monitor } from './monitor.ts'

export const membershipCheckName = 'members change only by consent, and one configuration is active at a time'

/** What the honest replicas of a run have done about their membership, across their restarts. */
export class MembershipHistory {
  /** The highest sequence number that each honest replica has ever decided. */
  readonly decided: Map<NodeId, number> = new Map()
  /** For each configuration, the highest sequence number that an honest replica has prepared in it. */
  readonly lastPrepared: Map<number, number> = new Map()
  /** The sequence number at which each former member was removed. */
  readonly removedAt: Map<NodeId, number> = new Map()
  /** The honest members that have signed a request. */
  readonly signers: Set<NodeId> = new Set()
}

/** What a `MembershipMonitor` needs from its run. */
interface Parts {
  readonly check: Check
  readonly history: MembershipHistory
  readonly liars: ReadonlySet<NodeId>
  /** Returns the newest configuration that has been on this replica's disk. */
  storedConfiguration(): number
}

/** The part of a replica's state that a membership change replaces. */
type Epoch = Pick<PbftState, 'membership' | 'replicas' | 'configuration' | 'seals'>

/**
 * Checks membership changes. A "configuration" is a numbered period with one set of voters.
 *
 * - A quorum has consented to each change, a new voter has caught up, and a former member never returns.
 * - A configuration begins only after a quorum has finished the previous one, and no vote or read crosses between them.
 * - A replica can prove each change in its log to a lagging peer.
 */
export class MembershipMonitor implements Monitor {
  private readonly pbft: Pbft
  private readonly parts: Parts
  private previous: Epoch
  /** Set if the next membership comes from a restart or a snapshot, and so is not one step from the previous one. */
  private isJumping = true
  /** The configuration of the latest read that a peer has asked about. */
  private askedConfiguration = 0

  constructor(pbft: Pbft, parts: Parts) {
    this.pbft = pbft
    this.parts = parts
    this.previous = pbft.state
  }

  private fail(problem: string): void {
    this.parts.check.fail(`${this.pbft.env.self} ${problem}`)
  }

  // Changes

  started(): void {
    this.isJumping = false
  }

  decided(sequence: number): void {
    const { decided } = this.parts.history
    const { self } = this.pbft.env
    decided.set(self, Math.max(sequence, decided.get(self) ?? 0))
  }

  reconfigured(): void {
    const { membership, replicas, configuration, seals } = this.pbft.state
    const { previous, isJumping } = this
    this.previous = { membership, replicas, configuration, seals }
    if (isJumping) return

    this.parts.check.markInForce()
    this.checkChange(previous.membership, membership)
    if (configuration !== previous.configuration) this.checkHandover(previous)
  }

  private checkChange(before: Membership, after: Membership): void {
    const { history, liars } = this.parts
    const sequence = decidedOf(this.pbft.state)
    const membersBefore = [...before.voters, ...before.learners]
    const membersAfter = [...after.voters, ...after.learners]

    for (const id of membersAfter.filter((member) => !membersOf(before).includes(member))) {
      this.checkConsent(after.joining.includes(id) ? 'addVoter' : 'addLearner', id)
      if ((history.removedAt.get(id) ?? Infinity) < sequence) this.fail(`adds ${id}, which was a member before`)
    }

    for (const id of membersBefore.filter((member) => !membersAfter.includes(member))) {
      this.checkConsent('remove', id)
      history.removedAt.set(id, sequence)
    }

    for (const id of before.learners) {
      if (after.joining.includes(id) && !before.joining.includes(id)) this.checkConsent('promote', id)
    }

    // A member signs its first request once it has caught up.
    for (const id of after.voters.filter((voter) => !before.voters.includes(voter))) {
      if (!history.signers.has(id) && !liars.has(id)) this.fail(`makes ${id} a voter before it has caught up`)
    }
  }

  private checkConsent(type: MembershipChange['type'], id: NodeId): void {
    const { state, options } = this.pbft
    const consenting = state.replicas.filter((voter) => {
      const consent = options.consentIn?.(state.membership.contacts[voter] ?? '')
      return consent?.type === type && consent.id === id
    })
    if (consenting.length < quorumOf(state))
      this.fail(`makes the change "${type} ${id}" with the consent of only ${consenting.length} voters`)
  }

  /** Called when the replica has finished the `ended` configuration, and has entered the next one. */
  private checkHandover(ended: Epoch): void {
    const { state, env } = this.pbft
    const { history, liars } = this.parts
    const end = state.since.sequence

    const hasFinished = (id: NodeId): boolean =>
      id === env.self || liars.has(id) || (history.decided.get(id) ?? 0) >= end
    const finished = ended.replicas.filter(hasFinished)
    if (finished.length < quorumOf(ended))
      this.fail(`begins a configuration after ${end}, which only ${finished.join(', ')} have decided`)

    const lastPrepared = history.lastPrepared.get(ended.configuration) ?? 0
    if (lastPrepared > end)
      this.fail(`begins a configuration after ${end}, but the old voters prepared ${lastPrepared}`)

    // A seal is the checkpoint that ended a configuration. A peer that replays this replica's log needs each of them.
    const lostSeal = ended.seals.find((seal) => seal.sequence >= state.compacted && !state.seals.includes(seal))
    if (lostSeal !== undefined) this.fail(`can no longer prove the change of voters at ${lostSeal.sequence}`)
  }

  proposed(_: number, __: unknown, isAccepted: boolean): void {
    const { state, env } = this.pbft
    const { signers } = this.parts.history
    if (!isAccepted || signers.has(env.self)) return
    signers.add(env.self)

    // Decisions in the log and stable checkpoints come with a quorum's signatures. A snapshot alone does not.
    const hasProof = state.log.length > 0 || state.stable.sequence >= decidedOf(state)
    const isLearner = !state.replicas.includes(env.self)
    if (isLearner && !hasProof) this.fail("reports that it has caught up, but has verified no quorum's signatures")
  }

  // Votes and reads

  persisted(record: Durable): void {
    if (record.type !== 'prepared') return

    const { lastPrepared } = this.parts.history
    const { view, sequence } = record.certificate
    const configuration = configurationOf(view)
    lastPrepared.set(configuration, Math.max(sequence, lastPrepared.get(configuration) ?? 0))
  }

  receiving(message: SingleMessage): void {
    this.isJumping = message.type === 'offer'
    if (message.type === 'askCommitted') this.askedConfiguration = message.configuration
  }

  received(message: SingleMessage, from: NodeId): void {
    const { state } = this.pbft
    this.isJumping = false
    if (!('view' in message) || configurationOf(message.view) === state.configuration) return

    const slot = 'sequence' in message ? state.slots[message.sequence] : undefined
    const stored = [slot?.prepares[from], slot?.commits[from], state.viewChanges[from], state.newView]
    if (stored.some((other) => other === message))
      this.fail(`counts a ${message.type} of view ${message.view} in configuration ${state.configuration}`)
  }

  sent({ type }: SingleMessage, isAhead: boolean): void {
    const { state } = this.pbft
    const { configuration, next, former } = state

    if (type === 'tellCommitted') {
      const hasEnded = next !== undefined && decidedOf(state) >= next.at
      if (hasEnded || this.askedConfiguration !== configuration)
        this.fail(`responds to a read in configuration ${this.askedConfiguration}, in which it does not vote`)
    }

    // During a handover, the peers take a status message as confirmation that its sender has stored the change.
    const confirmsHandover = type === 'status' && former !== undefined
    if (confirmsHandover && isAhead && this.parts.storedConfiguration() < configuration)
      this.fail(`confirms configuration ${configuration} before it is on disk`)
  }
}
