import { present, type NodeId } from '../../core/index.ts'
import {
  describeModel,
  integer,
  ModelSpace,
  type Explorable,
  type Model,
  type ModelState,
  type Take,
} from '../../explorer/index.ts'
import {
  inheritanceOf,
  primaryOf,
  quorumOf,
  type Pbft,
  type View,
  type ViewChange,
} from '../../protocols/pbft/index.ts'
import {
  initialReplica,
  keyOf,
  newViewOf,
  prePrepareOf,
  replicas,
  requests,
  runStep,
  valueOf,
  viewChangeOf,
  voteOf,
  type Claim,
  type ExploredReplica,
  type Outcome,
  type SentMessage,
  type Value,
} from './explored-replica.ts'

// The model that `synod explore pbft` checks. It is the smallest case of PBFT: four replicas and one sequence number,
// whose value is the request x, the request y, or the null request. Faulty replicas may send anything that they can
// sign, to any replica, at any time. A message that was sent can be delivered at any later time.
//
// A replica does nothing visible until it has a quorum of votes. Delivering votes one by one would only multiply the
// states, so one step delivers a whole quorum.
//
// `Deliverable` works out which messages are available in a state. `Steps` delivers them to `Pbft`, the class that runs
// in production.
//
// Between steps, the model keeps only a few fields of each replica (`ExploredReplica`):
//
// - `view` is its view. If `changing` is set, it has only asked for that view, and is waiting for it to begin.
// - `accepted` and `prepared` are each a `Claim`, which is a value with the view in which it was accepted or prepared.
//   `decided` is just a value. Each of the three is null until the replica gets that far.
//
// The string 'null' is a value: it stands for PBFT's null request. A real null means that there is no value.

const group = { replicas }
const quorum = quorumOf(group)

export interface PbftBounds {
  /** The highest view that a replica may enter. */
  readonly views: View
  /** The number of faulty replicas. With more than one, nothing is guaranteed. */
  readonly liars: number
  /** The index of the first faulty replica. The others follow it. Replica 0 is the primary of view 0. */
  readonly liar: number
}

/** A state of the search: each honest replica (`processes`), no shared state, and all messages sent so far. */
type State = ModelState<ExploredReplica, null, SentMessage>
/** The model checker's callback, which is told of each possible step: its description, and what it changes. */
type DeclareStep = Take<ExploredReplica, null, SentMessage>

/** Runs `act` on the current replica, and declares it as a possible step with this description if it has an effect. */
type TryStep = (text: string, act: (pbft: Pbft) => void) => Outcome

/** `action` is the step's description, and `changed` says whether it changed the replica. */
type CachedOutcome = Outcome & { readonly action: string; readonly changed: boolean }

const values: readonly Value[] = ['x', 'y', 'null']

/** A model that runs the production class with every message that it can receive. */
export function pbftModel(bounds: PbftBounds): Model<ExploredReplica, null, SentMessage> {
  const distanceFromFirstLiar = (i: number): number => (i - bounds.liar + replicas.length) % replicas.length
  const faulty = replicas.filter((_, i) => distanceFromFirstLiar(i) < bounds.liars)
  const honest = replicas.filter((id) => !faulty.includes(id))
  const steps = new Steps(honest, faulty, bounds.views)

  // A bug usually lets two requests be prepared in one view before it lets two be decided, so checking for that finds
  // the bug sooner. With several faulty replicas, both are expected to happen. The check is then left out, so that the
  // search goes on to the more interesting violation, two decisions.
  const onePrepared = { kind: 'always', name: 'one request is prepared for a view', broken: twoPrepared } as const
  const earlyWarnings = bounds.liars > 1 ? [] : [onePrepared]

  return {
    initial: [{ processes: honest.map(() => initialReplica), shared: null, messages: [] }],
    names: honest,
    liars: faulty,
    actions: (state, take) => steps.all(state, take),
    // The two requests are interchangeable, so states that differ only by swapping x and y count as one. The swap
    // applies to the contents of each replica and message. It moves no replica, so `number` returns the same index.
    symmetry: [
      {
        number: (process) => process,
        process: withRequestsSwapped,
        shared: (shared) => shared,
        message: withRequestsSwapped,
      },
    ],
    // An `always` property must hold in every state. A `sometimes` property must be seen in at least one.
    properties: [
      { kind: 'always', name: 'agreement', broken: disagreement },
      {
        kind: 'always',
        name: 'assertions',
        broken: ({ processes }) => processes.find(({ failed }) => failed !== null)?.failed ?? undefined,
      },
      ...earlyWarnings,
      {
        kind: 'sometimes',
        name: 'a request is decided',
        // By symmetry, it is enough to look for x.
        seen: ({ processes }) => processes.some(({ decided }) => decided === 'x'),
      },
      {
        kind: 'sometimes',
        name: 'all have decided',
        seen: ({ processes }) => processes.every(({ decided }) => decided !== null),
      },
      {
        kind: 'sometimes',
        name: 'decided in the last view',
        seen: ({ processes }) =>
          processes.some(({ decided, prepared }) => decided !== null && prepared?.view === bounds.views),
      },
    ],
  }
}

