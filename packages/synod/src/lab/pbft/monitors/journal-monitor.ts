import { Reader, Writer, type Membership } from '../../../core/index.ts'
import { knownVotersOf } from '../../../protocols/pbft/durable.ts'
import { decidedOf, fold, initialState, lose, pbftCodec } from '../../../protocols/pbft/index.ts'
import type { Durable, Pbft, PbftState } from '../../../protocols/pbft/index.ts'
import type { KnownVoters } from '../../../protocols/pbft/messages.ts'
import { quorumOf } from '../../../protocols/pbft/quorums.ts'
import type { Check } from '../../../simulator/index.ts'
import type { Monitor } from './monitor.ts'

export const journalCheckName = 'a replica can restart from any segment of its journal, also after a gap'

/** The number of records between two trials. It is a prime, so that the trials do not follow the protocol's rhythm. */
const trialInterval = 23
/** The most records that can follow a head which already covers them. */
const queuedMax = 6
/** The number of earlier heads and snapshot records from which the damaged journals are assembled. */
const landmarksMax = 4

/** A record that names voters, and so still helps if it follows a gap. */
type Landmark = Extract<Durable, { type: 'head' | 'repairing' | 'snapshot' }>

/**
 * Checks what a restart would find. A journal consists of segments, and each begins with a "head", a record of the
 * whole persistent state. A segment can begin at any moment, and the earlier ones can be deleted or damaged. A real run
 * has only a few segments, and loses even fewer. So this monitor takes a head every few records, and tries recoveries
 * from it on a copy of the state.
 */
export class JournalMonitor implements Monitor {
  private readonly pbft: Pbft
  private readonly check: Check
  /** The latest records. */
  private readonly recent: Durable[] = []
  /** The latest landmarks, oldest first. */
  private readonly landmarks: Landmark[] = []
  private recordsSinceTrial = 0
  private configurationAtTrial = -1
  private trials = 0

  constructor(pbft: Pbft, check: Check) {
    this.pbft = pbft
    this.check = check
  }

  persisted(record: Durable): void {
    keepLatest(this.recent, record, queuedMax)
    if (record.type === 'snapshot') keepLatest(this.landmarks, record, landmarksMax)
    this.recordsSinceTrial++
  }

  received(): void {
    const { state } = this.pbft
    const isDue = this.recordsSinceTrial >= trialInterval || state.configuration !== this.configurationAtTrial
    if (!isDue || state.unwritten.length > 0) return

    this.recordsSinceTrial = 0
    this.configurationAtTrial = state.configuration
    this.trials++
    this.check.markInForce()

    const head = throughCodec(this.pbft.checkpoint()) as Landmark
    this.tryRestart(head)
    // The damaged journals end before this head, so that their last landmark can be a snapshot too.
    if (this.landmarks.length > 0) this.tryGaps()
    keepLatest(this.landmarks, head, landmarksMax)
  }

  /** The segments before this head are deleted. The records that were still queued when it was written follow it. */
  private tryRestart(head: Landmark): void {
    const { state, env } = this.pbft
    const queued = this.recent.slice(this.trials % queuedMax)
    const restarted = initialState([])
    for (const record of [head, ...queued]) this.replay(restarted, record)

    // A queued checkpoint that the new voters have signed too may survive the start of their configuration.
    const { votes } = restarted.stable
    const isProvedNow = votes.length >= quorumOf(state) && votes.every(({ signer }) => state.replicas.includes(signer))
    if (isProvedNow && state.stable.sequence === state.since.sequence) restarted.stable = state.stable

    const actual = promisesOf(restarted)
    for (const [name, expected] of Object.entries(promisesOf(state))) {
      if (actual[name] !== expected)
        this.check.fail(`after a restart, ${env.self} would have ${actual[name]} as its ${name}, and not ${expected}`)
    }
  }

  /** Tries two damaged journals: one has lost its beginning, and the other has a gap after its first head. */
  private tryGaps(): void {
    const surviving = this.landmarks.slice(this.trials % this.landmarks.length)
    this.tryGap([], surviving)

    const [first, ...rest] = surviving
    if (first !== undefined && first.type !== 'snapshot') this.tryGap([first], rest)
  }

