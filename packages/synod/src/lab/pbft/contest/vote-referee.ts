import type { Digest, NodeId } from '../../../core/index.ts'
import { configurationOf, firstViewOf } from '../../../protocols/pbft/configuration.ts'
import {
  decidedOf,
  nullRequest,
  type Checkpoint,
  type PbftState,
  type Proposal,
  type SingleMessage,
  type View,
  type ViewChange,
} from '../../../protocols/pbft/index.ts'
import type { Sequence } from '../../../protocols/pbft/messages.ts'
import { SignatureRecord, voteFor, type Vote } from '../forgery/claims.ts'
import { expectNoFlaw, pbftContestGoals } from './checks.ts'
import type { Flaw } from './evidence.ts'
import type { ObservedContest } from './observed-contest.ts'
import type { Replica } from './replica.ts'

/** What one honest replica has told others. It is bound by that, whatever it remembers. */
class Promises {
  /** Its pre-prepare or prepare for each view and sequence number. */
  readonly firstVotes = new Map<string, Digest>()
  /** The highest view in which it has sent a commit, for each sequence number. */
  readonly commits = new Map<Sequence, View>()
  /** The highest view that it has asked for. */
  askedFor: View = 0
  /** The highest sequence number on which it has voted. */
  votedThrough: Sequence = 0
  /** The value of `votedThrough` when its disk last lost records. */
  forgottenThrough: Sequence = 0
}

/**
 * Checks what the honest replicas say. A message is _signed_ when the engine hands it over, and the protocol's
 * conditions must hold then. It is _sent_ when it leaves the replica, perhaps after a sync. It must then be backed by
 * the disk, and must agree with everything that the replica has sent before.
 */
export class VoteReferee {
  /** Everything up to here has enough honest commits for the faulty replicas to decide it. */
  committedThrough: Sequence = 0
  /** The digests with that many commits. */
  private readonly committed = new Map<Sequence, Digest>()
  /** The first digest for which an honest replica has sent a commit. */
  private readonly firstPrepared = new Map<Sequence, Digest>()
  private readonly sentCommits = new SignatureRecord()
  private readonly promises = new Map<NodeId, Promises>()
  private readonly contest: ObservedContest

  constructor(contest: ObservedContest) {
    this.contest = contest
  }

  private promisesOf({ id }: Replica): Promises {
    const promises = this.promises.get(id) ?? new Promises()
    this.promises.set(id, promises)
    return promises
  }

  lostRecords(replica: Replica): void {
    const promises = this.promisesOf(replica)
    promises.forgottenThrough = promises.votedThrough
  }

  // When a message is signed

  /** Called for each signed message the first time, and for each unsigned one. */
  signed(replica: Replica, message: SingleMessage, respondingTo: SingleMessage | undefined): void {
    const flaw = this.flawInSigned(replica, message, respondingTo)
    expectNoFlaw(this.contest.checks.allowed, flaw, () => `${replica.id} sends ${messageText(message)}`)
  }

  private flawInSigned(replica: Replica, message: SingleMessage, respondingTo: SingleMessage | undefined): Flaw {
    const { state } = replica
    if (message.type === 'prePrepare' || message.type === 'prepare' || message.type === 'commit')
      return this.flawInRole(replica) ?? this.flawInView(replica, message) ?? this.flawInPhase(replica, message)
    if (message.type === 'checkpoint') return this.flawInRole(replica) ?? this.flawInCheckpoint(state, message)
    if (message.type === 'viewChange') return this.flawInRole(replica) ?? flawInKeptRequests(replica)
    if (message.type === 'tellCommitted' && respondingTo?.type === 'askCommitted')
      return this.flawInRole(replica) ?? this.flawInReport(state, respondingTo.configuration)

    // With the attestation, a lagging peer could skip a checkpoint that still needs its vote.
    if (message.type === 'vouch' && message.asks && message.index > state.stable.sequence)
      return 'that checkpoint is not stable'
    return undefined
  }

