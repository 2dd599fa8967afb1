import { present, type Command, type Index, type NodeId, type ReadId } from '../../../core/index.ts'
import { firstViewOf } from '../../../protocols/pbft/configuration.ts'
import {
  decidedOf,
  digestOf,
  nullRequest,
  type Durable,
  type PbftState,
  type Proposal,
  type SingleMessage,
} from '../../../protocols/pbft/index.ts'
import type { Sequence, Signed, Snapshot, StableCheckpoint } from '../../../protocols/pbft/messages.ts'
import { entryAt } from '../../../protocols/pbft/state.ts'
import type { Claim } from '../forgery/claims.ts'
import { contestDigests } from '../forgery/payloads.ts'
import { expectNoFlaw, pbftContestGoals } from './checks.ts'
import { membershipText } from './decided-history.ts'
import type { Flaw } from './evidence.ts'
import type { ObservedContest } from './observed-contest.ts'
import type { Replica } from './replica.ts'
import { messageText } from './vote-referee.ts'

/** Checks what the honest replicas come to believe: the proofs that they accept, and what they conclude from them. */
export class AcceptanceReferee {
  /** The highest configuration that an honest replica has entered, and the highest whose handover one has ended. */
  private entered = 0
  private handedOver = 0
  /** For each replica that has lost records: its last request before that, and where a later one was first decided. */
  private readonly repairs = new Map<NodeId, { readonly lastRequest: number; decidedAt?: Proposal }>()
  private readonly contest: ObservedContest

  constructor(contest: ObservedContest) {
    this.contest = contest
  }

  private expectGenuine({ id }: Replica, what: string, flaw: Flaw): void {
    expectNoFlaw(this.contest.checks.proofs, flaw, () => `${id} accepts ${what}`)
  }

  /** Checks the proof in a record that the replica writes. `configuration` was its own when the event began. */
  persisted(replica: Replica, record: Durable, configuration: number): void {
    const { evidence } = this.contest
    if (record.type === 'prepared')
      this.expectGenuine(replica, 'a prepared certificate', evidence.flawInPrepared(record.certificate))
    else if (record.type === 'viewChange')
      this.expectGenuine(replica, 'its own view-change message', evidence.flawInViewChange(record.viewChange))
    else if (record.type === 'newView')
      this.expectGenuine(replica, `view ${record.newView.view}`, evidence.flawInNewView(record.newView))
    else if (record.type === 'stable') this.checkStable(replica, record.stable, configuration)
    else if (record.type === 'snapshot') this.checkSnapshot(replica, record.snapshot, configuration)
    else if (record.type === 'repaired')
      expectNoFlaw(this.contest.checks.allowed, this.flawInRepair(replica), () => `${replica.id} ends its repair`)
  }

  private checkStable(replica: Replica, stable: StableCheckpoint, configuration: number): void {
    const { evidence, history } = this.contest
    const flaw = evidence.flawInStable(stable, history.configurationOf(firstViewOf(configuration)))
    this.expectGenuine(replica, `checkpoint ${stable.sequence} as stable`, flaw)
  }

  private checkSnapshot(replica: Replica, snapshot: Snapshot, configuration: number): void {
    const { evidence, history, context } = this.contest
    const what = `snapshot ${snapshot.id.index}`
    this.expectGenuine(replica, what, evidence.flawInSnapshot(snapshot))

    const isInstalled = snapshot.id.index > replica.applied
    if (isInstalled && snapshot.executed.configuration > configuration) context.reach(pbftContestGoals.installed)

    // A replica discards requests for a snapshot of its own only if it can prove that snapshot to a lagging peer.
    if (!isInstalled)
      this.expectGenuine(
        replica,
        what,
        evidence.flawInAttestations(snapshot, history.configurationOf(replica.state.view)),
      )
  }

  /** Checks what the replica keeps in memory of a forged message that it has just received. */
  received(replica: Replica, from: NodeId, message: SingleMessage): void {
    const flaw = this.flawInKept(replica.state, from, message)
    expectNoFlaw(this.contest.checks.proofs, flaw, () => `${replica.id} accepts ${messageText(message)} from ${from}`)
  }

