import type { NodeId } from '../../../core/index.ts'
import { inheritanceOf, primaryOf, type Pbft, type View, type ViewChange } from '../../../protocols/pbft/index.ts'
import type { Deliverable } from './deliverable.ts'
import { group, quorum, type ExploredReplica, type Value } from './explored-replica.ts'
import { newViewOf, requests, valueOf } from './messages.ts'
import type { Outcome } from './run-step.ts'

// The steps of the PBFT model that change views. A view change has three parts:
//
// 1. A replica asks for a later view, with a view-change message that reports what it has prepared. Its `view` is then
//    that later view, and `changing` is set until the view begins.
// 2. The primary of that view receives a quorum of such messages, and sends a new-view message. The view _inherits_ the
//    value that was prepared in the latest view that they report, if any.
// 3. Each backup receives the new-view message, and enters the view.
//
// The model has four replicas (`group`), which agree on the _value_ of a single sequence number. That is the request
// 'x' or 'y', or the string 'null' for PBFT's null request. JavaScript's null means that there is no value.
//
// Between steps, the model keeps only a summary of what each replica has on disk, an `ExploredReplica`. Each step
// builds a real `Pbft` from that summary, so it must supply again any messages and timer state that it relies on.

/** One honest replica whose possible steps are being listed. */
export interface Turn {
  readonly id: NodeId
  readonly replica: ExploredReplica
  /** The messages that the replica can receive: all that were ever sent, and any that a faulty replica can sign. */
  readonly deliverable: Deliverable
  /**
   * Runs `act` on a copy of the replica. If that has an effect, it is declared as a possible step, with this text. Each
   * call starts from the same state, so two calls are alternatives, and not a sequence.
   */
  readonly step: (text: string, act: (pbft: Pbft) => void) => Outcome
}

/** The lowest view that a replica can still enter: the one that it is waiting for, or else the next. */
function lowestEnterableView({ view, changing }: ExploredReplica): View {
  return changing ? view : view + 1
}

/** Enumerates the steps in which a replica leaves a view, or enters a later one. */
export class ViewSteps {
  private readonly faulty: readonly NodeId[]
  /** The highest view that a replica may enter. */
  private readonly lastView: View

  constructor(faulty: readonly NodeId[], lastView: View) {
    this.faulty = faulty
    this.lastView = lastView
  }

  /** A replica leaves its view because its timer fires (it "loses patience"), or because others ask for a later one. */
  leaveView(turn: Turn): void {
    const { view, changing } = turn.replica
    if (!changing && view < this.lastView) turn.step(`loses patience in view ${view}`, (pbft) => pbft.resign())

    for (let target = lowestEnterableView(turn.replica); target <= this.lastView; target++)
      this.deliverViewChanges(turn, target)
  }

  /**
   * Tries two alternative steps that the others' view-change messages for `target` make possible:
   *
   * 1. The replica receives the messages.
   * 2. The replica is already waiting for `target`. The messages would start its timer, and that timer fires, so it
   *    gives up on `target`. Whether they start the timer is learned from the outcome of step 1.
   */
  private deliverViewChanges(turn: Turn, target: View): void {
    const { id, replica, deliverable, step } = turn
    // There is one message from each other replica that has asked for `target` or a later view.
    const viewChanges = deliverable.viewChangesFrom(target).filter(({ signer }) => signer !== id)
    if (viewChanges.length === 0) return
    const text = `hears view-changes of ${viewChanges.map(describeViewChange).join(', ')}`

    // Step 1. It is left out for a replica that is changing views and would lead `target`, because `beginView` gives
    // that replica every possible quorum of these messages. Its timer is assumed to be running.
    const isNewPrimary = replica.changing && primaryOf(group, target) === id
    let isTimerRunning = true
    if (!isNewPrimary) {
      const outcome = step(text, receiveViewChanges(id, viewChanges))
      isTimerRunning = hasStartedTimer(outcome, target)
    }

    // Step 2. The timer may fire once a quorum has asked for the view that the replica is waiting for. The replica then
    // asks for the next view, which must not be beyond `lastView`.
    const isWaitingForTarget = replica.changing && replica.view === target
    const mayAskForNextView = target < this.lastView
    const mayGiveUp =
      isTimerRunning && isWaitingForTarget && mayAskForNextView && deliverable.countAskingFor(target) >= quorum
    if (!mayGiveUp) return

    step(`${text}, and loses patience`, (pbft) => {
      // The model does not keep what a timer is for, so tell the replica before firing it.
      pbft.state.awaited = 'newView'
      pbft.timeout('viewChange')
    })
  }

  /**
   * A replica enters a later view: as a backup when it is told to, or as the primary once it has asked for the view.
   */
  enterViews(turn: Turn): void {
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
      // The backup also gets the request behind the inherited value. The null request has none.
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
        // `missing` is not empty if the primary knows the inherited request only by its digest.
        for (const request of Object.values(requests))
          if (request !== undefined && pbft.state.missing.length > 0) pbft.receive(request, id)
      })
    }
  }

  /** All values with which a faulty primary can start the view. Null stands for a view that inherits nothing. */
  private faultyNewViews(view: View, deliverable: Deliverable): readonly (Value | null)[] {
    // It may choose any quorum of view-change messages. `digests[0]` is what the only sequence number then inherits.
    const digests = deliverable.quorums(view).map((chosen) => inheritanceOf(chosen).digests[0])
    return [...new Set(digests)].map((digest) => (digest === undefined ? null : valueOf(digest)))
  }
}

/** Returns the action in which the replica `id` receives these messages from the others. */
function receiveViewChanges(id: NodeId, viewChanges: readonly ViewChange[]): (pbft: Pbft) => void {
  return (pbft) => {
    // The model does not keep received messages, so the replica must also get its own view-change again.
    const ownViewChange = pbft.state.changing
    if (ownViewChange !== undefined) pbft.receive(ownViewChange, id)
    for (const viewChange of viewChanges) pbft.receive(viewChange, viewChange.signer)
  }
}

/** Whether a step has started the timer with which the replica waits for this view to begin. */
function hasStartedTimer({ armed: hasSetTimer, replica: replicaAfter }: Outcome, view: View): boolean {
  return hasSetTimer && replicaAfter.view === view
}

/** Describes a view-change message: its sender, and the part that determines its effect. */
function describeViewChange({ signer, view, prepared: [first] }: ViewChange): string {
  const claim = first === undefined ? '' : ` with ${valueOf(first.digest)} of view ${first.view}`
  return `${signer} for ${view}${claim}`
}
