import { replay, type Explorable, type Exploration } from 'synod/internal/explorer'
import { checkTitle } from 'synod/internal/simulator'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { readText } from '../../base/input.ts'
import { stepTapeIn } from '../play/tape-format.ts'
import { explorationIn } from './artefact.ts'
import { modelForReplay, withDescription } from './own-protocol.ts'
import { modelNamed, spaceOf } from './models.ts'
import { pathLines, readable } from './readable.ts'

/** How much to print. */
interface ReplayOutput {
  readonly json?: boolean
  /** Omits the list of events. */
  readonly quiet?: boolean
}

/** How a replay ended: in a final state, or at the first step that is no longer possible. */
interface ReplayResult {
  /** The index of that step, or `start` if the initial state no longer exists. Undefined if all steps were possible. */
  readonly stopsAt?: number | 'start'
  readonly state?: string
  /** Describes the violation, if the final state still has it. */
  readonly violation?: string
}

/**
 * `synod explore --artefact`: replays a counterexample against the current code, and returns the exit code. The replay
 * file holds an `Exploration`: the name of a model, the bounds of the search, the violated property, and the path of
 * events that led to the violation. `options.protocol` is the source file of a user's protocol, if the model is one.
 */
export async function replayExploration(
  file: string,
  options: ReplayOutput & { readonly protocol?: string | undefined },
  text: string = readText(file),
): Promise<number> {
  const exploration = explorationIn(file, text)
  const { protocol } = options
  if (protocol !== undefined)
    return withDescription(protocol, (description) =>
      replayAndPrint(modelForReplay(file, exploration, description), exploration, options),
    )

  // The replay file of a user's protocol includes a recording of the steps (a tape). That of a built-in model does not.
  const isBuiltIn = stepTapeIn(file, text) === undefined
  if (isBuiltIn) return replayAndPrint(modelNamed(exploration.model), exploration, options)

  throw new UsageError(
    `${file} is a run of your own protocol. Pass its file: ${invocation()} explore --artefact ${quoted(file)} --protocol ./protocol.ts`,
  )
}

function replayAndPrint(
  model: Explorable,
  exploration: Exploration,
  { json = false, quiet = false }: ReplayOutput,
): number {
  const result = replayPath(model, exploration)
  if (json) printJson(asJson(exploration, result))
  else printReplay(exploration, result, quiet)
  return result.violation === undefined ? exitCodes.ok : exitCodes.failed
}

function replayPath(explorable: Explorable, { model, bounds, property, start, path }: Exploration): ReplayResult {
  const space = spaceOf(explorable, bounds)
  const propertyIndex = space.properties.findIndex(({ name }) => name === property)
  if (propertyIndex < 0) throw new UsageError(`${model} has no property "${property}"`)

  const { state, at: stopsAt } = replay(space, start, path)
  if (stopsAt !== undefined) return { stopsAt }

  // `judge` takes a bit mask of the properties to check, and returns the mask of those that the state violates.
  const isViolated = space.judge(state, 1 << propertyIndex) !== 0
  const stateText = space.stateText(state)
  return isViolated ? { state: stateText, violation: space.finding(state, propertyIndex) } : { state: stateText }
}

function asJson({ model, bounds, property, start, path }: Exploration, result: ReplayResult): object {
  const events = path.map(({ event }) => event)
  const { stopsAt = null, state = null, violation = null } = result
  return { model, bounds, property, start, path: events, stopsAt, state, broken: violation }
}

function printReplay({ model, property, start, path }: Exploration, result: ReplayResult, quiet: boolean): void {
  const { stopsAt, state, violation } = result
  if (stopsAt === 'start') {
    printLine(`${model} no longer has initial state ${start}`)
    return
  }

  if (!quiet) {
    for (const line of pathLines(path.slice(0, stopsAt))) printLine(line)
  }

  if (stopsAt !== undefined) {
    printLine(`\nThis event is no longer possible: ${readable(path[stopsAt]?.event ?? '')}`)
    return
  }

  printLine(`\nFinal state:\n${readable(state ?? '')}\n`)
  printLine(
    violation === undefined
      ? `No longer violated: ${checkTitle(property)}`
      : `Violated: ${checkTitle(property)}\n  ${readable(violation)}`,
  )
}