  /** The repair needs the newest voters on the disk, with their addresses, and some state from which to catch up. */
  private tryGap(before: readonly Landmark[], after: readonly Landmark[]): void {
    const damaged = initialState([])
    for (const record of before) this.replay(damaged, record)
    lose(damaged)
    for (const record of after) this.replay(damaged, record)

    const problem = problemAfterGap(damaged, [...before, ...after], this.pbft.state.first)
    if (problem !== undefined) this.check.fail(`after a gap in its journal, ${this.pbft.env.self} would ${problem}`)
  }

  private replay(state: PbftState, record: Durable): void {
    const { env, options } = this.pbft
    fold({ state, env, options }, record)
  }
}

/** `first` is the cluster's initial membership, if the replica knew it. */
function problemAfterGap(
  damaged: PbftState,
  surviving: readonly Landmark[],
  first: Membership | undefined,
): string | undefined {
  if (damaged.repair === undefined) return 'vote without a repair'

  const known = knownVotersOf(damaged)
  const newestConfiguration = Math.max(...surviving.map((record) => votersIn(record).configuration))
  if (known.configuration !== newestConfiguration)
    return `trust configuration ${known.configuration}, although ${newestConfiguration} is on its disk`

  // A snapshot can be older than the head before it, so only a head has the newest addresses.
  const lastHead = surviving.findLast(({ type }) => type !== 'snapshot')
  if (lastHead === undefined) return undefined
  const named = votersIn(lastHead)
  // The head of a joining replica names nobody.
  const namesNewestVoters = named.configuration === newestConfiguration && named.membership.voters.length > 0
  if (namesNewestVoters && textOf(known.membership) !== textOf(named.membership))
    return `contact ${textOf(known.membership)}, and not ${textOf(named.membership)}`

  // In the first configuration, the peers may have no snapshot. The repair must then replay from the first request.
  const mustReplay = newestConfiguration === 0 && first !== undefined
  if (mustReplay && textOf(damaged.membership) !== textOf(first)) return 'not know the initial membership'
  return undefined
}

function votersIn(record: Landmark): KnownVoters {
  if (record.type === 'repairing') return record
  return record.type === 'head' ? record.executed : record.snapshot.executed
}

/** Describes each part of the state on which the replica's past messages or future decisions depend. */
function promisesOf(state: PbftState): Record<string, string> {
  const { view, changing, newView, voting, stable, checkpoint, snapshot, repair, since, next } = state
  const decided = decidedOf(state)

  const votes = Object.entries(state.slots).flatMap(([sequence, { accepted, prepared, requests }]) => {
    if (Number(sequence) <= decided || (accepted ?? prepared) === undefined) return []
    return [[sequence, accepted?.view, accepted?.digest, prepared?.view, prepared?.digest, Object.keys(requests)]]
  })
  return {
    view: JSON.stringify([view, changing?.view, newView?.view]),
    votes: JSON.stringify(votes),
    'range of votes': JSON.stringify([voting?.view, voting?.through]),
    checkpoints: JSON.stringify([stable.sequence, stable.digest, stable.votes.length, checkpoint?.sequence]),
    decisions: JSON.stringify([decided, state.history, Object.entries(state.lastExecuted).toSorted(byName)]),
    snapshots: JSON.stringify([snapshot?.id.index, snapshot?.vouchers.length, state.snapshotDue, state.bytesSince]),
    configuration: JSON.stringify([state.configuration, state.replicas, since.sequence, next?.at, state.filled]),
    membership: textOf(state.membership),
    repair: JSON.stringify([repair?.isBegun, knownVotersOf(state).configuration]),
  }
}

function textOf({ voters, outgoing, learners, joining, contacts }: Membership): string {
  return JSON.stringify({ voters, outgoing, learners, joining, contacts: Object.entries(contacts).toSorted(byName) })
}

function byName([a]: [string, unknown], [b]: [string, unknown]): number {
  return a < b ? -1 : 1
}

function throughCodec(record: Durable): Durable {
  const out = new Writer()
  pbftCodec.record(record, out)
  return pbftCodec.readRecord(new Reader(out.written))
}

function keepLatest<Item>(items: Item[], item: Item, countMax: number): void {
  items.push(item)
  if (items.length > countMax) items.shift()
}