  private flawInKept(state: PbftState, from: NodeId, message: SingleMessage): Flaw {
    const { evidence, context } = this.contest

    if (message.type === 'viewChange' && state.viewChanges[message.signer] === message) {
      if (message.prepared.length > 0) context.reach(pbftContestGoals.forgedProof)
      return evidence.flawInViewChange(message)
    }
    if (message.type === 'request') {
      const { origin } = message.command
      const pending = [state.waiting[origin], ...(state.queues?.[origin] ?? [])]
      const kept = pending.find((other) => other?.request.command === message.command)
      return kept && evidence.flawInRequest(kept.request)
    }
    if (message.type === 'offer') {
      const flaws = Object.values(state.confirmed).map(
        (snapshot) => evidence.flawInSnapshot(snapshot) ?? flawInAge(state, snapshot),
      )
      return flaws.find(Boolean)
    }
    if (message.type === 'vouch') {
      const own = [...state.taking, ...state.taken].find(({ snapshot }) => snapshot.id.index === message.index)
      const others = Object.entries(own?.vouchers ?? {}).filter(([signer]) => state.replicas.includes(signer))
      const flaws = others.map(([signer, { digest, signature }]) =>
        this.flawInVote(state, { ...message, digest }, { signer, signature }),
      )
      return flaws.find(Boolean)
    }

    if (!('signature' in message && 'sequence' in message)) return undefined
    const { proposed, accepted, prepares, commits } = state.slots[message.sequence] ?? {}
    const votes = [proposed, accepted, prepares?.[from], commits?.[from], state.checkpoints[message.sequence]?.[from]]
    const vote = { signer: from, signature: message.signature }
    return votes.includes(message) ? this.flawInVote(state, message, vote) : undefined
  }

  private flawInVote({ view }: PbftState, claim: Claim, vote: Signed): Flaw {
    const { evidence, history } = this.contest
    return evidence.flawInVotes(claim, [vote], history.configurationOf(view), 1)
  }

  // Decisions

  /** Checks a decision that the replica reports to its state machine. */
  decided(replica: Replica, sequence: Sequence, command: Command | undefined): void {
    const { id, state, applied } = replica
    const { evidence, history, checks } = this.contest
    const subject = (): string => `${id} decides ${sequence}`
    expectNoFlaw(checks.decisions, sequence === applied + 1 ? undefined : `it has applied ${applied}`, subject)

    const { certificate, request } = present(entryAt(state, sequence), 'a decided request must be in the log')
    const digest = request === undefined ? nullRequest : digestOf(contestDigests, request.command, request.content)
    const isMatching = certificate.sequence === sequence && certificate.digest === digest
    const flaw = isMatching ? evidence.flawInCommitted(certificate) : 'the certificate is for another request'
    this.expectGenuine(replica, `decision ${sequence}`, flaw ?? (request && evidence.flawInRequest(request)))

    const repair = this.repairs.get(id)
    if (repair !== undefined && request?.command.origin === id && request.command.sequence > repair.lastRequest)
      repair.decidedAt ??= certificate

    if (sequence === history.decisions.length + 1) history.append(digest, request)
    const expected = present(history.decisions[sequence - 1], 'some honest replica decides each request first')
    const shouldRun = expected.takesEffect && request?.content === 'operations'

    if (digest !== expected.digest) checks.decisions.fail(`${subject()}, but another replica has a different request`)
    else if (command !== (shouldRun ? request.command : undefined))
      checks.decisions.fail(`${subject()}, and ${shouldRun ? 'skips a new command' : 'runs a void command'}`)
    else this.checkMembership(replica, sequence, expected.membership)
  }

  private checkMembership(replica: Replica, sequence: Sequence, expected: string): void {
    const { id, state } = replica
    const { history, checks } = this.contest
    // After a restart, the state is ahead of the reports. At a handover, it changes when the checkpoint is stable.
    const isHandover = history.configurations.some(({ until }) => until === sequence)
    if (sequence < decidedOf(state) || isHandover) return

    const actual = membershipText(state.replicas, state.membership.learners, state.next)
    if (actual !== expected) checks.decisions.fail(`after ${sequence}, ${id} has ${actual}, instead of ${expected}`)
    if (sequence === history.decisions.length) this.checkFormerMembers(replica)
  }

