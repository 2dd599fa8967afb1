import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { parentPort, Worker, workerData } from 'node:worker_threads'
import { publishedSpace, search, type Published, type SearchReport, type Space } from 'synod/internal/explorer'
import { ownModels, publishedCounts } from 'synod/internal/lab'
import { sideBySide } from '../../verify/side-by-side.ts'

// Checks every count in verify/state-counts.md, including those that are too slow for the tests, and exits with
// 1 if one differs. Arguments select rows, or our own models by name. Rows with tens of millions of states take
// minutes, and run only if they are named. With UPDATE=1, the counts of our own models are written to the page instead.

/** A model, and the expected number of states. */
interface Row {
  readonly id: string
  readonly space: () => { readonly space: Space; readonly options?: Parameters<typeof search>[1] }
  readonly states: number
  readonly transitions: number | undefined
  readonly levels: number | undefined
  /** Whether the search must end without a violation. Some other models violate a property on purpose. */
  readonly mustComplete?: boolean
}

/** The result of searching one row. */
interface Counts {
  readonly id: string
  readonly states: number
  readonly transitions: number
  readonly levels: number
  readonly isExpected: boolean
  /** Why the search has failed, whatever its counts are. */
  readonly problem: string | undefined
}

const root = join(import.meta.dirname, '../..')
const page = join(root, 'verify/state-counts.md')
const logEngines: ReadonlySet<string> = new Set(['raft', 'multi-paxos'])
/** A row with at least this many states runs only if it is named. */
const giant = 20_000_000
/** A row with at least this many states gets its own thread. */
const ownThreadFrom = 500_000
/** This published count comes from a search that merges distinct states. A separate test covers it. */
const unsound = 'stateright-2pc-5-symmetry'

function publishedRows(): Row[] {
  const file = join(root, 'packages/synod/testdata/state-counts/counts.json')
  const rows = JSON.parse(readFileSync(file, 'utf8')) as Published[]
  return rows
    .filter(({ id, reproduced }) => reproduced !== false && id !== unsound)
    .map((row) => {
      const { id, distinct: states, depth: levels, generated, reproduced } = row
      const isCounted = reproduced === true || String(reproduced).includes('generated')
      return { id, space: () => publishedSpace(row), states, levels, transitions: isCounted ? generated : undefined }
    })
}

/** The tables under "Our own models". */
function ownRows(): Row[] {
  const text = readFileSync(page, 'utf8')
  return ownModels.flatMap((model) =>
    publishedCounts(text, model).map(({ bounds, chosen, states, transitions, levels }) => ({
      id: `${model.name} ${bounds}`,
      space: () => ({ space: model.space(chosen) }),
      states,
      transitions,
      levels,
      mustComplete: logEngines.has(model.name),
    })),
  )
}

/** The goals that a search must reach if its model has them. Without a repair that ends, safety would be trivial. */
const requiredGoals: ReadonlySet<string> = new Set(['a repair ends', "a follower's read is confirmed at once"])

function problemOf({ properties }: Space, { complete, findings }: SearchReport): string | undefined {
  const violation = findings.find(({ kind }) => kind === 'always')
  if (violation !== undefined) return `"${violation.property}" is violated: ${violation.text}`
  if (!complete) return 'the search is incomplete'

  const reached = new Set(findings.map(({ property }) => property))
  const missed = properties.find(({ name }) => requiredGoals.has(name) && !reached.has(name))
  return missed === undefined ? undefined : `"${missed.name}" is never reached`
}

/** Searches a row's state space, and prints the result. */
function check(row: Row): Counts {
  const { space, options } = row.space()
  const began = performance.now()
  const report = search(space, options)
  const { states, generated, depth, bytes } = report
  const { id, levels = depth, transitions = generated } = row
  const seconds = (performance.now() - began) / 1000

  const problem = row.mustComplete === true ? problemOf(space, report) : undefined
  const isRight = problem === undefined && states === row.states && depth === levels && generated === transitions

  console.log(
    `${isRight ? '✓' : '✗'} ${id}: ${states} states (${row.states}), ${generated} transitions, ${depth} levels (${levels}), ` +
      `${seconds.toFixed(1)} s, ${Math.round(states / seconds)}/s, table ${Math.round(bytes / 1e6)} MB`,
  )
  if (problem !== undefined) console.log(`  ${problem}`)
  return { id, states, transitions: generated, levels: depth, isExpected: isRight, problem }
}

/** Writes the counts into their row of the page. Returns false for a failed search, and for a published model. */
function record({ id, states, transitions, levels, problem }: Counts): boolean {
  if (problem !== undefined) return false

  const [, model, bounds] = /^(\S+) (--.+)$/.exec(id) ?? []
  if (model === undefined || bounds === undefined) return false

  const text = readFileSync(page, 'utf8')
  const start = text.indexOf(`\n${bounds}  `, text.indexOf(`synod explore ${model} `)) + 1
  const end = text.indexOf('\n', start)
  const numbers = `  ${states} ${String(transitions).padStart(12)} ${String(levels).padStart(7)}`
  writeFileSync(page, text.slice(0, start) + bounds.padEnd(end - start - numbers.length) + numbers + text.slice(end))
  console.log(`updated ${id}`)
  return true
}

async function checkInThread(rows: readonly Row[]): Promise<readonly Counts[]> {
  const worker = new Worker(new URL(import.meta.url), { workerData: rows.map(({ id }) => id) })
  let results: readonly Counts[] = []
  worker.on('message', (counts: readonly Counts[]) => (results = counts))
  await once(worker, 'exit')
  return results
}

/** Each large row gets its own thread, because V8 runs a search more slowly after it has run other models. */
async function checkAll(rows: readonly Row[]): Promise<void> {
  const large = rows.filter(({ states }) => states >= ownThreadFrom).toSorted((a, b) => b.states - a.states)
  const groups = [rows.filter(({ states }) => states < ownThreadFrom), ...large.map((row) => [row])]

  let right = 0
  const updates = process.env['UPDATE'] !== undefined
  await sideBySide(groups, availableParallelism(), checkInThread, (_, results) => {
    for (const counts of results) if (counts.isExpected || (updates && record(counts))) right++
  })

  console.log(`${right} of ${rows.length} as published`)
  process.exitCode = right === rows.length ? 0 : 1
}

const all = [...publishedRows(), ...ownRows()]
if (parentPort === null) {
  const wanted = process.argv.slice(2)
  const isWanted = ({ id, states }: Row): boolean => {
    if (wanted.includes(id)) return true
    return states < giant && (wanted.length === 0 || wanted.includes(id.split(' ')[0] ?? ''))
  }
  await checkAll(all.filter(isWanted))
} else {
  const ids = workerData as readonly string[]
  parentPort.postMessage(all.filter((row) => ids.includes(row.id)).map(check), [])
}