  /** Only a voter has a say, and only if a stable checkpoint covers all votes that it may have forgotten. */
  private flawInRole(replica: Replica): Flaw {
    const { id, state } = replica
    if (!this.contest.history.configurationOf(state.view).voters.includes(id)) return 'it is not a voter'

    const { forgottenThrough } = this.promisesOf(replica)
    if (state.stable.sequence < forgottenThrough) return `it may have forgotten its votes up to ${forgottenThrough}`
    return undefined
  }

  private flawInView(replica: Replica, vote: Vote): Flaw {
    const { view, sequence } = vote
    const { stable, newView } = replica.state
    const { askedFor } = this.promisesOf(replica)
    if (view < askedFor) return `it has asked for view ${askedFor}`

    const hasStarted = view === firstViewOf(configurationOf(view)) || view === newView?.view
    if (!hasStarted) return 'it has no new-view message for that view'

    const isInWindow =
      sequence > stable.sequence && sequence <= stable.sequence + this.contest.conditions.options.window
    return isInWindow ? undefined : `its stable checkpoint is ${stable.sequence}`
  }

  /** The next voters may decide requests that the old ones never see, so the old ones must stop serving reads. */
  private flawInReport(state: PbftState, readersConfiguration: number): Flaw {
    if (readersConfiguration !== state.configuration) return 'the reader is in another configuration'
    const { until } = this.contest.history.configurationOf(state.view)
    return decidedOf(state) < until ? undefined : 'its configuration has ended'
  }

  private flawInPhase({ id, state, votedFor }: Replica, vote: Vote): Flaw {
    const { evidence, history } = this.contest
    const configuration = history.configurationOf(vote.view)
    const primary = configuration.primaryOf(vote.view)
    const firstVotes = evidence.made.of(voteFor('prepare', vote))

    if (vote.type !== 'commit' && (vote.type === 'prePrepare') !== (id === primary)) return `${primary} is the primary`
    if (!firstVotes.has(primary)) return `the primary ${primary} has not proposed that`

    const voters = configuration.count((voter) => firstVotes.has(voter))
    if (vote.type === 'commit' && voters < configuration.quorum) return `only ${voters} replicas have accepted that`

    if (vote.digest === nullRequest) return undefined
    votedFor.push(vote)
    const request = state.slots[vote.sequence]?.requests[vote.digest]
    return request === undefined ? 'it does not have the request' : evidence.flawInRequest(request)
  }

  private flawInCheckpoint(state: PbftState, { sequence, digest }: Checkpoint): Flaw {
    const { states } = this.contest.evidence
    if (sequence > decidedOf(state)) return 'it has not executed that far'
    if (digest !== (states.get(sequence) ?? digest)) return 'another honest replica has signed a different state'

    states.set(sequence, digest)
    return undefined
  }

  // When a message is sent

  sent(replica: Replica, message: SingleMessage): void {
    const { checks } = this.contest
    const subject = (): string => `${replica.id} sends ${messageText(message)}`
    expectNoFlaw(checks.durable, isOnDisk(replica, message) ? undefined : 'a crash would erase that', subject)
    expectNoFlaw(checks.allowed, this.conflictIn(replica, message), subject)
  }

  /** Notes what the message promises, and compares that with the earlier promises. */
  private conflictIn(replica: Replica, message: SingleMessage): Flaw {
    if (message.type === 'prePrepare' || message.type === 'prepare') return this.conflictInFirstVote(replica, message)
    if (message.type === 'viewChange') return this.conflictInViewChange(replica, message)

    if (message.type === 'commit' && this.sentCommits.add(replica.id, message, message.signature))
      return this.conflictInCommit(replica, message)

    if (message.type === 'newView' && this.contest.history.primaryOf(message.view) === replica.id)
      return message.prePrepares.map((prePrepare) => this.conflictInFirstVote(replica, prePrepare)).find(Boolean)
    return undefined
  }

