import { startProfile, threadCpuUs } from '../cpu-profile.ts'
import { median } from '../median.ts'
import { latenciesAt } from '../regions/workloads.ts'
import type { LoadRequest } from './load.ts'
import { services, type Execution, type Placement, type ServiceName } from './services.ts'
import { timeCalls, type Timing } from './timed-calls.ts'

export interface MemberSettings {
  readonly service: ServiceName
  readonly execution: Execution
  readonly placement: Placement
}

/** Callers that wait for their responses, or calls at random times with an average rate. */
export type Load = LoadRequest | { readonly perSecond: number }

/** The response is a `Measurement`, or null if this member does not have the role. */
export interface Task {
  readonly role: 'leader' | 'follower'
  readonly load: Load
  /** A file for a CPU profile of this member under the load. */
  readonly profile?: string
}

export interface Measurement extends Timing {
  /** The CPU time of this member's main thread for each call, in microseconds. Only a load of callers has it. */
  readonly cpuUs?: number
}

const { service, execution, placement } = JSON.parse(process.argv[2] ?? '') as MemberSettings
const { member, call } = await services[service](placement, execution)
await member.read()

async function measure(load: Load): Promise<Measurement> {
  if ('perSecond' in load) {
    const { perSecond } = load
    return { perSecond, latency: median(await latenciesAt(perSecond, call)) }
  }

  const cpuBefore = threadCpuUs()
  const timing = await timeCalls(load, call)
  return { ...timing, cpuUs: (threadCpuUs() - cpuBefore) / timing.calls }
}

async function perform({ role, load, profile }: Task): Promise<Measurement | null> {
  const hasRole = member.leads === (role === 'leader')
  if (!hasRole) return null

  const stopProfile = profile === undefined ? undefined : await startProfile(profile)
  const measurement = await measure(load)
  await stopProfile?.()
  return measurement
}

async function report(task: Task): Promise<void> {
  process.send?.(await perform(task))
}

process.on('message', (task: Task) => void report(task))
process.on('disconnect', () => process.exit())
process.send?.('ready')
