import { majority, present } from '../../src/core/index.ts'
import type { Model, ModelState, Space, Take } from '../../src/explorer/index.ts'
import { SpaceWithInterchangeable } from './interchangeable.ts'
import { remembered } from './remembered.ts'

// A model of how Raft repairs a member that has lost records (see protocols/raft/README.md). arguments.sim.test.ts
// checks it. Member 0 may lose the end of its log at any time, with or without its vote. If it has lost the vote, it
// asks a leader for a report, and waits until a newer entry is committed. It then fetches the entries that it may have
// acknowledged, and is repaired.
//
// The model omits everything else, so that five voters can be searched completely. There are no messages: a request
// stays available forever, and a response counts forever, even if its sender has forgotten it. Each function that takes
// a `Step` is an action, and calls `take` for every transition that it allows.

/** A rule that can be left out, to show that it is needed. */
export type Mistake =
  | 'the committed entry need not be new'
  | 'acknowledges without knowing its term'
  | 'ends without the lost entries'

export interface Bounds {
  readonly voters: number
  /** Elections after the first one, and entries. */
  readonly elections: number
  readonly entries: number
  /** Whether the member that loses its records is the first leader. */
  readonly damagesLeader?: boolean
  readonly mistake?: Mistake
}

/** The terms of the entries. */
type Log = readonly number[]

interface Member {
  readonly term: number
  readonly log: Log
  /** The election in which it has voted in this term, and its own election. Both are positions in `elections`. */
  readonly vote: number | undefined
  readonly own: number | undefined
  /** Its messages, which no loss takes back: the votes, and the acknowledged index for each election's winner. */
  readonly sentVotes: readonly number[]
  readonly acknowledged: readonly number[]
}

interface Election {
  readonly term: number
  /** The candidate's log. It grows if the election is won. */
  readonly log: Log
  readonly isWon: boolean
  /** Whether the candidate is the member that will lose its records. Its elections end with that loss. */
  readonly endsWithLoss: boolean
}

/** A leader's report. `election` is a position in `elections`. */
interface Report {
  readonly election: number
  readonly lastIndex: number
}

/** `through` is the index up to which the member must get its log back. */
type Repair =
  | { readonly stage: 'intact' | 'repaired' }
  | { readonly stage: 'asking'; readonly report?: Report }
  | { readonly stage: 'fetching'; readonly through: number; readonly term: number }

interface Shared {
  readonly elections: readonly Election[]
  readonly entries: number
  readonly repair: Repair
}

type State = Omit<ModelState<Member, Shared, never>, 'messages'>

/** The arguments of every action. */
interface Step extends State {
  readonly bounds: Bounds
  readonly take: Take<Member, Shared, never>
}

/** The member that loses its records. */
const damaged = 0

export function raftRepair(bounds: Bounds): Space {
  const leader = bounds.damagesLeader === true ? damaged : 1
  const processes = Array.from({ length: bounds.voters }, (_, id) => afterFirstElection(bounds, id === leader))
  const first = { term: 1, log: [], isWon: true, endsWithLoss: leader === damaged }
  const shared: Shared = { elections: [first], entries: 0, repair: { stage: 'intact' } }

  const model: Model<Member, Shared, never> = {
    initial: [{ processes, shared, messages: [] }],
    actions: (state, take) => takeActions({ processes: state.processes, shared: state.shared, bounds, take }),
    properties: [
      { kind: 'always', name: 'election safety', broken: twoLeadersInATerm },
      { kind: 'always', name: 'leader completeness', broken: (state) => incompleteLeader(state, bounds) },
      { kind: 'sometimes', name: 'repaired', seen: ({ shared: { repair } }) => repair.stage === 'repaired' },
    ],
  }
  return new SpaceWithInterchangeable(model, { start: leader + 1, end: bounds.voters })
}

function afterFirstElection({ elections }: Bounds, isLeader: boolean): Member {
  return {
    term: 1,
    log: [],
    vote: 0,
    own: isLeader ? 0 : undefined,
    sentVotes: [],
    acknowledged: Array.from({ length: elections + 1 }, () => 0),
  }
}

const rememberedLocalActions = remembered<Member, Shared, Step>(takeLocalActions)

function takeActions(step: Step): void {
  for (const [id, member] of step.processes.entries()) {
    rememberedLocalActions(step, id, member)
    win(step, id, member)
  }

  stopAsking(step)
}

