import { setImmediate } from 'node:timers/promises'
import {
  collisionBound,
  NamesMatter,
  searching,
  searchingWithSleepSets,
  walking,
  writeExploration,
} from 'synod/internal/explorer'
import type {
  Chosen,
  Exploration,
  Explorable,
  Finding,
  Progress,
  Searching,
  SearchReport,
  Space,
} from 'synod/internal/explorer'
import { counted, grouped, type AnyDescription } from 'synod/internal/simulator'
import { describedModel, DescribedSpace } from 'synod/internal/lab'
import { explorableFlp } from 'synod/internal/lab/flp'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { printJson, printLine } from '../../terminal/output.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { quoted } from '../../base/shell.ts'
import { goalText } from '../goal-text.ts'
import { isFile } from '../simulate/protocol-file.ts'
import { replayHint } from './replay-hint.ts'
import { checkOutputPath, writeExplorationFile } from './artefact.ts'
import { exploreFlp } from './flp.ts'
import { listText } from './help.ts'
import { chosenBy, modelNamed, spaceOf } from './models.ts'
import { pathLines, readable } from './readable.ts'
import { deterministically, recordPath, withDescription } from './own-protocol.ts'
import { replayExploration } from './replay.ts'
import type { ExploreOptions } from './settings.ts'

/**
 * The default `--max-states` for a user's own protocol. Nobody has tuned its bounds, and its states may be infinite.
 */
const ownStatesMax = 1_000_000
/** If that limit ends the search, these walks sample the runs that were too long for it. */
const ownWalks = { walks: 10_000, steps: 100 }

/**
 * `synod explore`: runs the model checker on a built-in model or on a user's protocol, and prints the result. Without a
 * name, it replays a counterexample or lists the models. Returns the exit code.
 *
 * A model's bounds, such as the number of crashes, determine its `Space` of states. A search reports findings of two
 * kinds: `always` is an invariant that a state violates, and `sometimes` is a coverage goal that a state reaches.
 */
export async function explore(name: string | undefined, options: ExploreOptions): Promise<number> {
  if (name === undefined && options.artefact !== undefined) return replayExploration(options.artefact, options)
  if (options.protocol !== undefined)
    throw new UsageError(
      `--protocol replays a counterexample, so it needs --artefact and no model. To search, run: synod explore ${quoted(options.protocol)}`,
    )

  if (name === undefined) {
    process.stdout.write(listText())
    return exitCodes.ok
  }

  if (name.endsWith('.json'))
    throw new UsageError(`${name} is not a module. To replay it, run: synod explore --artefact ${quoted(name)}`)
  if (isFile(name)) return withDescription(name, (description) => exploreOwn(name, description, options))

  const model = modelNamed(name)
  if (model !== explorableFlp) return conclude(await searchModel(model, options), options)

  if (options.sleepSets === true)
    throw new UsageError('--sleep-sets is not supported for flp, which has its own search')
  return exploreFlp(chosenBy(model, options), outputPath(model, options), options)
}

/**
 * Explores a user's protocol. An invariant that remembers earlier states can raise a false alarm in the model checker.
 * The search is then repeated, with that invariant among the `skipped` ones.
 */
async function exploreOwn(
  module: string,
  description: AnyDescription,
  options: ExploreOptions,
  skipped: readonly string[] = [],
): Promise<number> {
  const limited = options.order === 'random' ? options : { maxStates: ownStatesMax, ...options }
  const first = await searchModel(describedModel(description, skipped), limited)
  const hasDefaultLimits = options.order === undefined && options.maxStates === undefined
  const searched = hasDefaultLimits ? await addRandomWalks(first, options) : first

  const { space, violation } = searched
  if (violation !== undefined && space instanceof DescribedSpace && space.isFalseAlarm(violation))
    return exploreOwn(module, description, options, [...skipped, violation.property])

  return conclude(searched, options, module)
}

/** If only the limit of states has ended a search, samples longer runs, and adds their findings. */
async function addRandomWalks(searched: Searched, { seed = 1 }: ExploreOptions): Promise<Searched> {
  const { space, report, violation } = searched
  if (violation !== undefined || report.complete || report.interrupted || report.outOfMemory) return searched

  const { report: walked, interrupted } = await runSearch(walking(space, { ...ownWalks, seed }))
  const knownProperties = new Set(report.findings.map(({ property }) => property))
  const added = walked.findings.filter(({ property }) => !knownProperties.has(property))

  return {
    ...searched,
    report: { ...report, interrupted, outOfMemory: walked.outOfMemory, findings: [...report.findings, ...added] },
    violation: added.find(({ kind }) => kind === 'always'),
    walked,
  }
}

