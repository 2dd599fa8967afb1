import { on } from 'node:events'
import { inspect } from 'node:util'
import { Worker } from 'node:worker_threads'
import { readOptions, usage, UsageError } from './options.ts'
import { targets } from './targets.ts'
import type { Job, Report } from './worker.ts'

/** Receives what the command prints. */
export interface Output {
  stdout(text: string): void
  stderr(text: string): void
}

const hangMs = 30_000
const heapMegabytes = 768
const printedBytes = 256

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

async function fuzz(args: string[], output: Output): Promise<number> {
  const options = readOptions(args)
  if (options === undefined) {
    output.stdout(usage)
    return 0
  }
  const { names, minutes, inputs, seed, input } = options

  output.stdout(`seed ${seed}\n`)
  const forMs = (minutes * 60_000) / names.length
  let failed = 0
  // A thread replaces the checksum for all of its targets or for none, so the two groups run separately. After a hang
  // or a crash, a new thread continues with the remaining targets.
  for (const withoutChecksums of [false, true]) {
    const remaining = names.filter((name) => (targets[name]?.withoutChecksums ?? false) === withoutChecksums)
    while (remaining.length > 0) {
      for await (const report of reportsOf({ names: remaining, withoutChecksums, seed, input, inputs, forMs })) {
        output.stdout(describe(remaining.shift() ?? '', seed, report))
        if (report.type === 'failed') failed++
        if (remaining.length === 0) break
      }
    }
  }

  output.stdout(`${names.length - failed} passed, ${failed} failed, 0 skipped\n`)
  return failed === 0 ? 0 : 1
}

/** Runs `npm run fuzz` with these arguments, and returns its exit code. */
export async function runCommand(args: string[], output: Output): Promise<number> {
  try {
    return await fuzz(args, output)
  } catch (error) {
    const isUsage =
      error instanceof UsageError || (error as { code?: string }).code?.startsWith('ERR_PARSE_ARGS') === true
    if (!isUsage) throw error

    output.stderr(`fuzz: ${(error as Error).message}\n\n${usage}`)
    return 2
  }
}
