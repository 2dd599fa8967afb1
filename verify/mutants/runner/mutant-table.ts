import type { Verdict } from './test-pool.ts'
import type { Mutant } from './mutant.ts'

/** The header of the table. `width` is the length of the longest name. */
export function headOf(width: number): string {
  return line('mutant', width, 'time', 'caught by')
}

/** A mutant's line: its name, the time, and the test that caught it. */
export function rowOf({ name }: Mutant, trial: Verdict & { readonly milliseconds: number }, width: number): string {
  const catcher =
    trial.outcome === 'caught'
      ? `${shortened(trial.by.file)}: ${trial.by.title}`
      : `${trial.outcome.toUpperCase()}: ${trial.why.split('\n')[0]}`
  return line(name, width, `${(trial.milliseconds / 1000).toFixed(1)} s`, catcher)
}

function line(name: string, width: number, time: string, by: string): string {
  return `${name.padEnd(width)}  ${time.padStart(6)}  ${by}`
}

/** The path of a test without the part that all tests share. */
function shortened(file: string): string {
  return file.replace(/^packages\/(synod\/src\/|(?=server))/, '').replace(/\.test\.ts$/, '')
}
