import { resolve } from 'node:path'
import { positive, positiveInteger, type readOptions, someOf } from '../options.ts'
import { measureInTurn } from '../rounds.ts'
import type { Application, Load, Measurement } from './application.ts'

// The options and the order of measurements that the benchmarks of `synod/libsql` share.

export interface Schedule {
  readonly rows: readonly string[]
  readonly rounds: number
  readonly seconds: number
  readonly warmUpSeconds: number
  readonly profileFolder: string | undefined
}

/** One of the loads that a row compares. */
export interface Side {
  /** Appears in the names of its profiles. */
  readonly name: string
  readonly application: Application
  readonly load: Load
}

export interface TitledSide extends Side {
  readonly title: string
}

export const profileSeconds = 3

export function scheduleUsage(rowNames: readonly string[]): string {
  return `  --rows NAMES     some of these, with commas between them (default: all):
${rowNames.map((name) => `                     ${name}`).join('\n')}
  --rounds N       number of rounds (default 5)
  --seconds N      duration of each measurement (default 0.5)
  --warm-up N      seconds for which each load runs before the first row is measured (default 2)
  --profile FOLDER after each row, write a CPU profile of each Node.js process under each of its loads
`
}

export const scheduleOptions = {
  rows: { type: 'string' },
  rounds: { type: 'string', default: '5' },
  seconds: { type: 'string', default: '0.5' },
  'warm-up': { type: 'string', default: '2' },
  profile: { type: 'string' },
} as const

/** `values` are those of `scheduleOptions`. */
export function scheduleOf(
  values: ReturnType<typeof readOptions<typeof scheduleOptions>>,
  rowNames: readonly string[],
): Schedule {
  return {
    rows: someOf('--rows', values.rows ?? rowNames.join(','), rowNames),
    rounds: positiveInteger('--rounds', values.rounds),
    seconds: positive('--seconds', values.seconds),
    warmUpSeconds: positive('--warm-up', values['warm-up']),
    profileFolder: values.profile === undefined ? undefined : resolve(values.profile),
  }
}

/** Call this with the sides of all rows before measuring any, so that the first row does not run on the coldest code. */
export async function warmUp(sides: readonly Side[], { warmUpSeconds }: Schedule): Promise<void> {
  for (const { application, load } of sides) await application.measure(load, warmUpSeconds)
}

/** Returns the measurements of each side. Throws if the data does not add up afterward. */
export async function measureRow(
  rowName: string,
  sides: readonly Side[],
  { rounds, seconds, profileFolder }: Schedule,
): Promise<Measurement[][]> {
  const loads = sides.map(
    ({ application, load }) =>
      async () =>
        application.measure(load, seconds),
  )

  // The previous row has left other code and data in the caches, so the first round is not counted.
  await measureInTurn(loads, 1)
  const measurements = await measureInTurn(loads, rounds)

  if (profileFolder !== undefined) {
    for (const { name, application, load } of sides) {
      const prefix = resolve(profileFolder, `${rowName}.${name}`)
      await application.profile(prefix, async () => application.measure(load, profileSeconds))
    }
  }

  for (const application of new Set(sides.map((side) => side.application))) await application.checkData()
  return measurements
}
