import { majority, present } from '../../src/core/index.ts'
import type { Model, ModelState, Space, Take } from '../../src/explorer/index.ts'
import { SpaceWithInterchangeable } from './interchangeable.ts'
import { remembered } from './remembered.ts'

// A model of how Multi-Paxos repairs a member that has lost records (see protocols/multi-paxos/README.md), for one
// slot. arguments.sim.test.ts checks it. Member 0 may lose its promises and its value at any time. It then asks its
// peers for reports, learns the chosen value if there may be one, and is repaired.
//
// There are no messages: a request stays available forever, and a response counts forever, even if its sender has
// forgotten it. A candidate may be only one round ahead of a quorum here, which stands for the margin of the real code.
// Each function that takes a `Step` is an action, and calls `take` for every transition that it allows.

/** A rule that can be left out, to show that it is needed. */
export type Mistake =
  | 'a quorum of reports is enough'
  | 'a new value in the same round is enough'
  | 'forgets the reported promises'
  | 'repeats a promise that it has only adopted'

export interface Bounds {
  readonly voters: number
  /** Ballots after the first one. */
  readonly ballots: number
  readonly mistake?: Mistake
}

/** Ballots are identified by their position in `Shared.ballots`. Two in one round are ordered by that position. */
type BallotNumber = number

interface Member {
  readonly promised: BallotNumber
  /** The ballot whose value it has accepted. */
  readonly accepted: BallotNumber | undefined
  readonly hasReported: boolean
  /** Its messages, which no loss takes back. A promise contains `accepted`. */
  readonly promises: readonly { readonly ballot: BallotNumber; readonly accepted: BallotNumber | undefined }[]
  readonly acceptances: readonly BallotNumber[]
}

interface Ballot {
  readonly round: number
  /** Set once phase 1 is complete. A new value is the number of the ballot that first proposes it. */
  readonly value: number | undefined
  /** Its candidate is the member that loses its records, and has not lost them yet. */
  readonly endsWithLoss: boolean
}

type Repair =
  | { readonly stage: 'intact' | 'repaired' }
  | { readonly stage: 'asking' | 'learning'; readonly promised: BallotNumber; readonly hasValue: boolean }