  /** The consents that added a member outlast its removal, so a replica must remember to refuse that change. */
  private checkFormerMembers({ id, engine }: Replica): void {
    const { history, checks } = this.contest
    for (const former of history.removed) {
      const lacksOnlyConsent = engine.change([{ type: 'addVoter', id: former, contact: '' }]).code === 'pending'
      if (lacksOnlyConsent) checks.decisions.fail(`${id} would add the former member ${former} again`)
    }
  }

  // Repairs

  lostRecords({ id, lastRequest }: Replica): void {
    this.repairs.set(id, { lastRequest })
  }

  /** Only a request that was signed after the loss shows how far the forgotten votes can reach. */
  private flawInRepair({ id, state }: Replica): Flaw {
    const decidedAt = this.repairs.get(id)?.decidedAt
    if (decidedAt === undefined) return 'no request that it has made since the loss is decided'

    const bound = decidedAt.sequence + this.contest.conditions.options.window
    if (state.stable.sequence < bound) return `it may have forgotten votes up to ${bound}`

    const mayHaveLeftView = state.replicas.includes(id) && state.view <= decidedAt.view
    return mayHaveLeftView ? `it may have forgotten that it asked for view ${decidedAt.view + 1}` : undefined
  }

  // Handovers

  /** Checks the two steps of a handover, each when the first replica takes it. */
  afterEvent(replica: Replica, wasHandingOver: boolean): void {
    const { id, state } = replica
    const { checks } = this.contest

    if (state.configuration > this.entered) {
      const subject = (): string => `${id} enters configuration ${state.configuration}`
      expectNoFlaw(checks.proofs, this.flawInEnding(this.entered), subject)
      this.entered = state.configuration
    }

    if (wasHandingOver && state.former === undefined && state.configuration > this.handedOver) {
      const subject = (): string => `${id} reports that the old voters are no longer needed`
      expectNoFlaw(checks.durable, this.flawInHandover(state.configuration), subject)
      this.handedOver = state.configuration
    }
  }

  /** A configuration ends when a quorum of its voters has signed its last checkpoint. */
  private flawInEnding(number: number): Flaw {
    const { evidence, history } = this.contest
    const configuration = history.configurationOf(firstViewOf(number))
    const sequence = configuration.until
    const signatures = evidence.made.of({ type: 'checkpoint', sequence, digest: evidence.states.get(sequence) ?? '' })

    const signers = configuration.count((id) => signatures.has(id))
    return signers >= configuration.quorum ? undefined : `only ${signers} old voters have signed their last checkpoint`
  }

  /** The old voters may leave when a quorum of the new ones has stored the change, or cannot be held to its word. */
  private flawInHandover(number: number): Flaw {
    const { history, conditions, replicas } = this.contest
    const configuration = history.configurationOf(firstViewOf(number))
    const unreliable = new Set([...conditions.faulty, ...conditions.frail])

    const stored = configuration.count(
      (id) => unreliable.has(id) || (replicas.get(id)?.durable.configuration ?? 0) >= number,
    )
    return stored >= configuration.quorum ? undefined : `only ${stored} new voters have the change on disk`
  }

  // Reads

  readable(replica: Replica, read: ReadId, index: Index): void {
    const needed = present(replica.reads.get(read), 'a read completes only once')
    const decided = decidedOf(replica.state)
    const subject = (): string => `${replica.id} completes a read at ${index}`
    const { reads } = this.contest.checks

    expectNoFlaw(reads, index >= needed ? undefined : `${needed} was committed before the read began`, subject)
    // A faulty replica may have invented a higher number, for which the reader would wait forever.
    expectNoFlaw(reads, index <= decided ? undefined : `it has decided only ${decided}`, subject)
  }
}

/** A replica under repair must not come to trust voters that its disk knows to have been replaced. */
function flawInAge({ repair }: PbftState, { executed }: Snapshot): Flaw {
  const known = repair?.configuration ?? 0
  return executed.configuration < known ? `its disk names the voters of the later configuration ${known}` : undefined
}
