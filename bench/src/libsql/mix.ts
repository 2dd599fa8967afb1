import { timeCalls, type Callers, type CountedTiming } from '../replicate/timed-calls.ts'
import type { WorkloadName } from './workloads.ts'

/** The workloads of the mixed load, with their shares of its calls. */
export const mix = [
  { workload: 'key-join', percent: 45, title: 'Join by a key' },
  { workload: 'range-join', percent: 45, title: 'Sorted join' },
  { workload: 'insert', percent: 4, title: 'Insert' },
  { workload: 'range-update', percent: 3, title: 'Update of 20 rows' },
  { workload: 'deposit', percent: 3, title: 'Transaction' },
] as const

/** One call of the mixed load. */
export interface Sample {
  readonly workload: WorkloadName
  readonly milliseconds: number
}

export interface SampledTiming extends CountedTiming {
  /** Only the mixed load has them. */
  readonly samples?: readonly Sample[]
}

/** Each workload appears once for each percent. */
const lots = mix.flatMap(({ workload, percent }) => Array.from({ length: percent }, () => workload))

/** Draws the workload of each call at random. */
export async function timeMix(callers: Callers, call: (workload: WorkloadName) => unknown): Promise<SampledTiming> {
  const samples: Sample[] = []

  const timing = await timeCalls(callers, async () => {
    const workload = lots[Math.floor(Math.random() * lots.length)] as WorkloadName
    const began = performance.now()
    await call(workload)
    samples.push({ workload, milliseconds: performance.now() - began })
  })
  return { ...timing, samples }
}
