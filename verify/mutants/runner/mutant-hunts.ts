import { fork } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import type { Plan } from 'synod/internal/simulator'
import type { Mutant } from './mutant.ts'
import { sideBySide } from '../../side-by-side.ts'

/** The run in which the simulator found a mutant and the seconds that shrinking took, or the reason why there is none. */
export type Hunted =
  | {
      readonly seeds: number
      readonly events: number
      readonly invariant: string
      readonly runs: number
      readonly seconds: number
      /** The shrunk run, which must not fail without the mutant. */
      readonly plan: Plan
    }
  | { readonly seeds: null; readonly why: string }
  /** The search itself failed, so nothing is known about the mutant. */
  | { readonly seeds?: undefined; readonly why: string }

export interface HuntLimits {
  /** The number of processes at a time. */
  readonly jobs: number
  readonly seeds: number
  /** The time for the seeds of one mutant. The search itself limits the time for shrinking. */
  readonly seconds: number
  /** After this additional time a process counts as hanging. */
  readonly graceSeconds?: number
  /** The program of each process. */
  readonly hunt?: URL
  /** Whether the shrunk run also fails without a mutant: then it shows another bug. */
  readonly failsWithout: (plan: Plan, invariant: string) => boolean
}

/** For the start of the process, the last run, and shrinking. */
const graceSeconds = 120

/** Searches for each mutant in a process of its own. Calls `onResult` with the results in the order of the mutants. */
export async function huntAll(
  mutants: readonly Mutant[],
  limits: HuntLimits,
  onResult: (mutant: Mutant, hunted: Hunted) => void,
): Promise<void> {
  await sideBySide(mutants, limits.jobs, async (mutant) => checked(await huntOne(mutant, limits), limits), onResult)
}

function checked(hunted: Hunted, { failsWithout }: HuntLimits): Hunted {
  return 'plan' in hunted && failsWithout(hunted.plan, hunted.invariant)
    ? { why: `seed ${hunted.seeds} fails without the mutant, too: ${hunted.invariant}` }
    : hunted
}

async function huntOne({ name }: Mutant, limits: HuntLimits): Promise<Hunted> {
  const { seeds, seconds, hunt = new URL('mutant-hunt.ts', import.meta.url) } = limits
  const over = new AbortController()
  const child = fork(hunt, [name, `${seeds}`, `${seconds}`], {
    execArgv: ['-C', '@synod/source'],
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
  })
  let stderr = ''
  child.stderr?.setEncoding('utf8').on('data', (text: string) => (stderr += text))
  const atMost = seconds + (limits.graceSeconds ?? graceSeconds)
  const hunted = await Promise.race([
    new Promise<Hunted>((resolve) => {
      child.once('message', (message: Hunted) => resolve(message))
      child.once('error', (error) => resolve({ why: `its process did not start: ${error.message}` }))
      child.once('close', (code, signal) =>
        resolve({ why: `its process ended with ${code ?? signal} ${stderr.slice(-2000)}` }),
      )
    }),
    delay<Hunted>(
      1000 * atMost,
      { seeds: null, why: `a run hangs: no result in ${atMost} s` },
      { signal: over.signal },
    ),
  ])
  over.abort()
  child.kill('SIGKILL')
  return hunted
}