/** The actions that read no member other than their own. */
function takeLocalActions(step: Step, id: number, member: Member): void {
  const { stage } = step.shared.repair
  const isAsking = id === damaged && stage === 'asking'
  const isRepairing = isAsking || (id === damaged && stage === 'fetching')

  if (!isRepairing) {
    campaign(step, id, member)
    vote(step, id, member)
    append(step, id, member)
  }
  if (!isAsking || step.bounds.mistake === 'acknowledges without knowing its term') follow(step, id, member)

  if (id === damaged) {
    lose(step, member)
    endRepair(step, member)
  } else {
    report(step, id, member)
  }
}

// Raft

function campaign({ shared, bounds, take }: Step, id: number, member: Member): void {
  const number = shared.elections.length
  if (number > bounds.elections) return

  const term = member.term + 1
  const endsWithLoss = id === damaged && shared.repair.stage === 'intact'
  const election = { term, log: member.log, isWon: false, endsWithLoss }
  const candidate = { ...member, term, vote: number, own: number, sentVotes: [...member.sentVotes, number] }
  take(`${id} campaigns in term ${term}`, {
    process: [id, candidate],
    shared: { ...shared, elections: [...shared.elections, election] },
  })
}

function vote({ shared, take }: Step, id: number, member: Member): void {
  for (const [number, { term, log, isWon }] of shared.elections.entries()) {
    const isFree = term > member.term || (term === member.term && member.vote === undefined)
    if (isWon || !isFree || !isUpToDate(log, member.log)) continue

    const sentVotes = [...new Set([...member.sentVotes, number])].toSorted((a, b) => a - b)
    take(`${id} votes in term ${term}`, {
      process: [id, { ...member, term, vote: number, own: undefined, sentVotes }],
    })
  }
}

/** A candidate with a quorum of votes wins. A member under repair is never a candidate. */
function win(step: Step, id: number, { own }: Member): void {
  const { shared, bounds, take } = step
  if (own === undefined) return
  const election = present(shared.elections[own], 'the election')
  if (election.isWon || !isQuorum(step, bounds, ({ sentVotes }) => sentVotes.includes(own))) return

  const elections = shared.elections.with(own, { ...election, isWon: true })
  take(`${id} wins term ${election.term}`, { shared: { ...shared, elections } })
}

/** A leader appends an entry. */
function append({ shared, bounds, take }: Step, id: number, member: Member): void {
  const { own } = member
  if (own === undefined) return
  const election = present(shared.elections[own], 'the election')
  if (!election.isWon || shared.entries === bounds.entries) return

  const log = [...election.log, election.term]
  take(`${id} appends entry ${log.length}`, {
    process: [id, { ...member, log, acknowledged: member.acknowledged.with(own, log.length) }],
    shared: {
      ...shared,
      elections: shared.elections.with(own, { ...election, log }),
      entries: shared.entries + 1,
    },
  })
}

/** Accepts a prefix of any leader's log, unless that leader's term is over for this member. */
function follow({ shared, take }: Step, id: number, member: Member): void {
  for (const [number, { term, log, isWon, endsWithLoss }] of shared.elections.entries()) {
    if (!isWon || term < member.term || member.own === number) continue
    const isCounted = !endsWithLoss || shared.repair.stage === 'intact'
    const follower = { ...member, term, vote: term === member.term ? member.vote : undefined, own: undefined }

    for (let length = commonPrefixLength(member.log, log); length <= log.length; length++) {
      const merged = length > commonPrefixLength(member.log, log) ? log.slice(0, length) : member.log
      const isProgress = isCounted && length > present(member.acknowledged[number], 'the election')
      const changesNothing = term === member.term && member.own === undefined && merged === member.log && !isProgress
      if (changesNothing) continue

      const acknowledged = isProgress ? member.acknowledged.with(number, length) : member.acknowledged
      take(`${id} accepts ${length} entries in term ${term}`, {
        process: [id, { ...follower, log: merged, acknowledged }],
      })
    }
  }
}

// The repair

