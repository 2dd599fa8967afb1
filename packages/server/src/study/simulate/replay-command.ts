import { isExploration } from 'synod/internal/explorer'
import type { Artefact } from 'synod/internal/simulator'
import { quoted } from '../../base/shell.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'
import { explorationIn } from '../explore/artefact.ts'
import { replayExploration } from '../explore/replay.ts'
import { artefactIn } from './files/artefact-file.ts'
import { isFile } from './protocol-file.ts'
import { checkPlan } from './files/plan-shape.ts'
import type { Protocol } from './protocols.ts'
import { replay } from './replay.ts'
import type { SimulateOptions } from './settings.ts'
import { withThreads, type SimulateEnvironment } from './worker-threads.ts'

// `synod simulate --artefact FILE`: reads a replay file (an "artefact"), finds its protocol, validates its plan, and
// runs that plan again.

/**
 * Replays the file, and returns the exit code. `target` is the protocol that the user has named, if any: the name of a
 * built-in one, or the path of a source file with their own.
 */
export async function replayFile(
  file: string,
  target: string | undefined,
  options: SimulateOptions,
  environment: SimulateEnvironment,
): Promise<number> {
  const text = readText(file)
  if (isExploration(text)) return replayModelCheckerFile(file, text, target, options)

  const artefact = artefactIn(file, text)
  const recordedName = artefact.plan.protocol
  const protocol =
    target === undefined
      ? await findRecordedProtocol(file, recordedName, environment)
      : await environment.findProtocol(target)
  if (recordedName !== protocol.name)
    throw new UsageError(`${file} is a replay file for ${recordedName}, not for ${protocol.name}`)
  checkArtefactPlan(file, artefact, protocol, target)

  // The run happens on a worker thread, and `interruption` reports Ctrl-C. A scenario would fix parts of the plans that
  // are drawn from seeds. None is needed, because the file has the whole plan: its nodes, faults and requests.
  const noScenario = {}
  const threadCount = 1
  return withThreads(environment, protocol, noScenario, threadCount, async ([thread], interruption) =>
    // The one thread always exists, but the compiler cannot know that.
    thread === undefined ? exitCodes.failed : replay(artefact, protocol, thread, options, interruption),
  )
}

/**
 * Throws `UsageError` if the file's plan is invalid. If the user has named no protocol, the error adds a hint: the file
 * may come from a user's protocol that shares its name with a built-in one, whose plans look different.
 */
function checkArtefactPlan(file: string, { plan }: Artefact, protocol: Protocol, target: string | undefined): void {
  if ('without' in plan)
    throw new UsageError(
      `${file} is a run with a rule switched off, which only the playground can replay: npx synod play ${quoted(file)}`,
    )

  try {
    checkPlan(`${file}: plan`, plan, protocol)
  } catch (cause) {
    if (target !== undefined || !(cause instanceof UsageError)) throw cause
    throw new UsageError(
      `${cause.message}\nIf it comes from your own protocol that is also called ${protocol.name}, pass that protocol's file: ` +
        ownProtocolCommand(file),
      { cause },
    )
  }
}

/** The command that replays a file with a user's protocol. */
function ownProtocolCommand(artefact: string): string {
  return `npx synod simulate ./protocol.ts --artefact ${quoted(artefact)}`
}

/**
 * Finds the protocol that a replay file names. This works only for a built-in protocol, because the file does not say
 * where the source of a user's protocol is. Throws a `UsageError` that asks for that source.
 */
async function findRecordedProtocol(
  file: string,
  recordedName: string,
  environment: SimulateEnvironment,
): Promise<Protocol> {
  try {
    return await environment.findProtocol(recordedName)
  } catch (cause) {
    if (!(cause instanceof UsageError)) throw cause
    throw new UsageError(
      `${file} is a run of ${JSON.stringify(recordedName)}, which is not a built-in protocol. Pass the protocol's file: ` +
        ownProtocolCommand(file),
      { cause },
    )
  }
}

/** A model checker replay file holds a path through a model instead of a plan, so the model checker replays it. */
function replayModelCheckerFile(
  file: string,
  text: string,
  target: string | undefined,
  options: SimulateOptions,
): Promise<number> {
  // The user has passed the source of their own protocol, so the model comes from there.
  if (target !== undefined && isFile(target)) return replayExploration(file, { ...options, protocol: target }, text)

  const { model } = explorationIn(file, text)
  if (target !== undefined && target !== model)
    throw new UsageError(`${file} is a model checker replay file for ${model}, not for ${target}`)
  return replayExploration(file, options, text)
}
