import { existsSync } from 'node:fs'
import { printError, printLine } from '../../terminal/output.ts'
import { quoted } from '../../base/shell.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { isExecutable } from '../../base/package-files.ts'
import { checksOf, type Check } from './checks.ts'
import type { Failure, Solution } from './exercise.ts'
import { loadSolution, saveReplay, writeSkeleton } from './files.ts'
import { paxos } from './paxos/stages.ts'
import { raft } from './raft/stages.ts'
import { failureText } from './report.ts'
import { Interrupted } from './watchdog.ts'

export interface ExerciseOptions {
  /** Runs only the checks of this stage. */
  readonly stage?: number
  /** Runs only the check with this name. */
  readonly check?: string
  /** The number of random runs in each stage. */
  readonly seeds: number
}

/** `synod exercise`: writes the skeleton, or runs the checks up to the first failure. Throws a `CommandError`. */
export async function runExercise(name: 'paxos' | 'raft', file: string, options: ExerciseOptions): Promise<number> {
  const command = `npx synod exercise ${name} ${quoted(file)}`
  if (isExecutable())
    throw new UsageError(`the single executable cannot load your code: install Synod with npm, and run \`${command}\``)

  const all = name === 'raft' ? checksOf(raft, options.seeds) : checksOf(paxos, options.seeds)
  const checks = selectChecks(all, options)
  const runsAllChecks = checks.length === all.length

  if (!existsSync(file)) {
    if (!runsAllChecks) throw new UsageError(`${file} does not exist. To write the skeleton, run \`${command}\``)

    writeSkeleton(name, file)
    printLine(`Wrote the skeleton to ${file}. Its comments say what each stage needs.\n`)
    for (const stage of new Set(all.map((check) => check.stage))) printLine(headingOf(stage))
    printLine(`\nTo check your work: ${command}`)
    return exitCodes.ok
  }

  const solution = await loadSolution(file, { paxos, raft }[name].className)
  for (const [i, check] of checks.entries()) {
    const beginsStage = check.stage !== checks[i - 1]?.stage
    if (beginsStage && i > 0) printLine('')
    if (beginsStage) printLine(headingOf(check.stage))

    const failure = await runCheck(check, solution)
    if (failure === 'interrupted') {
      printError(`Interrupted during ${check.name}, after ${i} of ${checks.length} checks had passed.`)
      return exitCodes.interrupted
    }

    printLine(`  ${failure === undefined ? 'ok  ' : 'FAIL'}  ${check.name.padEnd(18)} ${check.title}`)
    if (failure === undefined) continue

    const replayFile = `synod-${name}-exercise.json`
    const saveError = saveReplay(replayFile, failure.replay)
    const seedsFlag = check.runs.length > 1 ? ` --seeds ${options.seeds}` : ''

    printLine(`\n${failureText(failure, file)}\n`)
    printLine(
      saveError === undefined ? `Watch it:   npx synod play ${replayFile}` : `The run was not saved: ${saveError}`,
    )
    printLine(`Repeat it:  ${command} --check ${check.name}${seedsFlag}`)
    for (const lesson of check.stage.lessons) printLine(`Lesson:     npx synod play ${lesson}`)
    return exitCodes.failed
  }

  printLine(
    runsAllChecks
      ? `\nAll ${all.length} checks passed. To test further:\n  npx synod simulate ${quoted(file)}\n  npx synod explore ${quoted(file)}`
      : `\n${checks.length} of ${all.length} checks ran, and passed.`,
  )
  return exitCodes.ok
}

/** Applies `--stage` and `--check`. Throws `UsageError` if they match nothing. */
function selectChecks(all: readonly Check[], { stage, check }: ExerciseOptions): readonly Check[] {
  const ofStage = all.filter((candidate) => stage === undefined || candidate.stage.number === stage)
  if (ofStage.length === 0)
    throw new UsageError(`there is no stage ${stage}: the stages are 1 to ${all.at(-1)?.stage.number}`)

  const checks = ofStage.filter(({ name }) => check === undefined || name === check)
  if (checks.length > 0) return checks

  const where = stage === undefined ? '' : ` in stage ${stage}`
  const names = ofStage.map(({ name }) => name).join(', ')
  throw new UsageError(`there is no check ${JSON.stringify(check)}${where}: use one of ${names}`)
}

function headingOf({ number, title, lessons }: Check['stage']): string {
  return `Stage ${number}: ${title} (lesson: npx synod play ${lessons[0]})`
}

/** Returns the first failure among the check's runs, `interrupted` after Ctrl-C, or undefined if all of them pass. */
async function runCheck({ runs }: Check, solution: Solution): Promise<Failure | 'interrupted' | undefined> {
  try {
    for (const run of runs) {
      const failure = await run(solution)
      if (failure !== undefined) return failure
    }
    return undefined
  } catch (error) {
    if (error instanceof Interrupted) return 'interrupted'
    throw error
  }
}
