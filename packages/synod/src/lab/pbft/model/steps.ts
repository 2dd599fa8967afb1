import { present, type NodeId } from '../../../core/index.ts'
import type { ModelState, Take } from '../../../explorer/index.ts'
import { inheritanceOf, primaryOf, type Pbft, type View, type ViewChange } from '../../../protocols/pbft/index.ts'
import { Deliverable } from './deliverable.ts'
import { group, quorum, values, type ExploredReplica, type SentMessage, type Value } from './explored-replica.ts'
import { newViewOf, prePrepareOf, requests, valueOf, voteOf } from './messages.ts'
import { runStep, type Outcome } from './run-step.ts'

// The steps of the PBFT model, each of which delivers messages to the production class. A replica does nothing visible
// until it has a quorum of votes. Delivering votes one by one would only multiply the states, so one step delivers a
// whole quorum. `Deliverable` knows which messages are available in a state.
//
// Between steps, the model keeps only a few fields of each replica (`ExploredReplica`):
//
// - `view` is its view. If `changing` is set, it has only asked for that view, and is waiting for it to begin.
// - `accepted` and `prepared` are each a value with the view in which it was accepted or prepared. `decided` is just a
//   value. Each of the three is null until the replica gets that far.
//
// The values are the requests 'x' and 'y', and 'null' for PBFT's null request. A real null means no value.

/** A state of the search: each honest replica (`processes`), no shared state, and all messages sent so far. */
export type State = ModelState<ExploredReplica, null, SentMessage>
/** The model checker's callback, which is told of each possible step: its description, and what it changes. */
type DeclareStep = Take<ExploredReplica, null, SentMessage>

/** Runs `act` on the current replica, and declares it as a possible step with this description if it has an effect. */
type TryStep = (text: string, act: (pbft: Pbft) => void) => Outcome

/** `action` is the step's description, and `changed` says whether it changed the replica. */
type CachedOutcome = Outcome & { readonly action: string; readonly changed: boolean }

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
export class Steps {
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
    let isTimerRunning = true
    if (!isNewPrimary) {
      const outcome = step(text, receiveViewChanges(id, viewChanges))
      isTimerRunning = hasStartedTimer(outcome, target)
    }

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
