/**
 * A thread that feeds inputs to targets, one target after the other. It publishes the number of the current input, so
 * that the main thread can report an endless loop or a crash.
 */
import { registerHooks } from 'node:module'
import { inspect } from 'node:util'
import { parentPort, workerData } from 'node:worker_threads'
import { resolveSourceDirectly } from '../mutants/runner/direct-resolve.ts'
import { withinLimits } from './limits.ts'
import type { Target } from './target.ts'

/** The thread's parameters. */
export interface Job {
  readonly names: readonly string[]
  readonly withoutChecksums: boolean
  readonly seed: number
  /** If set, only this input is run. */
  readonly input: number | undefined
  /** The number of inputs per target, before it is divided by the cost. */
  readonly inputs: number | undefined
  /** How long each target runs if `inputs` is not set. */
  readonly forMs: number
  /** Holds the number of the current input. */
  readonly current: Int32Array
}

/** The result for one target. */
export type Report =
  | { readonly type: 'done'; readonly inputs: number; readonly accepted: number }
  | { readonly type: 'failed'; readonly index: number; readonly why: string; readonly input?: Uint8Array }

/** A target gets at least this many inputs, however slow the machine is. */
const inputsMin = 200

async function fuzz(
  target: Target,
  cost: number,
  { seed, input: only, inputs: wanted, forMs, current }: Job,
): Promise<Report> {
  const end = performance.now() + forMs
  let inputs = 0
  let accepted = 0
  const wantsMore = (): boolean => (wanted === undefined ? performance.now() < end : inputs * cost < wanted)

  do {
    const index = only ?? inputs
    Atomics.store(current, 0, index)
    const draw = new Draw(seed, index)
    const input = target.input(draw)

    try {
      if (await withinLimits(input.length, () => target.run(input, draw))) accepted++
    } catch (error) {
      return { type: 'failed', index, input, why: inspect(error) }
    }

    // Lets the timers of earlier inputs fire.
    if (++inputs % 256 === 0) await new Promise((resolve) => setImmediate(resolve))
  } while (only === undefined && (inputs < inputsMin || wantsMore()))

  if (only === undefined && accepted === 0)
    return {
      type: 'failed',
      index: 0,
      why: 'no input was accepted, so the samples of this target are invalid',
    }
  return { type: 'done', inputs, accepted }
}

resolveSourceDirectly()

const job = workerData as Job
if (job.withoutChecksums) {
  registerHooks({
    load: (url, context, nextLoad) =>
      url.endsWith('/src/core/checksum.ts')
        ? { format: 'module', source: 'export const crc32 = () => 0', shortCircuit: true }
        : nextLoad(url, context),
  })
}

// Imported only here, because the hook has no effect on a module that is already loaded.
const { Draw } = await import('./draw.ts')
const { costOf, targets } = await import('./targets.ts')
const { crc32 } = await import('../../packages/synod/src/core/index.ts')
if (job.withoutChecksums && crc32(Uint8Array.of(1)) !== 0) throw new Error('CRC-32 was not replaced')

for (const name of job.names) {
  const target = targets[name]
  if (target === undefined) throw new Error(`there is no target ${name}`)
  parentPort?.postMessage(await fuzz(target, costOf(name), job), [])
}