interface Shared {
  readonly ballots: readonly Ballot[]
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

export function multiPaxosRepair(bounds: Bounds): Space {
  const member: Member = { promised: 0, accepted: undefined, hasReported: false, promises: [], acceptances: [] }
  const processes = Array.from({ length: bounds.voters }, () => member)
  const shared: Shared = { ballots: [{ round: 1, value: 0, endsWithLoss: false }], repair: { stage: 'intact' } }

  const model: Model<Member, Shared, never> = {
    initial: [{ processes, shared, messages: [] }],
    actions: (state, take) => takeActions({ processes: state.processes, shared: state.shared, bounds, take }),
    properties: [
      { kind: 'always', name: 'one value a slot', broken: twoChosenValues },
      { kind: 'always', name: 'one leader a round', broken: twoLeadersInARound },
      { kind: 'sometimes', name: 'repaired', seen: ({ shared: { repair } }) => repair.stage === 'repaired' },
    ],
  }
  return new SpaceWithInterchangeable(model, { start: damaged + 1, end: bounds.voters })
}

const rememberedLocalActions = remembered<Member, Shared, Step>(takeLocalActions)

function takeActions(step: Step): void {
  const { stage } = step.shared.repair

  // Once the reports have served their purpose, dropping them before anything else saves most of the states.
  if (stage !== 'asking' && step.processes.some(({ hasReported }) => hasReported)) {
    dropReports(step)
    return
  }

  for (const [id, member] of step.processes.entries()) {
    if (!isRepairing(step, id)) campaign(step, id, member)
    rememberedLocalActions(step, id, member)
    if (id !== damaged) report(step, id, member)
  }

  propose(step)
  stopAsking(step)
  endRepair(step)
}

/** The actions that read no member other than their own. */
function takeLocalActions(step: Step, id: number, member: Member): void {
  const isAsking = id === damaged && step.shared.repair.stage === 'asking'

  if (!isRepairing(step, id)) promise(step, id, member)
  if (!isAsking) accept(step, id, member)
  if (id === damaged) lose(step, member)
}

function isRepairing({ shared: { repair } }: State, id: number): boolean {
  return id === damaged && (repair.stage === 'asking' || repair.stage === 'learning')
}

// Paxos

function campaign(step: Step, id: number, member: Member): void {
  const { shared, bounds, take } = step
  const ballot = shared.ballots.length
  if (ballot > bounds.ballots) return

  const endsWithLoss = id === damaged && shared.repair.stage === 'intact'
  const isSupported = (round: number): boolean => isQuorum(step, ({ promised }) => roundOf(step, promised) >= round - 1)
  for (let round = roundOf(step, member.promised) + 1; isSupported(round); round++) {
    take(`${id} campaigns in round ${round}`, {
      process: [id, withPromise(member, ballot)],
      shared: { ...shared, ballots: [...shared.ballots, { round, value: undefined, endsWithLoss }] },
    })
  }
}

function promise(step: Step, id: number, member: Member): void {
  const repeatsAdopted = step.bounds.mistake === 'repeats a promise that it has only adopted'

  for (const [ballot, { round, value }] of step.shared.ballots.entries()) {
    const isFree = round > roundOf(step, member.promised) || (repeatsAdopted && ballot === member.promised)
    const isNew = value === undefined && member.promises.every((sent) => sent.ballot !== ballot)
    if (isFree && isNew) step.take(`${id} promises ballot ${ballot}`, { process: [id, withPromise(member, ballot)] })
  }
}

function withPromise(member: Member, ballot: BallotNumber): Member {
  return { ...member, promised: ballot, promises: [...member.promises, { ballot, accepted: member.accepted }] }
}

/** Completes phase 1 with any quorum of the promises, which may leave out those with the highest values. */
function propose(step: Step): void {
  const { processes, shared, take } = step

  for (const [ballot, { round, value, endsWithLoss }] of shared.ballots.entries()) {
    if (value !== undefined || (endsWithLoss && shared.repair.stage !== 'intact')) continue
    const reported = processes.flatMap(({ promises }) => promises.filter((sent) => sent.ballot === ballot))

    for (const { accepted: highest } of reported) {
      const quorum = reported.filter(({ accepted }) => !isLower(step, highest, accepted))
      if (quorum.length < majority(processes.length)) continue

      const proposed = highest === undefined ? ballot : shared.ballots[highest]?.value
      const ballots = shared.ballots.with(ballot, { round, value: proposed, endsWithLoss: false })
      take(`ballot ${ballot} proposes ${proposed}`, { shared: { ...shared, ballots } })
    }
  }
}

function accept(step: Step, id: number, member: Member): void {
  for (const [ballot, { value }] of step.shared.ballots.entries()) {
    if (value === undefined || isLower(step, ballot, member.promised)) continue

    const changesNothing =
      member.promised === ballot && member.accepted === ballot && member.acceptances.includes(ballot)
    if (changesNothing) continue

    const acceptances = [...new Set([...member.acceptances, ballot])].toSorted((a, b) => a - b)
    step.take(`${id} accepts ballot ${ballot}`, {
      process: [id, { ...member, promised: ballot, accepted: ballot, acceptances }],
    })
  }
}

// The repair

function lose({ shared, take }: Step, member: Member): void {
  if (shared.repair.stage !== 'intact') return

  take(`${damaged} loses its promises and its value`, {
    process: [damaged, { ...member, promised: 0, accepted: undefined }],
    shared: { ...shared, repair: { stage: 'asking', promised: 0, hasValue: false } },
  })
}

function report(step: Step, id: number, member: Member): void {
  const { repair } = step.shared
  if (repair.stage !== 'asking' || member.hasReported) return

  // A leader has accepted its own proposal, but the model does not say which member leads.
  const hasValue = repair.hasValue || step.processes.some(({ acceptances }) => acceptances.length > 0)
  const promised = isLower(step, repair.promised, member.promised) ? member.promised : repair.promised
  step.take(`${id} reports`, {
    process: [id, { ...member, hasReported: true }],
    shared: { ...step.shared, repair: { stage: 'asking', promised, hasValue } },
  })
}

function dropReports({ processes, take }: Step): void {
  for (const [id, member] of processes.entries()) {
    if (member.hasReported) take('a report is dropped', { process: [id, { ...member, hasReported: false }] })
  }
}

/** The first way: with the reports of all peers, the member may accept values again. */
function stopAsking(step: Step): void {
  const { processes, shared, bounds, take } = step
  const { repair } = shared
  const needed = bounds.mistake === 'a quorum of reports is enough' ? majority(bounds.voters) : bounds.voters - 1
  if (repair.stage !== 'asking' || processes.filter(({ hasReported }) => hasReported).length < needed) return

  const member = present(processes[damaged], 'the member')
  const promised = bounds.mistake === 'forgets the reported promises' ? member.promised : repair.promised
  take(`${damaged} has all reports`, {
    process: [damaged, { ...member, promised }],
    shared: { ...shared, repair: { ...repair, stage: 'learning' } },
  })
}

function endRepair(step: Step): void {
  const { processes, shared, take } = step
  const { repair } = shared
  if (repair.stage !== 'asking' && repair.stage !== 'learning') return
  const member = present(processes[damaged], 'the member')
  const repaired: Shared = { ...shared, repair: { stage: 'repaired' } }

  if (repair.stage === 'learning' && !repair.hasValue) take(`${damaged} has nothing to learn`, { shared: repaired })

  // The second way: a quorum has reported, and a leader beyond every possible promise has been elected.
  const hasQuorum = isQuorum(step, ({ hasReported }) => hasReported)
  for (const [ballot, { round }] of shared.ballots.entries()) {
    const isBeyond = hasQuorum && round > roundOf(step, repair.promised) + 1
    if (!isChosen(step, ballot) || (repair.stage === 'asking' && !isBeyond)) continue

    const promised = isLower(step, member.promised, ballot) ? ballot : member.promised
    const accepted = isLower(step, member.accepted, ballot) ? ballot : member.accepted
    take(`${damaged} learns the value of ballot ${ballot}`, {
      process: [damaged, { ...member, promised, accepted }],
      shared: repaired,
    })
  }

  // Raft's second way. The other members have chosen a value in another slot, in the ballot that they reported.
  if (step.bounds.mistake !== 'a new value in the same round is enough' || repair.hasValue) return
  if (isQuorum(step, ({ hasReported, promised }) => hasReported && promised === 0))
    take(`${damaged} sees a new value chosen`, { shared: repaired })
}

// Properties

function twoChosenValues(state: State): string | undefined {
  const chosen = state.shared.ballots.filter((_, ballot) => isChosen(state, ballot))
  return new Set(chosen.map(({ value }) => value)).size > 1 ? 'two values are chosen' : undefined
}

function twoLeadersInARound({ shared }: State): string | undefined {
  const rounds = shared.ballots.filter(({ value }) => value !== undefined).map(({ round }) => round)
  return new Set(rounds).size < rounds.length ? 'one round has two leaders' : undefined
}

function isChosen(state: State, ballot: BallotNumber): boolean {
  return isQuorum(state, ({ acceptances }) => acceptances.includes(ballot))
}

function isQuorum({ processes }: State, counts: (member: Member) => boolean): boolean {
  return processes.filter(counts).length >= majority(processes.length)
}

function roundOf({ shared }: State, ballot: BallotNumber): number {
  return present(shared.ballots[ballot], 'the ballot').round
}

/** Undefined is lower than any ballot. */
function isLower(state: State, left: BallotNumber | undefined, right: BallotNumber | undefined): boolean {
  if (left === undefined || right === undefined) return right !== undefined

  const roundsAhead = roundOf(state, left) - roundOf(state, right)
  return roundsAhead < 0 || (roundsAhead === 0 && left < right)
}