/** A search that has ended. */
interface Searched {
  readonly model: Explorable
  /** The value of each bound. */
  readonly chosen: Chosen
  readonly space: Space
  readonly report: SearchReport & { readonly interrupted: boolean }
  readonly seconds: number
  readonly violation: Finding | undefined
  /** The random walks that followed an incomplete search. */
  readonly walked?: SearchReport
  /** Where a counterexample is saved. */
  readonly artefact: string
}

/** Returns where a counterexample would be saved. Throws `UsageError` now, rather than after a long search. */
function outputPath({ name }: Explorable, { artefact = `./synod-explore-${name}.json` }: ExploreOptions): string {
  checkOutputPath(artefact)
  return artefact
}

async function searchModel(model: Explorable, options: ExploreOptions): Promise<Searched> {
  const chosen = chosenBy(model, options)
  const artefact = outputPath(model, options)
  const space = spaceOf(model, chosen)

  const began = performance.now()
  const { report, interrupted } = await runSearch(startSearch(model.name, space, options))
  const seconds = (performance.now() - began) / 1000

  const violation = report.findings.find(({ kind }) => kind === 'always')
  return { model, chosen, space, report: { ...report, interrupted }, seconds, violation, artefact }
}

/** Prints the result and saves a counterexample. Returns the exit code. `module` is the file of a user's protocol. */
function conclude(searched: Searched, options: ExploreOptions, module?: string): number {
  const { model, chosen, space, report, violation, artefact } = searched
  if (violation !== undefined) {
    const exploration = explorationOf(model.name, chosen, violation)
    const text = space instanceof DescribedSpace ? recordPath(space, exploration) : writeExploration(exploration)
    writeExplorationFile(artefact, text)
  }

  if (options.json === true) printJson(asJson(searched))
  else printReport(searched, module)

  if (violation !== undefined) return exitCodes.failed
  if (report.outOfMemory) return exitCodes.unknown
  return report.interrupted ? exitCodes.interrupted : exitCodes.ok
}

/** Throws `UsageError` if the model cannot be explored with these options. */
function startSearch(model: string, space: Space, options: ExploreOptions): Searching {
  const { order, maxStates, seed, walks, all = false, sleepSets = false } = options
  const limits = { ...(maxStates !== undefined && { maxStates }), ...(seed !== undefined && { seed }) }
  const stop = all ? 'never' : 'violation'

  if (walks !== undefined && order !== 'random') throw new UsageError('--walks requires --order random')
  if (sleepSets) {
    if (order === 'breadth' || order === 'random')
      throw new UsageError(`--sleep-sets searches depth first, so it cannot be combined with --order ${order}`)
    if (space.independence === undefined) throw new UsageError(sleepSetsUnsupported(model))
    return searchingWithSleepSets(space, { ...limits, stop })
  }

  if (order !== 'random') return searching(space, { ...limits, order: order ?? 'breadth', stop })
  if (all)
    throw new UsageError('--all cannot be combined with --order random: random walks stop at the first violation')
  return walking(space, { ...limits, ...(walks !== undefined && { walks }) })
}

function sleepSetsUnsupported(model: string): string {
  return (
    `--sleep-sets cannot be used, because it is unknown which events of ${model} commute. It works for models of nodes ` +
    'and messages, but not for abstract specifications, --symmetry 1 or --duplicating 1'
  )
}

/** Runs until no state is left or the user stops it, and reports the progress. */
async function runSearch(search: Searching): Promise<{ readonly report: SearchReport; readonly interrupted: boolean }> {
  const began = performance.now()
  let progress: Progress = { states: 0, depth: 0 }
  const line = new ProgressLine(() => progressText(progress, (performance.now() - began) / 1000))
  const interruption = new Interruption()

  try {
    for (;;) {
      // The argument of `next` tells the search whether to go on. With false, it returns its report so far.
      const { done, value } = deterministically(() => search.next(!interruption.happened))
      if (done === true) return { report: value, interrupted: interruption.happened }
      progress = value

      // Let signals and timers run between two batches of states.
      await setImmediate()
    }
  } catch (error) {
    throw error instanceof NamesMatter ? new UsageError(error.message, { cause: error }) : error
  } finally {
    interruption.release()
    line.end()
  }
}

function progressText({ states, depth }: Progress, seconds: number): string {
  const rate = grouped(Math.round(states / seconds), 0)
  return `${grouped(states, 0)} states, depth ${depth}, ${rate} states/s`
}

