import { walking, writeExploration } from 'synod/internal/explorer'
import type { Chosen, Explorable, Exploration, Finding, Space } from 'synod/internal/explorer'
import type { AnyDescription } from 'synod/internal/simulator'
import { describedModel, DescribedSpace } from 'synod/internal/lab'
import { explorableFlp } from 'synod/internal/lab/flp'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { printJson } from '../../terminal/output.ts'
import { quoted } from '../../base/shell.ts'
import { isFile } from '../simulate/protocol-file.ts'
import { checkOutputPath, writeExplorationFile } from './artefact.ts'
import { exploreFlp } from './flp.ts'
import { modelListText } from './help.ts'
import { boundsFromOptions, modelNamed, spaceOf } from './models.ts'
import { inputListOf, withDescription } from './own-protocol.ts'
import { recordPath } from './record-path.ts'
import { replayExploration } from './replay.ts'
import { printReport, reportJson, type SearchResult } from './report.ts'
import { runSearch, startSearch } from './run-search.ts'
import { withWatchdog, type SearchWatchdog } from './search-watchdog.ts'
import type { ExploreOptions } from './settings.ts'

// `synod explore` is the model checker: it visits every state that a model of a protocol can reach.
//
// A model (`Explorable`) has bounds, such as the number of crashes, each of which is a flag of the command. The values
// `chosen` for them determine the `Space` of states to search. The search checks two kinds of properties. An `always`
// property is an invariant, and is reported if a state violates it. A `sometimes` property is a coverage goal, and is
// reported if a state reaches it. Both reports are called findings. The path to a violation is a counterexample, which
// is saved in a replay file (`--artefact`).

/** The default `--max-states` for a user's protocol. Nobody has tuned its bounds, and its states may be infinite. */
const userProtocolStatesMax = 1_000_000
/** If that limit ends the search, these random walks sample the runs that were too long for it. */
const fallbackWalks = { walks: 10_000, steps: 100 }

/**
 * Runs `synod explore`, and returns the exit code. `name` is a built-in model, or the file of a user's protocol.
 * Without a name, the command replays a counterexample or lists the models.
 */
export async function explore(name: string | undefined, options: ExploreOptions): Promise<number> {
  const isUserProtocol = name !== undefined && isFile(name)
  if (options.inputList !== undefined && !isUserProtocol)
    throw new UsageError('--input-list is for a search of your own protocol: synod explore FILE --input-list JSON')

  if (name === undefined && options.artefact !== undefined) return replayExploration(options.artefact, options)
  if (options.protocol !== undefined)
    throw new UsageError(
      `--protocol replays a counterexample, so it needs --artefact and no model. To search, run: synod explore ${quoted(options.protocol)}`,
    )

  if (name === undefined) {
    process.stdout.write(modelListText())
    return exitCodes.ok
  }

  if (name.endsWith('.json'))
    throw new UsageError(`${name} is not a module. To replay it, run: synod explore --artefact ${quoted(name)}`)
  if (isUserProtocol) {
    return withDescription(name, (description) =>
      withWatchdog((watchdog) => exploreUserProtocol(name, description, options, watchdog)),
    )
  }

  const model = modelNamed(name)
  if (model !== explorableFlp) return reportResult(await searchModel(model, options), options)

  // The model `flp` does not look for a violation. It constructs the endless run of the FLP impossibility proof.
  if (options.sleepSets === true)
    throw new UsageError('--sleep-sets is not supported for flp, which has its own search')
  return exploreFlp(boundsFromOptions(model, options), checkedOutputPath(model, options), options)
}

/**
 * Explores a user's protocol, without the invariants that are named in `skipped`.
 *
 * The user may have written an invariant that remembers earlier states of a run. That works in the simulator, which
 * follows one run. But the model checker jumps between runs, so such an invariant can report a violation that no run
 * has. After such a false alarm, this function adds the invariant to `skipped`, and starts over.
 */
