import { readFileSync, writeFileSync } from 'node:fs'

/** How the model checker finds a mutant. */
export interface Caught {
  /** The model's name for `synod explore`. */
  readonly model: string
  /** Bounds that differ from the model's defaults. */
  readonly bounds: Readonly<Record<string, number>>
  /** The violated property. */
  readonly property: string
  /** The number of events in the shortest run that violates it. */
  readonly events: number
  /** The number of distinct states that were explored before. */
  readonly states: number
}

/**
 * Every mutant of a log engine, and those others that a bare protocol can show: found by the model checker, or outside of
 * what it checks.
 */
export interface ExploredMutants {
  readonly caught: Readonly<Record<string, Caught>>
  /** Mutants by the reason why the model checker cannot find them. */
  readonly outside: Readonly<Record<string, readonly string[]>>
}

const file = 'verify/mutants/explorer.json'

export function readExploredMutants(): ExploredMutants {
  return JSON.parse(readFileSync(file, 'utf8')) as ExploredMutants
}

export function writeExploredMutants(explored: ExploredMutants): void {
  writeFileSync(file, `${JSON.stringify(explored, undefined, 2)}\n`)
}

/** The line that `npm run mutants:explorer` prints for a mutant. */
export function rowOf(name: string, { model, bounds, property, events, states }: Caught): string[] {
  const words = [model, ...Object.entries(bounds).map(([bound, value]) => `--${bound} ${value}`)]
  return [`\`${name}\``, `\`${words.join(' ')}\``, property, String(events), String(states)]
}
