import { isError } from 'synod/internal/core'
import type { Explorable, Exploration } from 'synod/internal/explorer'
import { describedModel, NotExplorable } from 'synod/internal/lab'
import { descriptionOf, type AnyDescription } from 'synod/internal/simulator'
import { CommandError, messageOf, UsageError } from '../../base/exit.ts'
import { forbidNondeterminism } from '../nondeterminism.ts'
import { subjectOfFile } from '../simulate/protocol-file.ts'
import type { ExploreOptions } from './settings.ts'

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

/** Parses `--input-list`, if it is given. Throws `UsageError`. The model checks the items against the protocol. */
export function inputListOf({ inputList: text, inputs: count }: ExploreOptions): readonly unknown[] | undefined {
  if (text === undefined) return undefined
  if (count !== undefined) throw new UsageError('--input-list sets the number of inputs, so omit --inputs')

  const expectation = `--input-list must be a JSON array, such as '[{"propose":1},{"propose":2}]'`
  let list: unknown
  try {
    list = JSON.parse(text)
  } catch (cause) {
    throw new UsageError(`${expectation}: ${messageOf(cause)}`, { cause })
  }
  if (!Array.isArray(list)) throw new UsageError(expectation)
  return list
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
  { model: name, bounds, inputList }: Exploration,
  description: AnyDescription,
): Explorable {
  // `synod exercise` saves its scripted runs in the same format, but without bounds.
  if (Object.keys(bounds).length === 0)
    throw new UsageError(`${file} records a scripted run, which can only be viewed: pass it alone to synod play`)
  if (name !== description.name)
    throw new UsageError(`${file} is a replay file for ${name}, not for ${description.name}`)

  const model = describedModel(description, { inputList })
  for (const { name: bound, least, most } of model.parameters) {
    const value = bounds[bound]
    if (value === undefined) throw new UsageError(`${file} is a replay file for a built-in model: omit --protocol`)
    if (!Number.isInteger(value) || value < least || value > most)
      throw new UsageError(`${file}: bounds.${bound} must be an integer from ${least} to ${most}`)
  }
  return model
}
