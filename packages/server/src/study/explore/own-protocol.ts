import { isError } from 'synod/internal/core'
import { replay, type Envelope, type Explorable, type Exploration } from 'synod/internal/explorer'
import { describedModel, NotExplorable, type DescribedSpace } from 'synod/internal/lab'
import { descriptionOf, type AnyDescription } from 'synod/internal/simulator'
import { CommandError, messageOf, UsageError } from '../../base/exit.ts'
import { forbidNondeterminism } from '../nondeterminism.ts'
import { StepTape } from '../play/step-tape.ts'
import { subjectOfFile } from '../simulate/protocol-file.ts'
import { readable } from './readable.ts'

// Lets `synod explore` and `synod play` run a protocol from a user's file. The user passes a description of the
// protocol to `describeProtocol`, and exports the result as `subject`. The model checker builds its model from that
// description.

/**
 * Loads the description of a user's protocol, and passes it to `use`. If the protocol turns out to be unfit for the
 * model checker, also while `use` runs, this throws a `UsageError` that names the file.
 */
export async function withDescription<Result>(
  protocolFile: string,
  use: (description: AnyDescription) => Result | Promise<Result>,
): Promise<Result> {
  const description = descriptionOf(await subjectOfFile(protocolFile))
  if (description === undefined)
    throw new UsageError(
      `${protocolFile} cannot be explored: \`subject\` must be the unchanged result of describeProtocol`,
    )

  try {
    return await use(description)
  } catch (cause) {
    if (cause instanceof CommandError) throw cause

    // `NotExplorable` is the model checker's own refusal, and its message says enough. Any other error was thrown by
    // the user's code, so add the first frame of the stack, which shows the user where.
    const isFromUserCode = isError(cause) && !(cause instanceof NotExplorable)
    const messageAndFrame = isFromUserCode ? cause.stack?.split('\n', 2).join('\n') : undefined
    throw new UsageError(`${protocolFile} cannot be explored: ${messageAndFrame ?? messageOf(cause)}`, { cause })
  }
}

/**
 * Runs part of a search, during which `Math.random`, `Date.now` and real timers throw. A handler that used them would
 * have outcomes that the search never sees.
 */
export function deterministically<Result>(run: () => Result): Result {
  const restore = forbidNondeterminism((what) => new NotExplorable(`it ${what}`))
  try {
    return run()
  } finally {
    restore()
  }
}

/**
 * Returns the model in which the counterexample from the replay file `file` can be replayed. Throws `UsageError` unless
 * the file's model name and bounds (the limits of the search) fit the user's protocol.
 */
export function modelForReplay(
  file: string,
  { model: name, bounds }: Exploration,
  description: AnyDescription,
): Explorable {
  // `synod exercise` saves its scripted runs in the same format, but without bounds.
  if (Object.keys(bounds).length === 0)
    throw new UsageError(`${file} records a scripted run, which can only be viewed: pass it alone to synod play`)
  if (name !== description.name)
    throw new UsageError(`${file} is a replay file for ${name}, not for ${description.name}`)

  const model = describedModel(description)
  for (const { name: bound, least, most } of model.parameters) {
    const value = bounds[bound]
    if (value === undefined) throw new UsageError(`${file} is a replay file for a built-in model: omit --protocol`)
    if (!Number.isInteger(value) || value < least || value > most)
      throw new UsageError(`${file}: bounds.${bound} must be an integer from ${least} to ${most}`)
  }
  return model
}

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
