import { existsSync, readFileSync } from 'node:fs'
import type { Hunted } from './mutant-hunts.ts'
import type { Verdict } from './test-pool.ts'
import type { Mutant } from './mutant.ts'

/**
 * By a mutant's name: the number of seeds until the simulator found it, the violated invariant, the number of events in
 * the shrunk run, and the seconds that shrinking took. null: not found.
 */
export type Swarm = Readonly<Record<string, SwarmResult>>

interface SwarmResult {
  readonly seeds: number | null
  readonly events: number | null
  readonly invariant: string | null
  readonly seconds: number | null
}

/** The file with these results. */
export const swarmFile = 'verify/mutants/swarm.json'

/** The recorded results; empty if there is no file. */
export function readSwarm(file = swarmFile): Swarm {
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Swarm) : {}
}

/** The file's new text: old results of mutants that still exist, replaced by new ones where there are any, one per line. */
export function recorded(before: Swarm, hunts: ReadonlyMap<string, Hunted>, known: ReadonlySet<string>): string {
  const all = new Map(Object.entries(before).filter(([name]) => known.has(name)))
  for (const [name, hunted] of hunts) {
    if (hunted.seeds === undefined) continue
    const { seeds, events, invariant, seconds } = { ...notFound, ...hunted }
    all.set(name, { seeds, events, invariant, seconds })
  }
  const lines = [...all].toSorted(([a], [b]) => (a < b ? -1 : 1))
  return `{\n${lines.map(([name, one]) => `  ${JSON.stringify(name)}: ${spaced(one)}`).join(',\n')}\n}\n`
}

/** The header of the table. `width` is the length of the longest name. */
export function headOf(width: number): string {
  return line('mutant', width, 'time', 'seeds', 'events', 'caught by')
}

/** A mutant's line: its name, the time, the simulator's result, and the test that caught it. */
export function rowOf(
  { name }: Mutant,
  trial: Verdict & { readonly milliseconds: number },
  swarm: Swarm,
  width: number,
): string {
  const { seeds, events } = swarm[name] ?? { seeds: null, events: null }
  const catcher =
    trial.outcome === 'caught'
      ? `${shortened(trial.by.file)}: ${trial.by.title}`
      : `${trial.outcome.toUpperCase()}: ${trial.why.split('\n')[0]}`
  return line(
    name,
    width,
    `${(trial.milliseconds / 1000).toFixed(1)} s`,
    `${seeds ?? '-'}`,
    `${events ?? '-'}`,
    catcher,
  )
}

function line(name: string, width: number, time: string, seeds: string, events: string, by: string): string {
  return `${name.padEnd(width)}  ${time.padStart(6)}  ${seeds.padStart(6)}  ${events.padStart(6)}  ${by}`
}

const notFound: SwarmResult = { seeds: null, events: null, invariant: null, seconds: null }

/** JSON on one line, formatted as our formatter does. */
function spaced(one: SwarmResult): string {
  return `{ ${Object.entries(one)
    .map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`)
    .join(', ')} }`
}

/** The path of a test without the part that all tests share. */
function shortened(file: string): string {
  return file.replace(/^packages\/(synod\/src\/|(?=server))/, '').replace(/\.test\.ts$/, '')
}

/** The header of the table of a search. */
export function huntHeadOf(width: number): string {
  return huntLine('mutant', width, 'seeds', 'events', 'shrunk', 'found by')
}

/**
 * A mutant's line in the table of a search: the number of seeds, the size of the shrunk run, the time, and the violated
 * invariant.
 */
export function huntRowOf({ name }: Mutant, hunted: Hunted, width: number): string {
  if (!('plan' in hunted)) {
    const why = hunted.seeds === null ? hunted.why : `FAILED: ${hunted.why}`
    return huntLine(name, width, '-', '-', '-', why)
  }
  const { seeds, events, seconds, invariant } = hunted
  return huntLine(name, width, `${seeds}`, `${events}`, `${seconds.toFixed(1)} s`, invariant)
}

/** The number of mutants that were found, and the sizes of their shrunk runs. */
export function huntTotals(hunts: readonly Hunted[]): string {
  const found = hunts.filter((hunted) => 'plan' in hunted)
  const head = `${hunts.length} mutants, ${found.length} found by the swarm`
  if (found.length === 0) return head
  const events = found.map((one) => one.events).toSorted((a, b) => a - b)
  const [low = 0, high = 0] = [events[(events.length - 1) >> 1], events[events.length >> 1]]
  return (
    `${head}; events of the shrunk runs: median ${(low + high) / 2}, maximum ${events.at(-1)}; ` +
    `longest shrink ${Math.max(...found.map(({ seconds }) => seconds)).toFixed(1)} s`
  )
}

function huntLine(name: string, width: number, seeds: string, events: string, time: string, by: string): string {
  return `${name.padEnd(width)}  ${seeds.padStart(5)}  ${events.padStart(6)}  ${time.padStart(7)}  ${by}`
}
