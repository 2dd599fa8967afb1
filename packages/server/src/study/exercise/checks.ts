import { counted } from 'synod/internal/simulator'
import type { Exercise, Failure, Solution, Typed } from './exercise.ts'
import { runSeed } from './random-run.ts'
import { runScript } from './scripted-run.ts'

/** One line of `synod exercise`'s output: a script, or the random runs of a stage. */
export interface Check {
  readonly stage: { readonly number: number; readonly title: string; readonly lessons: readonly string[] }
  readonly name: string
  readonly title: string
  /** One script, or one run for each seed. A run resolves with undefined if it passes. */
  readonly runs: readonly ((solution: Solution) => Promise<Failure | undefined>)[]
}

/**
 * The stages' first seeds are this far apart. Each stage thus has its own seeds, and a higher `--seeds` only adds some.
 */
const seedsPerStage = 1_000_000

/** Lists an exercise's checks in order, with `seeds` random runs in each stage. */
export function checksOf<State, Message extends Typed>(exercise: Exercise<State, Message>, seeds: number): Check[] {
  return exercise.stages.flatMap((stage, i): Check[] => {
    const heading = { number: i + 1, title: stage.title, lessons: stage.lessons }

    const scriptChecks = stage.scripts.map((script): Check => {
      const run = async (Solution: Solution) => runScript({ exercise, stage, Solution }, script)
      return { stage: heading, name: script.name, title: script.title, runs: [run] }
    })

    const firstSeed = i * seedsPerStage + 1
    const runs = Array.from(
      { length: seeds },
      (_, n) => async (Solution: Solution) => runSeed({ exercise, stage, Solution }, firstSeed + n),
    )
    const { name, title } = stage.random
    const randomCheck = { stage: heading, name, title: `${title} (${counted(seeds, 'run')})`, runs }

    return scriptChecks.concat(randomCheck)
  })
}
