import { collisionBound } from 'synod/internal/explorer'
import type { Chosen, Explorable, Finding, SearchReport, Space } from 'synod/internal/explorer'
import { checkTitle, counted } from 'synod/internal/simulator'
import { printLine } from '../../terminal/output.ts'
import { goalText } from '../goal-text.ts'
import { pathLines, readable } from './readable.ts'
import { replayHint } from './replay-hint.ts'

// Reports the result of a search by the model checker, `synod explore`, as text or as JSON.
//
// A search has two kinds of `findings`. One of the kind `always` is an invariant that some state violates, and the path
// of events to that state is a counterexample. One of the kind `sometimes` is a coverage goal that some state reaches.
// A search is `complete` if it has visited every state. Otherwise `pending` counts the states that it has found, but
// whose successors it has not examined.

/** A search that has ended. */
export interface SearchResult {
  /** The model that was searched. Its `parameters` are its bounds, such as the number of crashes. */
  readonly model: Explorable
  /** The value of each bound. */
  readonly chosen: Chosen
  /** The states that the model has within these bounds. */
  readonly space: Space
  readonly report: SearchReport & { readonly interrupted: boolean }
  readonly seconds: number
  /** The first finding of a violated invariant, if there is one. */
  readonly violation: Finding | undefined
  /** The report of the random walks, if any followed an incomplete search. */
  readonly walked?: SearchReport
  /** The file in which a counterexample is saved. */
  readonly artefact: string
}

/** Prints the result as text. `protocolFile` is the source file of the model, if it is a user's protocol. */
export function printReport(result: SearchResult, protocolFile?: string): void {
  const { model, chosen, space, report, seconds, violation, artefact, walked } = result

  printLine([model.name, ...boundFlags(model, chosen)].join(' '))
  const depth = report.depth > 0 ? `, to a depth of ${report.depth},` : ''
  printLine(`Checked ${counted(report.states, 'distinct state')}${depth} in ${seconds.toFixed(1)} s.`)
  if (walked !== undefined)
    printLine(`Random walks then sampled ${counted(walked.states, 'state')}, to a depth of ${walked.depth}.`)

  // A counterexample is valid even if the search was incomplete, so the lists of gaps below are not needed for it.
  if (violation !== undefined) {
    printViolation(violation)
    printLine(replayHint(artefact, protocolFile))
    return
  }

  const reached = report.findings.filter(({ kind }) => kind === 'sometimes').map(({ property }) => property)
  // `leftOut` lists the behavior that the model and its bounds exclude, even from a complete search.
  const unexploredStates = report.complete ? [] : [unexploredStatesText(report)]
  const omitted = [...unexploredStates, ...space.leftOut()]
  printList('Reached', reached.map(goalText))
  printList('Never reached', unreachedGoals(space, report).map(goalText))
  printList('Not explored', omitted.map(readable))

  printLine('')
  if (protocolFile !== undefined && report.pending > 0)
    printLine('To finish the search, lower a bound or raise --max-states.')
  printLine(verdict(report))
}

/** The flags that repeat a search. A bound of 0 turns a feature off, and is omitted if 0 is also its default. */
function boundFlags({ parameters }: Explorable, chosen: Chosen): string[] {
  const relevant = parameters.filter(({ name, fallback: defaultValue }) => chosen[name] !== 0 || defaultValue !== 0)
  return relevant.map(({ name }) => `--${name} ${chosen[name]}`)
}

function printList(heading: string, items: readonly string[]): void {
  if (items.length === 0) return

  printLine(`\n${heading}:`)
  for (const item of items) printLine(`  ${item}`)
}

/** Many readers take the last line for the whole result, so it must not claim more than was searched. */
function verdict(report: SearchResult['report']): string {
  if (report.complete) return 'No violation within these bounds.'
  return `No violation so far, but the search is incomplete: ${whyIncomplete(report)}.`
}

/**
 * Whether an incomplete search consisted of random walks. Those do not count the states that they miss, whereas a
 * systematic search that stops early always has pending states.
 */
function wasByRandomWalks({ pending }: SearchReport): boolean {
  return pending === 0
}

function whyIncomplete(report: SearchResult['report']): string {
  if (report.interrupted) return 'interrupted'
  if (report.outOfMemory) return 'out of memory'
  return wasByRandomWalks(report) ? 'random walks only sample the states' : 'stopped at --max-states'
}

/** Describes the states that an incomplete search has left out. */
function unexploredStatesText(report: SearchReport): string {
  if (wasByRandomWalks(report)) return 'states that the walks did not reach'
  return `the successors of ${counted(report.pending, 'state')}`
}

function printViolation({ property, text, start, path }: Finding): void {
  // A model may have several initial states, numbered from 0. The usual one, 0, is not worth mentioning.
  const from = start.number === 0 ? '' : `, from initial state ${start.number}`
  printLine(
    `\nViolated: ${checkTitle(property)}\n  ${readable(text)}\nCounterexample (${counted(path.length, 'event')}${from}):`,
  )
  if (start.number > 0) printLine(readable(start.state))
  for (const line of pathLines(path)) printLine(line)
}

/** Returns the coverage goals that the search never reached. */
function unreachedGoals(space: Space, { findings }: SearchReport): string[] {
  const seen = new Set(findings.map(({ property }) => property))
  return space.properties.filter(({ kind, name }) => kind === 'sometimes' && !seen.has(name)).map(({ name }) => name)
}

/** The `notExplored` list of the JSON output. Scripts read it, so its wording differs from that of the text report. */
function notExploredJson(space: Space, report: SearchReport): string[] {
  const { complete, pending, outOfMemory } = report
  if (complete) return [...space.leftOut()]

  const wasRandom = wasByRandomWalks(report)
  const unexplored = wasRandom ? 'whatever the walks did not come to' : `what follows ${pending} states`
  if (outOfMemory) return [`${unexplored}, for which memory ran out`, ...space.leftOut()]
  return [wasRandom ? unexplored : `${unexplored} that were found`, ...space.leftOut()]
}

/** The result as `--json` prints it. */
export function reportJson({
  model,
  chosen,
  space,
  report,
  seconds,
  violation,
  artefact,
  walked,
}: SearchResult): object {
  // `states` counts distinct states, `generated` includes duplicates, and `ends` counts those without a successor.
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
    // States are compared by their hashes. This bounds the chance that a collision has hidden a state.
    collisionBound: collisionBound(states),
    notExplored: notExploredJson(space, report),
    ...(walked !== undefined && { randomWalks: { states: walked.states, depth: walked.depth } }),
    artefact: violation === undefined ? null : artefact,
  }
}
