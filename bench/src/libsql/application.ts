import { randomUUID } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { today } from 'synod/internal/runtime'
import type { Subprocess } from '../../../scripts/subprocess.ts'
import { median } from '../median.ts'
import { forkMember, stopMembers } from '../replicate/forked-members.ts'
import type { Timing } from '../replicate/timed-calls.ts'
import type { CallerSettings, Methods } from './caller-process.ts'
import type { Sample } from './mix.ts'
import { hasOptionCreate } from './clone.ts'
import { placeMembers } from './placements.ts'
import { remoteCall } from './remote-methods.ts'
import { invoicesPerAccount, type Access, type WorkloadName } from './workloads.ts'

export interface Load extends Access {
  readonly workload: WorkloadName | 'mixed'
  readonly callers: number
  /** The members in which the callers run. With `all`, they are divided evenly. */
  readonly on: 'leader' | 'follower' | 'all'
  readonly pauseMs?: number
}

export interface Measurement extends Timing {
  /** The CPU time of all the application's main threads for each call, in microseconds. */
  readonly cpuUs: number
  /** Each call of the mixed load. Other loads have none. */
  readonly samples: readonly Sample[]
}

export const processCount = 3

const callerProgram = join(import.meta.dirname, 'caller-process.ts')
const call = remoteCall<Methods>()

/** The application's processes: three members of Synod or dqlite, or the processes that call PostgreSQL or a URL. */
export class Application implements AsyncDisposable {
  private readonly processes: readonly Subprocess[]
  /** The writes that callers have seen succeed. */
  private readonly acknowledged = { events: 0, deposits: 0, raised: 0 }

  /** A client's `library` may be the URL of `synod/libsql` in another clone. */
  static async onSynod(
    kind: 'client' | 'commands',
    folder: string,
    library: string = 'synod/libsql',
  ): Promise<Application> {
    const placements = await placeMembers(mkdtempSync(join(folder, `${kind}-`)))
    return new Application(await Promise.all(placements.map(async (placement) => fork({ kind, placement, library }))))
  }

  /** Starts members that serve HTTP on these ports of loopback. */
  static async servingUrls(
    folder: string,
    ports: readonly number[],
    token: string,
    library: string,
  ): Promise<Application> {
    const placements = await placeMembers(mkdtempSync(join(folder, 'url-')))
    const secret = randomUUID()
    const consent = hasOptionCreate(library) && { create: today() }

    const starting = placements.map(async (place, index) => {
      const placement = { ...place, secret, ...consent, http: { listen: `127.0.0.1:${ports[index]}`, token } }
      return fork({ kind: 'client', placement, library })
    })
    return new Application(await Promise.all(starting))
  }

  /** Starts processes of callers. They check the data through `port`. */
  static async onUrl(port: number, token: string, count: number = 1): Promise<Application> {
    const starting = Array.from({ length: count }, async () => fork({ kind: 'url', port, token }))
    return new Application(await Promise.all(starting))
  }

  static async onPostgres(url: string, poolSizes: readonly number[]): Promise<Application> {
    // The first process creates the tables, so they start one after another.
    const processes: Subprocess[] = []
    while (processes.length < processCount) processes.push(await fork({ kind: 'postgres', url, poolSizes }))
    return new Application(processes)
  }

  /** The processes serve the methods of caller-process.ts. */
  constructor(processes: readonly Subprocess[]) {
    this.processes = processes
  }

