import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { systems } from '../../campaigns/systems.ts'
import type { Expectation, Mutation } from './mutant.ts'

/** A bug that a campaign must find. */
export interface Search extends Expectation {
  readonly name: string
  readonly mutations: readonly Mutation[]
}

/** The input of campaign-process.ts. */
export interface CampaignJob extends Omit<Search, 'name'> {
  readonly firstSeed: number
  /** Without it, the process runs until it finds the bug or has used up its CPU time. */
  readonly lastSeed?: number
}

/** One line of the output of campaign-process.ts. */
export interface SeedResult {
  readonly seed: number
  readonly violation?: { readonly check: string; readonly message: string } | undefined
  /** False if there is no violation, or it is a crash, or comes from another check than the expected one. */
  readonly isFind: boolean
  /** The CPU time of the process so far, including its startup. */
  readonly cpuSeconds: number
}

/** Runs a job until it ends or has used this much CPU time. Rejects if its process fails. */
export type RunJob = (job: CampaignJob, cpuSeconds: number) => Promise<readonly SeedResult[]>

export interface SearchResult {
  readonly outcome: 'found' | 'missed' | 'error'
  /** The seed that found the bug. */
  readonly seed?: number
  readonly runs: number
  readonly cpuSeconds: number
  /** The check that found the bug, or the reason why none did. */
  readonly detail: string
}

/** Searches for bugs with the campaigns, each from the same seed and with the same CPU time. */
export class Searcher {
  private readonly firstSeed: number
  private readonly budgetSeconds: number
  private readonly run: RunJob
  /** Many bugs are found by the same seed, which then needs only one control run. */
  private readonly controls = new Map<string, Promise<SeedResult['violation']>>()
  /** The seeds that fail without any mutant, each with the command that repeats it and the check. */
  readonly failingSeeds: string[] = []

  constructor(firstSeed: number, budgetSeconds: number, run: RunJob = runInProcess) {
    this.firstSeed = firstSeed
    this.budgetSeconds = budgetSeconds
    this.run = run
  }

  /** Divides the CPU time among several searches for one bug, and stops at the first that finds it. */
  async searchInTurn(searches: readonly Search[]): Promise<SearchResult[]> {
    const results: SearchResult[] = []
    let secondsLeft = this.budgetSeconds

    for (const search of searches) {
      // A campaign that does not load the module leaves its time to the others.
      const result = await this.search(search, secondsLeft / (searches.length - results.length))
      results.push(result)
      secondsLeft -= result.cpuSeconds
      if (result.outcome === 'found') break
    }
    return results
  }

  async search(search: Search, budgetSeconds: number = this.budgetSeconds): Promise<SearchResult> {
    try {
      return await this.runSeeds(search, budgetSeconds)
    } catch (error) {
      return { outcome: 'error', runs: 0, cpuSeconds: 0, detail: (error as Error).message }
    }
  }

  private async runSeeds({ campaign, check, mutations }: Search, budgetSeconds: number): Promise<SearchResult> {
    const seen: SeedResult[] = []
    let cpuSeconds = 0

    while (cpuSeconds < budgetSeconds) {
      const job = { campaign, check, mutations, firstSeed: this.firstSeed + seen.length }
      const results = await this.run(job, budgetSeconds - cpuSeconds)
      seen.push(...results)
      const last = results.at(-1)
      if (last?.violation === undefined || !last.isFind) break
      cpuSeconds += last.cpuSeconds

      // A seed that fails anyway says nothing about the mutant, so the search continues after it.
      if ((await this.control(campaign, last.seed)) !== undefined) continue
      return { outcome: 'found', seed: last.seed, runs: seen.length, cpuSeconds, detail: last.violation.check }
    }

    return { outcome: 'missed', runs: seen.length, cpuSeconds: budgetSeconds, detail: whyMissed(seen) }
  }

  /** Returns the violation that a seed has without a mutant, if any. */
  private control(campaign: string, seed: number): Promise<SeedResult['violation']> {
    const key = `${campaign} ${seed}`
    const control = this.controls.get(key) ?? this.runControl(campaign, seed)
    this.controls.set(key, control)
    return control
  }

  private async runControl(campaign: string, seed: number): Promise<SeedResult['violation']> {
    const [result] = await this.run({ campaign, mutations: [], firstSeed: seed, lastSeed: seed }, controlSeconds)
    if (result === undefined) throw new Error(`seed ${seed} does not end without the mutant`)

    const { violation } = result
    if (violation !== undefined) this.failingSeeds.push(`${commandFor(campaign)} --seed ${seed}: ${violation.check}`)
    return violation
  }
}

function whyMissed(seen: readonly SeedResult[]): string {
  if (seen.length === 0) return 'the first run did not end: the mutant loops, or needs more --seconds'

  const others = new Set(seen.flatMap(({ violation }) => violation?.check ?? []))
  return others.size === 0 ? 'no violation' : `not counted: ${[...others].join('; ')}`
}

/** Far more than the longest run needs. */
const controlSeconds = 300

const program = fileURLToPath(new URL('campaign-process.ts', import.meta.url))

/** The processes of the jobs in progress, each with its temporary directory. One that is killed leaves its files there. */
const children = new Map<ChildProcess, string>()

function cleanUpAfter(child: ChildProcess): void {
  const scratch = children.get(child)
  children.delete(child)

  // A process that was just killed may still add a file.
  if (scratch !== undefined) rmSync(scratch, { recursive: true, force: true, maxRetries: 3 })
}

/**
 * Makes a signal that ends this process also end its jobs. A job may loop, and would then run until its CPU limit
 * without noticing that its parent has gone.
 */
export function endJobsAtSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.once(signal, () => {
      for (const child of children.keys()) {
        child.kill('SIGKILL')
        cleanUpAfter(child)
      }

      // This listener has been removed, so the signal now has its usual effect.
      process.kill(process.pid, signal)
    })
  }
}

/** The kernel enforces the limit, so that it also ends a mutant that loops. */
export async function runInProcess(job: CampaignJob, cpuSeconds: number): Promise<readonly SeedResult[]> {
  const limited = `ulimit -c 0 && ulimit -S -t ${Math.ceil(cpuSeconds)} && exec "$@"`
  const scratch = mkdtempSync(join(tmpdir(), 'synod-search-'))
  const env = { ...process.env, TMPDIR: scratch }

  const child = spawn('sh', ['-c', limited, 'sh', process.execPath, '-C', '@synod/source', program], { env })
  children.set(child, scratch)
  child.once('exit', () => cleanUpAfter(child))

  child.stdin.end(JSON.stringify(job))
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])

  if (child.exitCode !== 0 && child.signalCode !== 'SIGXCPU') {
    const reason = /^\w*Error\b.*/m.exec(stderr)?.[0] ?? stderr.trim()
    throw new Error(`its process ended with ${child.exitCode ?? child.signalCode}: ${reason}`)
  }

  const lines = stdout.split('\n').filter((line) => line !== '')
  return lines.map((line) => JSON.parse(line) as SeedResult)
}

function commandFor(campaign: string): string {
  const isSystem = systems.some((system) => system === campaign)
  return isSystem ? `npm run campaign -- ${campaign}` : `npx synod simulate ${campaign}`
}