/** Returns a copy with x and y swapped. */
function withRequestsSwapped<T>(value: T): T {
  const other = { x: 'y', y: 'x' } as Readonly<Record<string, unknown>>
  if (typeof value === 'string') return (other[value] ?? value) as T
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withRequestsSwapped(field)])) as T
}

/** Describes two different decisions, or returns undefined. */
function disagreement({ processes }: State): string | undefined {
  const [first, second] = new Set(processes.flatMap(({ decided }) => decided ?? []))
  return second === undefined ? undefined : `${first} and ${second} are both decided`
}

/** Describes two different values that are prepared in one view, or returns undefined. */
function twoPrepared({ processes }: State): string | undefined {
  const seen = new Map<View, Value>()
  for (const { prepared } of processes) {
    if (prepared === null) continue
    const other = seen.get(prepared.view) ?? prepared.value
    if (other !== prepared.value) return `${other} and ${prepared.value} are both prepared in view ${prepared.view}`
    seen.set(prepared.view, prepared.value)
  }
  return undefined
}

/** One honest replica whose possible steps are being listed. */
interface Turn {
  readonly id: NodeId
  readonly replica: ExploredReplica
  readonly deliverable: Deliverable
  readonly step: TryStep
}

/** The lowest view that a replica can still enter: the one that it is waiting for, or else the next. */
function lowestEnterableView({ view, changing }: ExploredReplica): View {
  return changing ? view : view + 1
}

/** Enumerates the possible next steps. The outcome of a step is cached for each state of the replica. */
class Steps {
  private readonly honest: readonly NodeId[]
  private readonly faulty: readonly NodeId[]
  /** The highest view that a replica may enter. */
  private readonly lastView: View
  private readonly cache = new WeakMap<ExploredReplica, Map<string, CachedOutcome>>()

  constructor(honest: readonly NodeId[], faulty: readonly NodeId[], lastView: View) {
    this.honest = honest
    this.faulty = faulty
    this.lastView = lastView
  }

  /** Passes every step that changes something to `take`. */
  all(state: State, take: DeclareStep): void {
    const deliverable = new Deliverable(state.messages, this.faulty)
    for (const [i, replica] of state.processes.entries()) {
      const id = present(this.honest[i], 'each process is an honest replica')
      const step = (text: string, act: (pbft: Pbft) => void): Outcome => {
        const outcome = this.outcomeOf(id, replica, text, act)
        const hasEffect = outcome.changed || outcome.sent.some((sent) => !deliverable.has(sent))
        if (hasEffect) take(outcome.action, { process: [i, outcome.replica], sends: outcome.sent })
        return outcome
      }

      const turn = { id, replica, deliverable, step }
      this.propose(turn)
      this.deliverPrepares(turn)
      this.deliverCommits(turn)
      this.leaveView(turn)
      this.enterViews(turn)
    }
  }

  /** Runs a step, or returns its cached outcome. `text` identifies the step. */
  private outcomeOf(id: NodeId, replica: ExploredReplica, text: string, act: (pbft: Pbft) => void): CachedOutcome {
    const outcomes = this.cache.get(replica) ?? new Map<string, CachedOutcome>()
    const key = `${id} ${text}`
    const known = outcomes.get(key)
    if (known !== undefined) return known

    const outcome = runStep(id, replica, act)
    const changed = JSON.stringify(outcome.replica) !== JSON.stringify(replica)
    const cached = { ...outcome, action: key, changed }

    // The model checker recognizes a frozen object, and does not encode it again.
    for (const value of [outcome.replica, ...outcome.sent]) Object.freeze(value)

    outcomes.set(key, cached)
    this.cache.set(replica, outcomes)
    return cached
  }

