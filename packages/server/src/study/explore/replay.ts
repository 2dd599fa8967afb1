import { replay, type Explorable, type Exploration } from 'synod/internal/explorer'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { readText } from '../../base/input.ts'
import { stepTapeIn } from '../play/tape-format.ts'
import { explorationIn } from './artefact.ts'
import { modelFor, withDescription } from './own-protocol.ts'
import { modelNamed, spaceOf } from './models.ts'
import { pathLines, readable } from './readable.ts'

/** How much to print. */
interface ReplayOutput {
  readonly json?: boolean
  /** Omits the list of events. */
  readonly quiet?: boolean
}

/** How a replay ended: in a final state, or at the first step that is no longer possible. */
interface Ending {
  /** The index of that step, or `start` if the initial state no longer exists. Undefined if all steps were possible. */
  readonly stopsAt?: number | 'start'
  readonly state?: string
  /** Describes the violation, if the final state still has it. */
  readonly broken?: string
}

/** `synod explore --artefact`: replays a counterexample against the current code. Returns the exit code. */
export async function replayExploration(
  file: string,
  options: ReplayOutput & { readonly protocol?: string | undefined },
  text: string = readText(file),
): Promise<number> {
  const exploration = explorationIn(file, text)
  const { protocol } = options
  if (protocol !== undefined)
    return withDescription(protocol, (description) =>
      replayIn(modelFor(file, exploration, description), exploration, options),
    )

  // Only the runs of a user's protocol have a recording, which `stepTapeIn` looks for.
  const isBuiltIn = stepTapeIn(file, text) === undefined
  if (isBuiltIn) return replayIn(modelNamed(exploration.model), exploration, options)

  throw new UsageError(
    `${file} is a run of your own protocol. Pass its file: ${invocation()} explore --artefact ${quoted(file)} --protocol ./protocol.ts`,
  )
}

function replayIn(model: Explorable, exploration: Exploration, { json = false, quiet = false }: ReplayOutput): number {
  const ending = replayPath(model, exploration)
  if (json) printJson(asJson(exploration, ending))
  else printReplay(exploration, ending, quiet)
  return ending.broken === undefined ? exitCodes.ok : exitCodes.failed
}

function replayPath(explorable: Explorable, { model, bounds, property, start, path }: Exploration): Ending {
  const space = spaceOf(explorable, bounds)
  const index = space.properties.findIndex(({ name }) => name === property)
  if (index < 0) throw new UsageError(`${model} has no property "${property}"`)

  const { state, at } = replay(space, start, path)
  if (at !== undefined) return { stopsAt: at }

  // `judge` takes a set of properties, with one bit for each, and returns those that the state violates.
  const isBroken = space.judge(state, 1 << index) !== 0
  const stateText = space.stateText(state)
  return isBroken ? { state: stateText, broken: space.finding(state, index) } : { state: stateText }
}

function asJson({ model, bounds, property, start, path }: Exploration, { stopsAt, state, broken }: Ending): object {
  const events = path.map(({ event }) => event)
  const ending = { stopsAt: stopsAt ?? null, state: state ?? null, broken: broken ?? null }
  return { model, bounds, property, start, path: events, ...ending }
}

function printReplay({ model, property, start, path }: Exploration, ending: Ending, quiet: boolean): void {
  const { stopsAt, state, broken } = ending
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
  printLine(broken === undefined ? `No longer violated: ${property}` : `Violated: ${property}\n  ${readable(broken)}`)
}
