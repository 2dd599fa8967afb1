import { majority, present } from '../../src/core/index.ts'
import type { Model, ModelState, Space, Take } from '../../src/explorer/index.ts'
import { SpaceWithInterchangeable } from './interchangeable.ts'
import { remembered } from './remembered.ts'

// A model of how Multi-Paxos repairs a member that has lost records (see protocols/repair.md), for one slot.
// arguments.sim.test.ts checks it. Member 0 may lose its promises and its value at any time. It then gets a report from
// any ballot that has ever led, waits until that ballot has chosen a _new value_ in another slot, demands a later round,
// and is repaired by a leader of such a round.
//
// There are no messages: a request stays available forever, and a response counts forever, even if its sender has
// forgotten it. Each function that takes a `Step` is an action, and calls `take` for every transition that it allows.

/** A rule that can be left out, to show that it is needed. */
export type Mistake =
  | 'accepts values during its repair'
  | 'the chosen value need not be new'
  | 'a new value in the same round is enough'
  | 'the next round is enough'

export interface Bounds {
  readonly voters: number
  /** Ballots after the first one. */
  readonly ballots: number
  /** How many rounds a candidate may be ahead of a quorum, which stands for the 200 of the real code. Default: 1. */
  readonly lead?: number
  readonly mistake?: Mistake
}

/** Ballots are identified by their position in `Shared.ballots`. Two in one round are ordered by that position. */
type BallotNumber = number

interface Member {
  readonly promised: BallotNumber
  /** The ballot whose value it has accepted. */
  readonly accepted: BallotNumber | undefined
  /** Whether it has accepted the new value for which the repair is waiting. */
  readonly hasNewValue: boolean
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
  | { readonly stage: 'intact' | 'asking' | 'repaired' }
  | { readonly stage: 'waiting'; readonly reported: BallotNumber }
  | { readonly stage: 'demanding'; readonly round: number }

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
  const member: Member = { promised: 0, accepted: undefined, hasNewValue: false, promises: [], acceptances: [] }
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

  // Once the new value has served its purpose, dropping it before anything else saves most of the states.
  if (stage !== 'waiting' && step.processes.some(({ hasNewValue }) => hasNewValue)) {
    dropNewValue(step)
    return
  }

  for (const [id, member] of step.processes.entries()) {
    if (!isRepairing(step, id)) campaign(step, id, member)
    rememberedLocalActions(step, id, member)
  }

  propose(step)
  getReport(step)
  demandRound(step)
  endRepair(step)
}

/** The actions that read no member other than their own. */
function takeLocalActions(step: Step, id: number, member: Member): void {
  const mayAccept = !isRepairing(step, id) || step.bounds.mistake === 'accepts values during its repair'

  if (!isRepairing(step, id)) promise(step, id, member)
  if (mayAccept) accept(step, id, member)
  if (mayAccept) acceptNewValue(step, id, member)
  if (id === damaged) lose(step, member)
}

function isRepairing({ shared: { repair } }: State, id: number): boolean {
  return id === damaged && repair.stage !== 'intact' && repair.stage !== 'repaired'
}

// Paxos

function campaign(step: Step, id: number, member: Member): void {
  const { shared, bounds, take } = step
  const ballot = shared.ballots.length
  if (ballot > bounds.ballots) return

  const endsWithLoss = id === damaged && shared.repair.stage === 'intact'
  // The demanded round is reached in one step. The real supporters first store the round before it, and so refuse more.
  const demanded = shared.repair.stage === 'demanding' ? shared.repair.round : 0
  const isSupported = (round: number): boolean =>
    round <= demanded || isQuorum(step, ({ promised }) => roundOf(step, promised) >= round - (bounds.lead ?? 1))
  for (let round = roundOf(step, member.promised) + 1; isSupported(round); round++) {
    take(`${id} campaigns in round ${round}`, {
      process: [id, withPromise(member, ballot)],
      shared: { ...shared, ballots: [...shared.ballots, { round, value: undefined, endsWithLoss }] },
    })
  }
}

function promise(step: Step, id: number, member: Member): void {
  for (const [ballot, { round, value }] of step.shared.ballots.entries()) {
    const isFree = round > roundOf(step, member.promised)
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
    shared: { ...shared, repair: { stage: 'asking' } },
  })
}

/** The report may come from a leader that was deposed long ago. */
function getReport({ shared, take }: Step): void {
  if (shared.repair.stage !== 'asking') return

  for (const [reported, { value }] of shared.ballots.entries()) {
    if (value === undefined) continue
    take(`ballot ${reported} reports`, { shared: { ...shared, repair: { stage: 'waiting', reported } } })
  }
}

function acceptNewValue(step: Step, id: number, member: Member): void {
  const { repair } = step.shared
  if (repair.stage !== 'waiting' || member.hasNewValue || isLower(step, repair.reported, member.promised)) return

  step.take(`${id} accepts the new value`, {
    process: [id, { ...member, promised: repair.reported, hasNewValue: true }],
  })
}

function dropNewValue({ processes, take }: Step): void {
  for (const [id, member] of processes.entries()) {
    if (member.hasNewValue) take('the new value is dropped', { process: [id, { ...member, hasNewValue: false }] })
  }
}

/** Step 1 ends when a quorum has accepted the new value. */
function demandRound(step: Step): void {
  const { shared, bounds, take } = step
  const { mistake, lead = 1 } = bounds
  if (shared.repair.stage !== 'waiting') return
  if (mistake !== 'the chosen value need not be new' && !isQuorum(step, ({ hasNewValue }) => hasNewValue)) return

  let skipped = lead + 1
  if (mistake === 'the next round is enough') skipped = 1
  if (mistake === 'a new value in the same round is enough') skipped = 0

  const round = roundOf(step, shared.repair.reported) + skipped
  take(`${damaged} demands round ${round}`, { shared: { ...shared, repair: { stage: 'demanding', round } } })
}

/**
 * Step 2 ends when the member has decided the first value of such a round, and all slots before it. Those include the
 * model's slot if phase 1 has found a value there. Otherwise it may come later, and the member learns nothing of it.
 */
function endRepair(step: Step): void {
  const { processes, shared, take } = step
  if (shared.repair.stage !== 'demanding') return
  const member = present(processes[damaged], 'the member')
  const repaired: Shared = { ...shared, repair: { stage: 'repaired' } }

  for (const [ballot, { round, value }] of shared.ballots.entries()) {
    if (round < shared.repair.round || value === undefined) continue
    const following = { ...member, promised: isLower(step, member.promised, ballot) ? ballot : member.promised }

    const hasFoundNoValue = value === ballot
    if (hasFoundNoValue)
      take(`${damaged} is repaired by ballot ${ballot}`, { process: [damaged, following], shared: repaired })

    if (!isChosen(step, ballot)) continue
    take(`${damaged} learns the value of ballot ${ballot}`, {
      process: [damaged, { ...following, accepted: ballot }],
      shared: repaired,
    })
  }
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
