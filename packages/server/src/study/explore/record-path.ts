import { replay, type Envelope, type Exploration } from 'synod/internal/explorer'
import type { DescribedSpace } from 'synod/internal/lab'
import { UsageError } from '../../base/exit.ts'
import { StepTape } from '../play/step-tape.ts'
import { readable } from './readable.ts'

// Records the counterexample that `synod explore` has found in a user's protocol. A `DescribedSpace` has the states of
// that protocol, and an `Exploration` has the path of events from an initial state to the violation.

/**
 * Follows a counterexample's path, and returns the text of a replay file with a recording of each step (a "tape"). The
 * playground shows that recording without the user's module.
 */
export function recordPath(space: DescribedSpace, exploration: Exploration): string {
  const { model, start, path, property } = exploration
  const tape = new StepTape(model)
  const recorder = new StateRecorder(space, tape)

  // Replaying an empty path gives the initial state.
  const { state: initial } = replay(space, start, [])
  if (initial === undefined) throw new UsageError(`${model} no longer has initial state ${start}`)
  recorder.recordState(initial)

  const recordStep = (nextState: Int32Array, eventId: number): void => {
    // `happening` describes an event. It has a `delivery` if the event is the arrival of a message.
    const { text, delivery } = space.happening(eventId)
    tape.step(readable(text))
    if (delivery !== undefined) recorder.recordArrival(delivery.envelope)
    recorder.recordState(nextState)
  }
  const { state: final = initial, at: stoppedAt } = replay(space, start, path, recordStep)

  // If the protocol has changed since the path was found, the replay may stop early, at this index of the path.
  if (typeof stoppedAt === 'number')
    tape.step(`This event is no longer possible: ${readable(path[stoppedAt]?.event ?? '')}`)

  // `judge` takes a bit mask of the properties to check, and returns the mask of those that the state violates.
  const propertyIndex = space.properties.findIndex(({ name }) => name === property)
  const isViolated = propertyIndex >= 0 && space.judge(final, 1 << propertyIndex) !== 0
  return tape.file(exploration, isViolated)
}

/** Writes successive states to a tape. A message that is in flight now, and was not before, has just been sent. */
class StateRecorder {
  private readonly space: DescribedSpace
  private readonly tape: StepTape
  /** The messages in flight in the latest state, each with the function that records its arrival. */
  private inFlight = new Map<Envelope<unknown>, () => void>()

  constructor(space: DescribedSpace, tape: StepTape) {
    this.space = space
    this.tape = tape
  }

  /** Records each node of a state, and the messages that are new in it. A state is encoded as integers. */
  recordState(state: Int32Array): void {
    const { space, tape } = this
    for (const node of space.participants(state)) tape.node(node.id, node.up ? node : undefined)

    const inFlightBefore = this.inFlight
    this.inFlight = new Map()
    for (const envelope of space.scene(state).messages) {
      const { from, to, message } = envelope
      // A node's messages to itself are not recorded.
      if (from === to) continue

      // `tape.sent` records a new message, and returns the function that records its arrival.
      let onArrival = inFlightBefore.get(envelope)
      if (onArrival === undefined) onArrival = tape.sent(from, to, message)
      this.inFlight.set(envelope, onArrival)
    }
  }

  recordArrival(envelope: Envelope<unknown>): void {
    const onArrival = this.inFlight.get(envelope)
    onArrival?.()
  }
}
