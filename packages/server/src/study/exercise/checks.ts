import { counted } from 'synod/internal/simulator'
import type { Exercise, Failure, Solution, Typed } from './exercise.ts'
import { runSeed } from './random-run.ts'
import { runScript } from './scripted-run.ts'

/**
 * One check of a student's solution, which gets one line in the output of `synod exercise`. An exercise has stages, and
 * each stage has several scripted scenarios and one set of random runs. Each of those is a check.
 */
export interface Check {
  /** All checks of a stage share this object. */
  readonly stage: { readonly number: number; readonly title: string; readonly lessons: readonly string[] }
  readonly name: string
  readonly title: string
  /** A script has a single run, and a random check one for each seed. A run resolves with undefined if it passes. */
  readonly runs: readonly ((solution: Solution) => Promise<Failure | undefined>)[]
}

/**
 * Stage 1 uses the seeds from 1, stage 2 those from 1,000,001, and so on. Raising `--seeds` thus adds runs to each
 * stage, without changing the runs that it already had.
 */
const seedsPerStage = 1_000_000

/** Lists an exercise's checks in order, with `seeds` random runs in each stage. */
export function checksOf<State, Message extends Typed>(exercise: Exercise<State, Message>, seeds: number): Check[] {
  return exercise.stages.flatMap((stage, i): Check[] => {
    const heading = { number: i + 1, title: stage.title, lessons: stage.lessons }

    const scriptChecks = stage.scripts.map((script): Check => {
      // `Solution` is the student's class, hence the capital letter.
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
