/** `npm run fuzz`: feeds edited and random inputs to every decoder. */
import { on } from 'node:events'
import { inspect, parseArgs } from 'node:util'
import { Worker } from 'node:worker_threads'
import { targets } from './targets.ts'
import type { Job, Report } from './worker.ts'

const usage = `Feeds edited inputs to decoders. A decoder may throw only its documented error, and must not hang or allocate much memory.

  npm run fuzz -- [TARGET...] [--minutes N | --inputs N] [--seed S] [--input I]

  TARGET       the targets to run; all by default, each for the same time
  --minutes N  the total time, 1 by default; fractions are allowed
  --inputs N   runs N inputs per target instead (fewer for slow targets), so that a seed always gives the same result
  --seed S     determines the inputs; random by default, and printed
  --input I    runs only input I of the seed, to replay a failure

Targets: ${Object.keys(targets).toSorted().join(', ')}
`
const hangMs = 30_000
const heapMegabytes = 768
const printedBytes = 256

/** The command line is invalid. */
class UsageError extends Error {}

interface Options {
  readonly names: readonly string[]
  readonly minutes: number
  readonly inputs: number | undefined
  readonly seed: number
  readonly input: number | undefined
}

function read(args: string[]): Options | undefined {
  const { values, positionals } = parseArgs({
    args: args,
    allowPositionals: true,
    options: {
      minutes: { type: 'string' },
      inputs: { type: 'string' },
      seed: { type: 'string' },
      input: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  })
  if (values.help === true) return undefined

  const unknown = positionals.find((name) => targets[name] === undefined)
  if (unknown !== undefined) throw new UsageError(`there is no target ${unknown}`)

  const parseNumber = (name: string, text: string, isValid: (value: number) => boolean): number => {
    const value = Number(text)
    if (text === '' || !isValid(value)) throw new UsageError(`--${name} ${text}: invalid or out of range`)
    return value
  }
  const isIndex = (value: number): boolean => Number.isSafeInteger(value) && value >= 0 && value < 2 ** 31
  const input = values.input === undefined ? undefined : parseNumber('input', values.input, isIndex)
  if (input !== undefined && (values.seed === undefined || positionals.length !== 1))
    throw new UsageError('--input needs the --seed and the one target that it was found with')
  if (values.inputs !== undefined && values.minutes !== undefined)
    throw new UsageError('use either --minutes or --inputs')

  return {
    names: positionals.length > 0 ? positionals : Object.keys(targets),
    minutes: parseNumber('minutes', values.minutes ?? '1', (value) => value > 0 && value < 100_000),
    inputs:
      values.inputs === undefined
        ? undefined
        : parseNumber('inputs', values.inputs, (value) => isIndex(value) && value > 0),
    seed: values.seed === undefined ? Math.floor(Math.random() * 2 ** 31) : parseNumber('seed', values.seed, isIndex),
    input,
  }
}

/** Reports on each target of the job. A hang or a crash ends the thread, and is the last report. */
async function* reportsOf(job: Omit<Job, 'current'>): AsyncGenerator<Report> {
  const current = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(new URL('worker.ts', import.meta.url), {
    workerData: { ...job, current },
    // The stack is as small as that of a main thread, where the decoders run.
    resourceLimits: { maxOldGenerationSizeMb: heapMegabytes, stackSizeMb: 1 },
  })

  // The thread hangs if it is still at the same input after a whole interval.
  const hang = new AbortController()
  let previousIndex = -1
  const watchdog = setInterval(() => {
    const index = Atomics.load(current, 0)
    if (index === previousIndex) hang.abort(`no result after ${hangMs / 1000} seconds`)
    previousIndex = index
  }, hangMs)

  try {
    for await (const [report] of on(worker, 'message', { signal: hang.signal })) {
      previousIndex = -1
      yield report as Report
    }
  } catch (error) {
    yield { type: 'failed', index: Atomics.load(current, 0), why: inspect(hang.signal.reason ?? error) }
  } finally {
    clearInterval(watchdog)
    await worker.terminate()
  }
}

function describe(name: string, seed: number, report: Report): string {
  if (report.type === 'done') return `${name}: ${report.inputs} inputs, ${report.accepted} accepted\n`
  const { index, why, input } = report
  const shown = input === undefined ? '' : `input: ${Buffer.from(input.subarray(0, printedBytes)).toString('hex')}\n`
  return `FAIL ${name}: ${why}\n${shown}replay: npm run fuzz -- ${name} --seed ${seed} --input ${index}\n`
}

async function main(args: string[]): Promise<number> {
  const options = read(args)
  if (options === undefined) {
    process.stdout.write(usage)
    return 0
  }
  const { names, minutes, inputs, seed, input } = options

  process.stdout.write(`seed ${seed}\n`)
  const forMs = (minutes * 60_000) / names.length
  let failed = 0
  // A thread replaces the checksum for all of its targets or for none, so the two groups run separately. After a hang
  // or a crash, a new thread continues with the remaining targets.
  for (const withoutChecksums of [false, true]) {
    const remaining = names.filter((name) => (targets[name]?.withoutChecksums ?? false) === withoutChecksums)
    while (remaining.length > 0) {
      for await (const report of reportsOf({ names: remaining, withoutChecksums, seed, input, inputs, forMs })) {
        process.stdout.write(describe(remaining.shift() ?? '', seed, report))
        if (report.type === 'failed') failed++
        if (remaining.length === 0) break
      }
    }
  }

  process.stdout.write(`${names.length - failed} passed, ${failed} failed, 0 skipped\n`)
  return failed === 0 ? 0 : 1
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  const isUsage =
    error instanceof UsageError || (error as { code?: string }).code?.startsWith('ERR_PARSE_ARGS') === true
  if (!isUsage) throw error
  process.stderr.write(`fuzz: ${(error as Error).message}\n\n${usage}`)
  process.exitCode = 2
}