  async measure({ on, ...load }: Load, seconds: number): Promise<Measurement> {
    const { leader, followers } = await this.findRoles()
    const loaded = { leader: [leader], follower: followers.slice(0, 1), all: [leader, ...followers] }[on]
    const cpuBefore = await this.catchUp()

    const timings = await Promise.all(
      loaded.map(async (member, index) => {
        const callers = Math.ceil((load.callers - index) / loaded.length)
        return call(member, 'load', { ...load, callers, seconds })
      }),
    )
    const cpuAfter = await this.catchUp()
    await warnUnlessLeading(leader, 'a measurement may have had its callers on the wrong member')

    const calls = total(timings.map((timing) => timing.calls))
    const samples = timings.flatMap((timing) => timing.samples ?? [])
    if (load.workload === 'mixed') for (const { workload } of samples) this.acknowledge(workload, 1)
    else this.acknowledge(load.workload, calls)

    // Members finish at different times, so the sum of their rates would be too high.
    const longestSeconds = Math.max(...timings.map((timing) => timing.calls / timing.perSecond))
    return {
      perSecond: calls / longestSeconds,
      latency: median(timings.map(({ latency }) => latency)),
      cpuUs: (cpuAfter - cpuBefore) / calls,
      samples,
    }
  }

  /** Returns the milliseconds that the leader's caller waits for a migration that creates this many tables. */
  async timeMigration(tables: number): Promise<number> {
    const { leader } = await this.findRoles()
    const took = await call(leader, 'timeMigration', tables)
    await this.catchUp()
    return took
  }

  /** The leader's position in the order in which the members were placed. */
  async leaderIndex(): Promise<number> {
    const { leader } = await this.findRoles()
    return this.processes.indexOf(leader)
  }

  /** The CPU time that all threads of all processes have used, in microseconds. */
  async processCpuUs(): Promise<number> {
    return total(await Promise.all(this.processes.map(async (member) => call(member, 'processCpuUs'))))
  }

  /** Throws unless every process sees exactly the acknowledged writes, and no update of a balance was lost. */
  async checkData(): Promise<void> {
    const expected = { ...this.acknowledged, balance: this.acknowledged.deposits }

    for (const member of this.processes) {
      const found = await call(member, 'totals')
      if (isDeepStrictEqual(found, expected)) continue
      throw new Error(`the data does not add up: expected ${JSON.stringify(expected)}, found ${JSON.stringify(found)}`)
    }
  }

  /** Writes a CPU profile of each process during `work`, to files such as `PREFIX-leader.cpuprofile`. */
  async profile(prefix: string, work: () => Promise<unknown>): Promise<void> {
    const { leader, followers } = await this.findRoles()
    await call(leader, 'startProfile', `${prefix}-leader.cpuprofile`)
    for (const [index, follower] of followers.entries())
      await call(follower, 'startProfile', `${prefix}-follower${index + 1}.cpuprofile`)

    await work()

    for (const member of this.processes) await call(member, 'stopProfile')
    await warnUnlessLeading(leader, `the profiles ${prefix}-* may be named after the wrong roles`)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await stopMembers(this.processes)
  }

  private acknowledge(workload: WorkloadName, calls: number): void {
    if (workload === 'insert' || workload === 'bare-insert') this.acknowledged.events += calls
    if (['deposit', 'hot-deposit', 'bare-deposit', 'batch'].includes(workload)) this.acknowledged.deposits += calls
    if (workload === 'range-update') this.acknowledged.raised += calls * invoicesPerAccount
  }

  /** Waits until every member has applied all writes. Returns the CPU time that their main threads have used. */
  private async catchUp(): Promise<number> {
    return total(await Promise.all(this.processes.map(async (member) => call(member, 'catchUp'))))
  }

  private async findRoles(): Promise<{ leader: Subprocess; followers: Subprocess[] }> {
    for (;;) {
      for (const member of this.processes) {
        const leads = await call(member, 'leads')
        if (leads) return { leader: member, followers: this.processes.filter((other) => other !== member) }
      }
      await sleep(50)
    }
  }
}

async function fork(settings: CallerSettings): Promise<Subprocess> {
  return forkMember(callerProgram, JSON.stringify(settings))
}

/** On a busy machine, a starved leader can lose its place under load. */
async function warnUnlessLeading(leader: Subprocess, consequence: string): Promise<void> {
  const stillLeads = await call(leader, 'leads')
  if (!stillLeads) console.warn(`warning: the leader has changed, so ${consequence}`)
}

function total(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0)
}