function lose({ shared, take }: Step, member: Member): void {
  if (shared.repair.stage !== 'intact') return

  for (let kept = 0; kept <= member.log.length; kept++) {
    const log = member.log.slice(0, kept)
    take(`${damaged} loses its vote, and all but ${kept} entries`, {
      process: [damaged, { ...member, term: log.at(-1) ?? 0, log, vote: undefined, own: undefined }],
      shared: { ...shared, repair: { stage: 'asking' } },
    })

    // A readable record after the gap has the term and the vote, and shows how long the log was.
    const fetching: Repair = { stage: 'fetching', through: member.log.length, term: member.term }
    take(`${damaged} loses all but ${kept} entries`, {
      process: [damaged, { ...member, log, own: undefined }],
      shared: { ...shared, repair: fetching },
    })
  }
}

/** A leader reports once in its term. */
function report({ shared, take }: Step, id: number, { own, log }: Member): void {
  const { repair, elections } = shared
  if (repair.stage !== 'asking' || own === undefined || own === repair.report?.election) return
  if (!present(elections[own], 'the election').isWon) return

  const asking: Repair = { stage: 'asking', report: { election: own, lastIndex: log.length } }
  take(`${id} reports`, { shared: { ...shared, repair: asking } })
}

/** The member may acknowledge entries again once the leader has committed one beyond its report. */
function stopAsking(step: Step): void {
  const { processes, shared, bounds, take } = step
  const { repair, elections } = shared
  if (repair.stage !== 'asking' || repair.report === undefined) return

  const { election, lastIndex } = repair.report
  const { term } = present(elections[election], 'the election')
  const member = present(processes[damaged], 'the member')
  const needed = bounds.mistake === 'the committed entry need not be new' ? lastIndex : lastIndex + 1
  if (term < member.term || commitIndexOf(step, bounds, election) < needed) return

  const through = Math.max(member.log.length, lastIndex)
  take(`${damaged} sees a new entry committed`, {
    process: [damaged, { ...member, term }],
    shared: { ...shared, repair: { stage: 'fetching', through, term } },
  })
}

function endRepair({ shared, bounds, take }: Step, member: Member): void {
  const { repair, elections } = shared
  if (repair.stage !== 'fetching') return
  const number = elections.findIndex(({ term, isWon }) => isWon && term === member.term)
  const leader = elections[number]
  if (leader === undefined || leader.endsWithLoss) return

  const verified = commonPrefixLength(member.log, leader.log)
  const reachesEnd = verified >= repair.through || bounds.mistake === 'ends without the lost entries'
  const hasLaterLeader = leader.term > repair.term && member.log[verified - 1] === leader.term
  if (!reachesEnd && !hasLaterLeader) return

  take(`${damaged} is repaired`, {
    process: [damaged, { ...member, vote: number }],
    shared: { ...shared, repair: { stage: 'repaired' } },
  })
}

// Properties

function twoLeadersInATerm({ shared }: State): string | undefined {
  const terms = shared.elections.filter(({ isWon }) => isWon).map(({ term }) => term)
  return new Set(terms).size < terms.length ? 'one term has two leaders' : undefined
}

function incompleteLeader(state: State, bounds: Bounds): string | undefined {
  const { elections } = state.shared

  for (const [number, earlier] of elections.entries()) {
    const later = elections.filter(({ term, isWon }) => isWon && term > earlier.term)
    if (later.length === 0) continue

    const committed = commitIndexOf(state, bounds, number)
    const incomplete = later.find(({ log }) => commonPrefixLength(log, earlier.log) < committed)
    if (incomplete !== undefined) return `the leader of term ${incomplete.term} lacks the committed entry ${committed}`
  }
  return undefined
}

/** The last entry of its own term that a quorum has acknowledged to the winner of an election. */
function commitIndexOf(state: State, bounds: Bounds, number: number): number {
  const { log, term } = present(state.shared.elections[number], 'the election')
  const isCommitted = (index: number): boolean =>
    isQuorum(state, bounds, ({ acknowledged }) => (acknowledged[number] ?? 0) >= index)

  return 1 + log.findLastIndex((entry, position) => entry === term && isCommitted(position + 1))
}

function isQuorum({ processes }: State, { voters }: Bounds, counts: (member: Member) => boolean): boolean {
  return processes.filter(counts).length >= majority(voters)
}

function commonPrefixLength(first: Log, second: Log): number {
  const difference = first.findIndex((term, position) => term !== second[position])
  return difference < 0 ? first.length : difference
}

function isUpToDate(candidate: Log, voter: Log): boolean {
  const termsAhead = (candidate.at(-1) ?? 0) - (voter.at(-1) ?? 0)
  return termsAhead > 0 || (termsAhead === 0 && candidate.length >= voter.length)
}
