import { isError } from 'synod/internal/core'
import { replay, type Envelope, type Explorable, type Exploration } from 'synod/internal/explorer'
import { describedModel, NotExplorable, type DescribedSpace } from 'synod/internal/lab'
import { descriptionOf, type AnyDescription } from 'synod/internal/simulator'
import { CommandError, messageOf, UsageError } from '../../base/exit.ts'
import { forbidNondeterminism } from '../nondeterminism.ts'
import { StepTape } from '../play/step-tape.ts'
import { subjectOfFile } from '../simulate/protocol-file.ts'
import { readable } from './readable.ts'

// Lets `synod explore` and `synod play` run a protocol from a user's file, whose `subject` is the result of
// `describeProtocol`.

/** Loads a user's protocol and passes it to `use`. Throws `UsageError` if the model checker cannot run it. */
export async function withDescription<Result>(
  module: string,
  use: (description: AnyDescription) => Result | Promise<Result>,
): Promise<Result> {
  const description = descriptionOf(await subjectOfFile(module))
  if (description === undefined)
    throw new UsageError(`${module} cannot be explored: \`subject\` must be the unchanged result of describeProtocol`)

  try {
    return await use(description)
  } catch (cause) {
    if (cause instanceof CommandError) throw cause

    // Any other error comes from the user's code outside the handlers, so its stack says where.
    const isFromUserCode = isError(cause) && !(cause instanceof NotExplorable)
    const messageAndFrame = isFromUserCode ? cause.stack?.split('\n', 2).join('\n') : undefined
    throw new UsageError(`${module} cannot be explored: ${messageAndFrame ?? messageOf(cause)}`, { cause })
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

/** The model in which a counterexample can be replayed. Throws `UsageError` if it comes from another model. */
export function modelFor(file: string, { model: name, bounds }: Exploration, description: AnyDescription): Explorable {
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

  // Each message in flight, with the function that records its arrival.
  let inFlight = new Map<Envelope<unknown>, () => void>()

  const recordState = (state: Int32Array): void => {
    for (const node of space.participants(state)) tape.node(node.id, node.up ? node : undefined)

    const earlier = inFlight
    inFlight = new Map()
    for (const envelope of space.scene(state).messages) {
      const { from, to, message } = envelope
      if (from !== to) inFlight.set(envelope, earlier.get(envelope) ?? tape.sent(from, to, message))
    }
  }

  // An empty path gives the initial state.
  const { state: initial } = replay(space, start, [])
  if (initial === undefined) throw new UsageError(`${model} no longer has initial state ${start}`)
  recordState(initial)

  const { state: final = initial, at: stoppedAt } = replay(space, start, path, (next, event) => {
    const { text, delivery } = space.happening(event)
    tape.step(readable(text))
    if (delivery !== undefined) inFlight.get(delivery.envelope)?.()
    recordState(next)
  })
  if (typeof stoppedAt === 'number')
    tape.step(`This event is no longer possible: ${readable(path[stoppedAt]?.event ?? '')}`)

  // `judge` takes a set of properties, with one bit for each, and returns those that the state violates.
  const index = space.properties.findIndex(({ name }) => name === property)
  const isViolated = index >= 0 && space.judge(final, 1 << index) !== 0
  return tape.file(exploration, isViolated)
}