function printReport(searched: Searched, module?: string): void {
  const { model, chosen, space, report, seconds, violation, artefact, walked } = searched

  printLine([model.name, ...boundFlags(model, chosen)].join(' '))
  const depth = report.depth > 0 ? `, to a depth of ${report.depth},` : ''
  printLine(`Checked ${counted(report.states, 'distinct state')}${depth} in ${seconds.toFixed(1)} s.`)
  if (walked !== undefined)
    printLine(`Random walks then sampled ${counted(walked.states, 'state')}, to a depth of ${walked.depth}.`)

  // A counterexample is valid whatever the search has left out.
  if (violation !== undefined) {
    printViolation(violation)
    printLine(replayHint(artefact, module))
    return
  }

  const reached = report.findings.filter(({ kind }) => kind === 'sometimes').map(({ property }) => property)
  const omitted = [...(report.complete ? [] : [remainder(report)]), ...space.leftOut()]
  printList('Reached', reached.map(goalText))
  printList('Never reached', unreachedGoals(space, report).map(goalText))
  printList('Not explored', omitted.map(readable))

  printLine('')
  if (module !== undefined && report.pending > 0)
    printLine('To finish the search, lower a bound or raise --max-states.')
  printLine(verdict(report))
}

/** The flags that repeat a search. They omit the features that are off, unless the default is on. */
function boundFlags({ parameters }: Explorable, chosen: Chosen): string[] {
  const relevant = parameters.filter(({ name, fallback }) => chosen[name] !== 0 || fallback !== 0)
  return relevant.map(({ name }) => `--${name} ${chosen[name]}`)
}

function printList(heading: string, items: readonly string[]): void {
  if (items.length === 0) return

  printLine(`\n${heading}:`)
  for (const item of items) printLine(`  ${item}`)
}

/** Many readers take the last line for the whole result, so it must not claim more than was searched. */
function verdict(report: Searched['report']): string {
  if (report.complete) return 'No violation within these bounds.'
  return `No violation so far, but the search is incomplete: ${whyIncomplete(report)}.`
}

function whyIncomplete({ interrupted, outOfMemory, pending }: Searched['report']): string {
  if (interrupted) return 'interrupted'
  if (outOfMemory) return 'out of memory'
  // Only a systematic search leaves states pending. If there are none, the search was by random walks.
  return pending === 0 ? 'random walks only sample the states' : 'stopped at --max-states'
}

/** Describes the states that an incomplete search has left out. */
function remainder({ pending }: SearchReport): string {
  // Random walks do not count the states that they miss.
  return pending === 0 ? 'states that the walks did not reach' : `the successors of ${counted(pending, 'state')}`
}

function printViolation({ property, text, start, path }: Finding): void {
  const from = start.number === 0 ? '' : `, from initial state ${start.number}`
  printLine(`\nViolated: ${property}\n  ${readable(text)}\nCounterexample (${counted(path.length, 'event')}${from}):`)
  if (start.number > 0) printLine(readable(start.state))
  for (const line of pathLines(path)) printLine(line)
}

/** Returns the coverage goals that the search never reached. */
function unreachedGoals(space: Space, { findings }: SearchReport): string[] {
  const seen = new Set(findings.map(({ property }) => property))
  return space.properties.filter(({ kind, name }) => kind === 'sometimes' && !seen.has(name)).map(({ name }) => name)
}

/** The `notExplored` list of the JSON output. Scripts read it, so its wording differs from that of the text report. */
function notExplored(space: Space, { complete, pending, outOfMemory }: SearchReport): string[] {
  if (complete) return [...space.leftOut()]

  const what = pending === 0 ? 'whatever the walks did not come to' : `what follows ${pending} states`
  if (outOfMemory) return [`${what}, for which memory ran out`, ...space.leftOut()]
  return [pending === 0 ? what : `${what} that were found`, ...space.leftOut()]
}

function asJson({ model, chosen, space, report, seconds, violation, artefact, walked }: Searched): object {
  const { states, generated, depth, ends, complete, outOfMemory, pending } = report
  const findings = report.findings.map(({ property, kind, text, start, path }) => ({
    property,
    kind,
    text,
    start: start.number,
    path: path.map(({ event }) => event),
  }))

  return {
    model: model.name,
    bounds: chosen,
    states,
    generated,
    depth,
    ends,
    complete,
    outOfMemory,
    pending,
    seconds,
    findings,
    statistics: space.statistics(),
    collisionBound: collisionBound(states),
    notExplored: notExplored(space, report),
    ...(walked !== undefined && { randomWalks: { states: walked.states, depth: walked.depth } }),
    artefact: violation === undefined ? null : artefact,
  }
}

function explorationOf(model: string, bounds: Chosen, { property, text, start, path }: Finding): Exploration {
  return { model, bounds, property, text, start: start.number, path }
}