  /** The primary orders either request. A backup accepts its primary's proposal. */
  private propose({ id, replica: { view, changing, accepted }, deliverable, step }: Turn): void {
    if (changing || accepted?.view === view) return

    const primary = primaryOf(group, view)
    for (const value of values) {
      // The null request has no request message, so `request` is undefined for it.
      const request = requests[value]
      if (id === primary) {
        if (request !== undefined) step(`orders ${value}`, (pbft) => pbft.receive(request, id))
      } else if (deliverable.isProposed({ view, value })) {
        step(`hears pre-prepare ${value} in view ${view}`, (pbft) => {
          if (request !== undefined) pbft.receive(request, primary)
          pbft.receive(prePrepareOf({ view, value }), primary)
        })
      }
    }
  }

  /** A replica that has accepted a proposal in its current view receives enough prepares for it. */
  private deliverPrepares({ replica: { view, changing, accepted, prepared }, deliverable, step }: Turn): void {
    if (changing || accepted?.view !== view || prepared?.view === view) return

    // The primary's pre-prepare counts as one vote, so one prepare less than a quorum is enough.
    const backups = deliverable.signers('prepare', accepted).slice(0, quorum - 1)
    if (backups.length < quorum - 1) return

    step(`hears prepare ${accepted.value} in view ${view}`, (pbft) => {
      for (const by of backups) pbft.receive(voteOf('prepare', by, accepted), by)
    })
  }

  /** An undecided replica receives a quorum of commits. They may be from any view, whichever view the replica is in. */
  private deliverCommits({ id, replica, deliverable, step }: Turn): void {
    if (replica.decided !== null) return

    for (let commitView = 0; commitView <= this.lastView; commitView++) {
      for (const value of values) {
        const claim = { view: commitView, value }
        const signers = deliverable.signers('commit', claim).slice(0, quorum)
        if (signers.length < quorum) continue

        step(`hears commit ${value} in view ${commitView}`, (pbft) => {
          const request = requests[value]
          // Deliver the commits first: the request alone would make the primary order it.
          for (const by of signers) pbft.receive(voteOf('commit', by, claim), by)
          if (request !== undefined) pbft.receive(request, id)
        })
      }
    }
  }

  /** A replica leaves its view because its timer fires (it "loses patience"), or because others ask for a later one. */
  private leaveView(turn: Turn): void {
    const { view, changing } = turn.replica
    if (!changing && view < this.lastView) turn.step(`loses patience in view ${view}`, (pbft) => pbft.resign())

    for (let target = lowestEnterableView(turn.replica); target <= this.lastView; target++)
      this.deliverViewChanges(turn, target)
  }

  /**
   * Tries two steps in which a replica receives the others' view-change messages for `target`. In the first, it only
   * receives them. In the second, it was already waiting for `target`, and gives up because that view does not begin.
   */
  private deliverViewChanges(turn: Turn, target: View): void {
    const { id, replica, deliverable, step } = turn
    const viewChanges = deliverable.viewChangesFrom(target).filter(({ signer }) => signer !== id)
    if (viewChanges.length === 0) return
    const text = `hears view-changes of ${viewChanges.map(describeViewChange).join(', ')}`

    // The first step is left out for a replica that is changing views and would lead `target`, because `beginView`
    // gives it every possible quorum of these messages. Its timer is assumed to be running.
    const isNewPrimary = replica.changing && primaryOf(group, target) === id
    const isTimerRunning = isNewPrimary || hasStartedTimer(step(text, receiveViewChanges(id, viewChanges)), target)

    // The timer may fire once a quorum has asked for the view that the replica is waiting for. The replica then asks
    // for the next view, which must be within the bounds.
    const isWaitingForTarget = replica.changing && replica.view === target
    if (!isTimerRunning || !isWaitingForTarget || target >= this.lastView) return
    if (deliverable.countAskingFor(target) < quorum) return

    step(`${text}, and loses patience`, (pbft) => {
      // The model does not keep what a timer is for, so tell the replica before firing it.
      pbft.state.awaited = 'newView'
      pbft.timeout('viewChange')
    })
  }

