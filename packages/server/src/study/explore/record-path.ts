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

  // `tape.sent` records a message, and returns a function that records its arrival. This map keeps those functions for
  // the messages in flight. It is rebuilt for each state, and a message that it did not contain before is a new one.
  let arrivalRecorders = new Map<Envelope<unknown>, () => void>()

  // Records each node of a state, and the messages that are new in it. The model checker encodes a state as integers.
  const recordState = (state: Int32Array): void => {
    for (const node of space.participants(state)) tape.node(node.id, node.up ? node : undefined)

    const previousRecorders = arrivalRecorders
    arrivalRecorders = new Map()
    for (const envelope of space.scene(state).messages) {
      const { from, to, message } = envelope
      // A node's messages to itself are not recorded.
      if (from === to) continue

      const recordArrival = previousRecorders.get(envelope) ?? tape.sent(from, to, message)
      arrivalRecorders.set(envelope, recordArrival)
    }
  }

  // Replaying an empty path gives the initial state.
  const { state: initial } = replay(space, start, [])
  if (initial === undefined) throw new UsageError(`${model} no longer has initial state ${start}`)
  recordState(initial)

  const { state: final = initial, at: stoppedAt } = replay(space, start, path, (nextState, event) => {
    const { text, delivery } = space.happening(event)
    tape.step(readable(text))
    if (delivery !== undefined) {
      const recordArrival = arrivalRecorders.get(delivery.envelope)
      recordArrival?.()
    }
    recordState(nextState)
  })

  // If the protocol has changed since the path was found, the replay may stop early, at this index of the path.
  if (typeof stoppedAt === 'number')
    tape.step(`This event is no longer possible: ${readable(path[stoppedAt]?.event ?? '')}`)

  // `judge` takes a bit mask of the properties to check, and returns the mask of those that the state violates.
  const propertyIndex = space.properties.findIndex(({ name }) => name === property)
  const isViolated = propertyIndex >= 0 && space.judge(final, 1 << propertyIndex) !== 0
  return tape.file(exploration, isViolated)
}
