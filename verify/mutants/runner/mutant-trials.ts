import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Mutant } from './mutant.ts'
import { switchableSource, type SwitchableSource } from './switchable-source.ts'
import { selectionOf, TestPool, type Job, type Verdict } from './test-pool.ts'
import { sideBySide } from '../../side-by-side.ts'

export interface TrialLimits {
  /** The number of processes at a time. */
  readonly jobs: number
  /** The limit for one test file. */
  readonly cpuSeconds: number
}

export interface Trial {
  readonly mutant: Mutant
  readonly verdict: Verdict
  readonly milliseconds: number
}

/** Mutants are not type-checked. After a rename, a test would catch the broken reference instead of the bug. */
const missingName = /\S is not (?:defined|a function|a constructor)\b/

/** Runs each mutant's test, one test file after another. A catch counts only if its test passes in a control run. */
export async function tryAll(
  mutants: readonly Mutant[],
  { jobs, cpuSeconds }: TrialLimits,
  onTrial?: (trial: Trial) => void,
): Promise<Map<Mutant, Verdict>> {
  using cleanup = new DisposableStack()
  const source = switchableSource(mutants)
  const texts = join(cleanup.use(mkdtempDisposableSync(join(tmpdir(), 'synod-mutants-'))).path, 'texts.json')
  writeFileSync(texts, JSON.stringify(source.texts))

  const idle: TrialRunner[] = []
  const tryFile = async (mutantsOfFile: readonly Mutant[]): Promise<Trial[]> => {
    const runner = idle.pop() ?? cleanup.use(new TrialRunner(texts, source.switches, cpuSeconds))
    const trials = await runner.tryFile(mutantsOfFile)
    idle.push(runner)
    return trials
  }

  const verdicts = new Map<Mutant, Verdict>()
  await sideBySide([...Map.groupBy(mutants, ({ test }) => test).values()], jobs, tryFile, (_, trials) => {
    for (const trial of trials) {
      verdicts.set(trial.mutant, trial.verdict)
      onTrial?.(trial)
    }
  })
  return verdicts
}

/**
 * Runs one job at a time, so that trials and their control run use the shared thread of the same process.
 *
 * A trial runs a mutant's test with the mutant. Most mutants are compiled in behind a switch (switchable-source.ts), so
 * that their trials need not load the source again. A control run repeats the failed tests with every switch off.
 */
class TrialRunner implements Disposable {
  private readonly pool = new TestPool({ bail: true })
  private readonly texts: string
  private readonly switches: SwitchableSource['switches']
  private readonly cpuSeconds: number

  constructor(texts: string, switches: SwitchableSource['switches'], cpuSeconds: number) {
    this.texts = texts
    this.switches = switches
    this.cpuSeconds = cpuSeconds
  }

  /** The control run comes last, so it also fails if a trial has left damage that made later ones fail. */
  async tryFile(mutants: readonly Mutant[]): Promise<Trial[]> {
    const trials: Trial[] = []
    for (const mutant of mutants) trials.push(await this.tryOne(mutant, this.switches.get(mutant)))
    return (await this.runControl(trials)) === undefined ? trials : this.trySeparately(mutants)
  }

  [Symbol.dispose](): void {
    this.pool.endProcesses()
  }

  private async trySeparately(mutants: readonly Mutant[]): Promise<Trial[]> {
    const trials: Trial[] = []
    for (const mutant of mutants) {
      const trial = await this.tryOne(mutant)
      const why = await this.runControl([trial])
      trials.push(why === undefined ? trial : { ...trial, verdict: { outcome: 'error', why } })
    }
    return trials
  }

  /** A mutant that has no switch, or is not caught with it, is loaded into a new thread. */
  private async tryOne(mutant: Mutant, on?: number): Promise<Trial> {
    const began = performance.now()
    let verdict = on === undefined ? undefined : await this.runTest(mutant, { texts: this.texts, on })
    // The test may still be running.
    if (verdict?.outcome === 'timeout') this.pool.endProcesses()
    if (verdict?.outcome !== 'caught') verdict = await this.runTest(mutant, mutant)
    return { mutant, verdict, milliseconds: performance.now() - began }
  }

  private async runTest({ test: file, case: title }: Mutant, mutant: Job['mutant']): Promise<Verdict> {
    const { verdict } = await this.pool.run({ mutant, files: [{ file, title }], cpuSeconds: this.cpuSeconds })
    if (verdict.outcome !== 'caught' || !missingName.test(verdict.by.error ?? '')) return verdict

    return { outcome: 'error', why: `the mutant uses a name that the source no longer has: ${verdict.by.error}` }
  }

  /** Repeats the failed tests without a mutant. If one does not pass, discards the process and returns the reason. */
  private async runControl(trials: readonly Trial[]): Promise<string | undefined> {
    const catchers = trials.flatMap(({ verdict }) => (verdict.outcome === 'caught' ? [verdict.by] : []))
    if (catchers.length === 0) return undefined

    const { texts, cpuSeconds } = this
    const { tests, verdict } = await this.pool.run({ mutant: { texts }, files: selectionOf(catchers), cpuSeconds })
    const failed = catchers.find(({ id }) => !tests.some((test) => test.id === id && test.error === undefined))
    if (failed === undefined) return undefined

    this.pool.endProcesses()
    const reason = verdict.outcome === 'caught' ? verdict.by.error : `it did not finish (${verdict.why})`
    return `"${failed.title}" also fails without the mutant: ${reason}`
  }
}
