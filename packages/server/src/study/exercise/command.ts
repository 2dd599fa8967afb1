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

/**
 * `synod exercise`, in which a student implements Paxos or Raft. If `file` does not exist, this writes a skeleton to
 * start from. Otherwise it runs the checks on the student's code, up to the first failure. Returns the exit code, or
 * throws `CommandError`.
 */
export async function runExercise(name: 'paxos' | 'raft', file: string, options: ExerciseOptions): Promise<number> {
  const command = commandLine(name, file)
  if (isExecutable())
    throw new UsageError(`the single executable cannot load your code: install Synod with npm, and run \`${command}\``)

  const all = name === 'raft' ? checksOf(raft, options.seeds) : checksOf(paxos, options.seeds)
  const checks = selectChecks(all, options)
  const runsAllChecks = checks.length === all.length

  if (!existsSync(file)) {
    // Someone who selects checks expects the file to exist, and has probably mistyped its name.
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

    const outcome = await runCheck(check, solution)
    if (outcome === 'interrupted') {
      printError(`Interrupted during ${check.name}, after ${i} of ${checks.length} checks had passed.`)
      return exitCodes.interrupted
    }

    printLine(`  ${outcome === 'passed' ? 'ok  ' : 'FAIL'}  ${check.name.padEnd(18)} ${check.title}`)
    if (outcome !== 'passed') {
      reportFailure(outcome, check, { name, file, seeds: options.seeds })
      return exitCodes.failed
    }
  }

  printLine(
    runsAllChecks
      ? `\nAll ${all.length} checks passed. To test further:\n  npx synod simulate ${quoted(file)}\n  npx synod explore ${quoted(file)}`
      : `\n${checks.length} of ${all.length} checks ran, and passed.`,
  )
  return exitCodes.ok
}

/** The command that the student types, for use in messages. */
function commandLine(name: string, file: string): string {
  return `npx synod exercise ${name} ${quoted(file)}`
}

/** Saves the failed run for the playground, explains the failure, and says what the student can do next. */
function reportFailure(
  failure: Failure,
  check: Check,
  { name, file, seeds }: { name: string; file: string; seeds: number },
): void {
  const replayFile = `synod-${name}-exercise.json`
  const saveError = saveReplay(replayFile, failure.replay)
  // A random check repeats its failure only if it gets as many seeds again.
  const seedsFlag = check.runs.length > 1 ? ` --seeds ${seeds}` : ''

  printLine(`\n${failureText(failure, file)}\n`)
  printLine(
    saveError === undefined ? `Watch it:   npx synod play ${replayFile}` : `The run was not saved: ${saveError}`,
  )
  printLine(`Repeat it:  ${commandLine(name, file)} --check ${check.name}${seedsFlag}`)
  for (const lesson of check.stage.lessons) printLine(`Lesson:     npx synod play ${lesson}`)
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

/** Executes the check's runs up to the first failure. The result is `interrupted` if the student presses Ctrl-C. */
async function runCheck({ runs }: Check, solution: Solution): Promise<Failure | 'passed' | 'interrupted'> {
  try {
    for (const run of runs) {
      const failure = await run(solution)
      if (failure !== undefined) return failure
    }
    return 'passed'
  } catch (error) {
    if (error instanceof Interrupted) return 'interrupted'
    throw error
  }
}