  private conflictInFirstVote(replica: Replica, { view, sequence, digest }: Proposal): Flaw {
    const promises = this.promisesOf(replica)
    const place = `${view}/${sequence}`
    const earlier = promises.firstVotes.get(place)
    if (earlier !== undefined) return earlier === digest ? undefined : 'it has voted for another request there'

    promises.firstVotes.set(place, digest)
    promises.votedThrough = Math.max(promises.votedThrough, sequence)
    return undefined
  }

  private conflictInCommit(replica: Replica, commit: Vote): Flaw {
    const { view, sequence, digest } = commit
    const { history, conditions, context } = this.contest
    const { commits } = this.promisesOf(replica)
    commits.set(sequence, Math.max(view, commits.get(sequence) ?? 0))

    if (!this.firstPrepared.has(sequence)) this.firstPrepared.set(sequence, digest)
    if (this.firstPrepared.get(sequence) !== digest) context.reach(pbftContestGoals.rivals)

    // The faulty replicas can add their commits at any time, so the request is as good as decided without them.
    const senders = this.sentCommits.of(commit)
    const configuration = history.configurationOf(view)
    const supporters = configuration.count((id) => senders.has(id) || conditions.faulty.includes(id))
    if (supporters < configuration.quorum) return undefined
    if (digest !== (this.committed.get(sequence) ?? digest)) return 'another request has enough commits there too'

    this.committed.set(sequence, digest)
    while (this.committed.has(this.committedThrough + 1)) this.committedThrough++
    return undefined
  }

  /** A view-change message must report each request above its checkpoint for which the replica has sent a commit. */
  private conflictInViewChange(replica: Replica, { view, stable, prepared }: ViewChange): Flaw {
    const promises = this.promisesOf(replica)
    if (view < promises.askedFor) return undefined
    promises.askedFor = view

    for (const [sequence, commitView] of promises.commits) {
      const isReported = prepared.some((other) => other.sequence === sequence && other.view >= commitView)
      if (sequence > stable.sequence && !isReported) return `it omits its commit for ${sequence} in view ${commitView}`
    }
    return undefined
  }
}

/** Another replica may hold a certificate for any request that got a vote, and a new view cannot proceed without it. */
function flawInKeptRequests({ state, votedFor }: Replica): Flaw {
  const lost = votedFor.find(
    ({ view, sequence, digest }) =>
      configurationOf(view) === state.configuration &&
      sequence > state.stable.sequence &&
      state.slots[sequence]?.requests[digest] === undefined,
  )
  return lost && `it no longer has the request for which it voted at ${lost.sequence} in view ${lost.view}`
}

/** Whether the replica would still stand by the message after a power failure. */
function isOnDisk({ state, durable }: Replica, message: SingleMessage): boolean {
  // During a handover, a status message confirms that its sender has stored the change.
  if (message.type === 'status')
    return state.former === undefined || durable.configuration >= configurationOf(message.view)
  if (message.type === 'checkpoint') return decidedOf(durable) >= message.sequence
  if (message.type === 'viewChange') return durable.view >= message.view
  if (message.type === 'newView') return durable.view > message.view || durable.newView?.view === message.view
  if (message.type !== 'prePrepare' && message.type !== 'prepare' && message.type !== 'commit') return true

  const { view, sequence } = message
  const { accepted, prepared } = durable.slots[sequence] ?? {}
  if (sequence <= durable.stable.sequence) return true
  if (message.type === 'commit') return prepared !== undefined && prepared.view >= view

  // A replica may also record a whole range in which it casts no new vote after a restart.
  const isInRange = message.type === 'prepare' && durable.voting?.view === view && sequence <= durable.voting.through
  return durable.view > view || accepted?.view === view || isInRange
}

/** Describes a message by its type and place. */
export function messageText(message: SingleMessage): string {
  const view = 'view' in message ? ` in view ${message.view}` : ''
  const sequence = 'sequence' in message ? ` for ${message.sequence}` : ''
  const index = 'index' in message ? ` for ${message.index}` : ''
  const digest = 'digest' in message ? ` (${message.digest.slice(0, 4)})` : ''
  return `${message.type}${sequence}${index}${view}${digest}`
}