  /**
   * A replica enters a later view: as a backup when it is told to, or as the primary once it has asked for the view.
   */
  private enterViews(turn: Turn): void {
    const { id, replica } = turn
    for (let next = lowestEnterableView(replica); next <= this.lastView; next++) {
      if (primaryOf(group, next) !== id) this.deliverNewViews(turn, next)
      else if (replica.changing && next === replica.view) this.beginView(turn, next)
    }
  }

  /**
   * A backup receives any new-view message that the view's primary has sent or, if it is faulty, could send. Such
   * messages differ only in the value that the view inherits from earlier views, if any.
   */
  private deliverNewViews({ deliverable, step }: Turn, view: View): void {
    const primary = primaryOf(group, view)
    const isFaulty = this.faulty.includes(primary)
    const inheritedValues = isFaulty ? this.faultyNewViews(view, deliverable) : deliverable.sentNewViews(view)

    for (const value of inheritedValues) {
      const request = value === null ? undefined : requests[value]
      step(`hears new-view ${view}${value === null ? '' : ` with ${value}`}`, (pbft) => {
        pbft.receive(newViewOf(view, value), primary)
        if (request !== undefined) pbft.receive(request, primary)
      })
    }
  }

  /** The primary of `view` receives a quorum of view-change messages, and any request that it then lacks. */
  private beginView({ id, deliverable, step }: Turn, view: View): void {
    for (const chosen of deliverable.quorums(view)) {
      const text = chosen.map(describeViewChange).join(', ')
      step(`begins view ${view}: hears view-changes of ${text}`, (pbft) => {
        for (const viewChange of chosen) pbft.receive(viewChange, viewChange.signer)
        for (const request of Object.values(requests))
          if (request !== undefined && pbft.state.missing.length > 0) pbft.receive(request, id)
      })
    }
  }

  /** All values with which a faulty primary can start the view. Null stands for a view that inherits nothing. */
  private faultyNewViews(view: View, deliverable: Deliverable): readonly (Value | null)[] {
    const digests = deliverable.quorums(view).map((chosen) => inheritanceOf(chosen).digests[0])
    return [...new Set(digests)].map((digest) => (digest === undefined ? null : valueOf(digest)))
  }
}

/** Returns the action in which the replica `id` receives these messages from the others. */
function receiveViewChanges(id: NodeId, viewChanges: readonly ViewChange[]): (pbft: Pbft) => void {
  return (pbft) => {
    // The model does not keep received messages, so the replica must also get its own view-change again.
    if (pbft.state.changing !== undefined) pbft.receive(pbft.state.changing, id)
    for (const viewChange of viewChanges) pbft.receive(viewChange, viewChange.signer)
  }
}

/** Whether a step has started the timer with which the replica waits for this view to begin. */
function hasStartedTimer({ armed, replica }: Outcome, view: View): boolean {
  return armed && replica.view === view
}

/** Describes a view-change message: its sender, and the part that determines its effect. */
function describeViewChange({ signer, view, prepared: [first] }: ViewChange): string {
  const claim = first === undefined ? '' : ` with ${valueOf(first.digest)} of view ${first.view}`
  return `${signer} for ${view}${claim}`
}

/** All messages that a replica can receive in a state: those already sent, and any that faulty replicas can sign. */
class Deliverable {
  private readonly sent: readonly SentMessage[]
  private readonly faulty: readonly NodeId[]
  /** The results of `viewChangesFrom`, by view. */
  private readonly viewChangesCache: (readonly ViewChange[])[] = []

  constructor(sent: readonly SentMessage[], faulty: readonly NodeId[]) {
    this.sent = sent
    this.faulty = faulty
  }

  has(wanted: SentMessage): boolean {
    return this.sent.some(
      (message) => message.type === wanted.type && message.view === wanted.view && keyOf(message) === keyOf(wanted),
    )
  }

  /** Whether the view's primary has proposed this value, or is faulty and could do so. */
  isProposed({ view, value }: Claim): boolean {
    if (this.faulty.includes(primaryOf(group, view))) return true
    return this.sent.some(
      (message) =>
        (message.type === 'prePrepare' || message.type === 'newView') &&
        message.view === view &&
        message.value === value,
    )
  }

