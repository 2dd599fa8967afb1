import { present, type NodeId } from '../../../core/index.ts'
import type { ModelState, Take } from '../../../explorer/index.ts'
import { primaryOf, type Pbft, type View } from '../../../protocols/pbft/index.ts'
import { Deliverable } from './deliverable.ts'
import { group, quorum, values, type ExploredReplica, type SentMessage } from './explored-replica.ts'
import { prePrepareOf, requests, voteOf } from './messages.ts'
import { runStep, type Outcome } from './run-step.ts'
import { ViewSteps, type Turn } from './view-steps.ts'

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

/** `action` is the step's description, and `changed` says whether it changed the replica. */
type CachedOutcome = Outcome & { readonly action: string; readonly changed: boolean }

/** Enumerates the possible next steps. The outcome of a step is cached for each state of the replica. */
export class Steps {
  private readonly honest: readonly NodeId[]
  private readonly faulty: readonly NodeId[]
  /** The highest view that a replica may enter. */
  private readonly lastView: View
  private readonly viewSteps: ViewSteps
  private readonly cache = new WeakMap<ExploredReplica, Map<string, CachedOutcome>>()

  constructor(honest: readonly NodeId[], faulty: readonly NodeId[], lastView: View) {
    this.honest = honest
    this.faulty = faulty
    this.lastView = lastView
    this.viewSteps = new ViewSteps(faulty, lastView)
  }

  /** Passes every step that changes something to `take`. */
  all(state: State, take: DeclareStep): void {
    const deliverable = new Deliverable(state.messages, this.faulty)
    for (const [i, replica] of state.processes.entries()) {
      const id = present(this.honest[i], 'each process is an honest replica')
      // Runs `act` on a copy of the replica. Each call starts from the same state, so two calls are alternatives, and
      // not a sequence.
      const step = (text: string, act: (pbft: Pbft) => void): Outcome => {
        const outcome = this.outcomeOf(id, replica, text, act)
        const hasEffect = outcome.changed || outcome.sent.some((sent) => !deliverable.has(sent))
        if (hasEffect) take(outcome.action, { process: [i, outcome.replica], sends: outcome.sent })
        return outcome
      }

      // Each of these methods calls `step` for every step of its kind that the replica could take next.
      const turn = { id, replica, deliverable, step }
      this.propose(turn)
      this.deliverPrepares(turn)
      this.deliverCommits(turn)
      this.viewSteps.leaveView(turn)
      this.viewSteps.enterViews(turn)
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
}