async function exploreUserProtocol(
  protocolFile: string,
  description: AnyDescription,
  options: ExploreOptions,
  watchdog: SearchWatchdog,
  skipped: readonly string[] = [],
): Promise<number> {
  // Random walks end by themselves. A systematic search gets a limit, unless the user has given one.
  const limitedOptions = options.order === 'random' ? options : { maxStates: userProtocolStatesMax, ...options }
  const model = describedModel(description, { skipped, inputList: inputListOf(options), guard: watchdog.guard })
  const mainSearch = await searchModel(model, limitedOptions, watchdog)

  // A user who has chosen an order or a limit gets exactly that search.
  const hasDefaultLimits = options.order === undefined && options.maxStates === undefined
  const result = hasDefaultLimits ? await addRandomWalks(mainSearch, options, watchdog) : mainSearch

  const { space, violation } = result
  // `DescribedSpace` is the space of a user's protocol.
  if (violation !== undefined && space instanceof DescribedSpace && space.isFalseAlarm(violation))
    return exploreUserProtocol(protocolFile, description, options, watchdog, [...skipped, violation.property])

  return reportResult(result, options, protocolFile)
}

/** If the search stopped only because of the limit on states, samples longer runs, and adds what they find. */
async function addRandomWalks(
  result: SearchResult,
  { seed = 1 }: ExploreOptions,
  watchdog: SearchWatchdog,
): Promise<SearchResult> {
  const { space, report, violation } = result
  const stoppedAtLimit = violation === undefined && !report.complete && !report.interrupted && !report.outOfMemory
  if (!stoppedAtLimit) return result

  const { report: walkReport, interrupted } = await runSearch(walking(space, { ...fallbackWalks, seed }), watchdog)
  const knownProperties = new Set(report.findings.map(({ property }) => property))
  const newFindings = walkReport.findings.filter(({ property }) => !knownProperties.has(property))
  const findings = [...report.findings, ...newFindings]

  return {
    ...result,
    report: { ...report, interrupted, outOfMemory: walkReport.outOfMemory, findings },
    violation: newFindings.find(({ kind }) => kind === 'always'),
    walked: walkReport,
  }
}

/** Returns where a counterexample would be saved. Throws `UsageError` now, rather than after a long search. */
function checkedOutputPath(
  { name }: Explorable,
  { artefact = `./synod-explore-${name}.json` }: ExploreOptions,
): string {
  checkOutputPath(artefact)
  return artefact
}

async function searchModel(
  model: Explorable,
  options: ExploreOptions,
  watchdog?: SearchWatchdog,
): Promise<SearchResult> {
  const chosen = boundsFromOptions(model, options)
  const artefact = checkedOutputPath(model, options)
  // Building a space already runs each node's `start`.
  const buildSpace = (): Space => spaceOf(model, chosen)
  const space = watchdog === undefined ? buildSpace() : watchdog.limit(buildSpace)

  const began = performance.now()
  const { report, interrupted } = await runSearch(startSearch(model.name, space, options), watchdog)
  const seconds = (performance.now() - began) / 1000

  const violation = report.findings.find(({ kind }) => kind === 'always')
  return { model, chosen, space, report: { ...report, interrupted }, seconds, violation, artefact }
}

/**
 * Prints the result, saves any counterexample, and returns the exit code. `protocolFile` is the source file of a user's
 * protocol, and undefined for a built-in model.
 */
function reportResult(result: SearchResult, options: ExploreOptions, protocolFile?: string): number {
  const { model, chosen, space, report, violation, artefact } = result
  if (violation !== undefined) {
    const inputList = inputListOf(options)
    const exploration = { ...explorationOf(model.name, chosen, violation), ...(inputList && { inputList }) }
    // For a user's protocol, the replay file also records each step, so that the playground can show it without the
    // code.
    const text = space instanceof DescribedSpace ? recordPath(space, exploration) : writeExploration(exploration)
    writeExplorationFile(artefact, text)
  }

  if (options.json === true) printJson(reportJson(result))
  else printReport(result, protocolFile)

  if (violation !== undefined) return exitCodes.failed
  if (report.outOfMemory) return exitCodes.unknown
  return report.interrupted ? exitCodes.interrupted : exitCodes.ok
}

function explorationOf(model: string, bounds: Chosen, { property, text, start, path }: Finding): Exploration {
  return { model, bounds, property, text, start: start.number, path }
}