  /** The replicas whose vote for this claim can be delivered. The primary sends no prepare. */
  signers(type: 'prepare' | 'commit', { view, value }: Claim): readonly NodeId[] {
    const primary = type === 'prepare' ? primaryOf(group, view) : undefined
    const signers: NodeId[] = []
    for (const message of this.sent)
      if (message.type === type && message.view === view && message.value === value && message.by !== primary)
        signers.push(message.by)
    for (const id of this.faulty) if (id !== primary) signers.push(id)
    return signers
  }

  /** Whether a faulty replica could assemble a prepared certificate for this claim. */
  private isProvable(claim: Claim): boolean {
    return this.isProposed(claim) && this.signers('prepare', claim).length >= quorum - 1
  }

  /**
   * For each replica that has asked for this view or a later one, its view-change message for the lowest such view. A
   * faulty replica asks for exactly this view, and reports nothing as prepared.
   */
  viewChangesFrom(view: View): readonly ViewChange[] {
    this.viewChangesCache[view] ??= this.lowestViewChanges(view)
    return this.viewChangesCache[view]
  }

  private lowestViewChanges(view: View): readonly ViewChange[] {
    const lowest = new Map<NodeId, ViewChange>(this.faulty.map((by) => [by, viewChangeOf(by, view, null)]))
    for (const message of this.sent) {
      if (message.type !== 'viewChange' || message.view < view) continue
      if ((lowest.get(message.by)?.view ?? Infinity) <= message.view) continue
      lowest.set(message.by, viewChangeOf(message.by, message.view, message.prepared))
    }
    return [...lowest.values()].toSorted((a, b) => (a.signer < b.signer ? -1 : 1))
  }

  /** The number of replicas that have asked for this view or a later one. */
  countAskingFor(view: View): number {
    return this.viewChangesFrom(view).length
  }

  /** The inherited value of each new-view message that has been sent for this view. */
  sentNewViews(view: View): readonly (Value | null)[] {
    return this.sent.flatMap((message) => (message.type === 'newView' && message.view === view ? [message.value] : []))
  }

  /** All quorums of view-changes for exactly this view. */
  quorums(view: View): readonly (readonly ViewChange[])[] {
    // Each replica gets a list of the messages that it can contribute. An honest one has only the message that it sent.
    const ofHonest = this.sent.flatMap((message) =>
      message.type === 'viewChange' && message.view === view
        ? [[viewChangeOf(message.by, view, message.prepared)]]
        : [],
    )

    // A faulty replica may report nothing, or anything that it can prove.
    const claims: (Claim | null)[] = [null]
    for (let earlier = 0; earlier < view; earlier++) {
      for (const value of values) {
        if (this.isProvable({ view: earlier, value })) claims.push({ view: earlier, value })
      }
    }
    const ofFaulty = this.faulty.map((by) => claims.map((claim) => viewChangeOf(by, view, claim)))

    return choices([...ofHonest, ...ofFaulty], quorum)
  }
}

/**
 * All ways to choose `count` of the lists, and one item from each of them. Choosing two of `[[a], [b, c], [d]]` gives
 * ab, ac, ad, bd and cd.
 */
function choices<T>(lists: readonly (readonly T[])[], count: number): readonly (readonly T[])[] {
  if (count === 0) return [[]]
  const [first, ...rest] = lists
  if (first === undefined) return []

  const completions = choices(rest, count - 1)
  const withFirst = first.flatMap((item) => completions.map((others) => [item].concat(others)))
  const withoutFirst = choices(rest, count)
  return [...withFirst, ...withoutFirst]
}

/** The model for `synod explore`. */
export const explorablePbft: Explorable = describeModel({
  name: 'pbft',
  description: 'PBFT with four replicas, one of them Byzantine, and one sequence number',
  bounds: {
    views: integer('Number of view changes; no replica enters a later view', 1, 0, 4),
    liars: integer('Number of Byzantine replicas; PBFT tolerates only one', 1, 0, 3),
    liar: integer('Index of the first Byzantine replica; 0 is the primary of view 0', 3, 0, 3),
  },
  space: (bounds) => new PbftSpace(bounds),
})

/** The model's state space, which also tells the user what the bounds exclude. */
class PbftSpace extends ModelSpace<ExploredReplica, null, SentMessage> {
  private readonly bounds: PbftBounds

  constructor(bounds: PbftBounds) {
    super(pbftModel(bounds))
    this.bounds = bounds
  }

  override leftOut(): readonly string[] {
    return [`what follows when somebody asks for a view after ${this.bounds.views}`]
  }
}
