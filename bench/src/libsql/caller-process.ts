import { processCpuUs, startProfile, threadCpuUs } from '../cpu-profile.ts'
import type { Placement } from '../replicate/services.ts'
import { timeCalls, type Callers } from '../replicate/timed-calls.ts'
import { timeMix, type SampledTiming } from './mix.ts'
import { serveMethods } from './remote-methods.ts'
import type { Access, Database, WorkloadName } from './workloads.ts'

// The application's process: a Synod member with its callers, or the callers of PostgreSQL or of a URL.

export type CallerSettings =
  | { readonly kind: 'client' | 'commands'; readonly placement: Placement; readonly library: string }
  | { readonly kind: 'postgres'; readonly url: string; readonly poolSizes: readonly number[] }
  | { readonly kind: 'url'; readonly port: number; readonly token: string }

export type Methods = typeof methods

/** Loads only the libraries of the chosen database. */
async function open(settings: CallerSettings): Promise<Database> {
  switch (settings.kind) {
    case 'client':
      return (await import('./client-database.ts')).openClient(settings.placement, settings.library)
    case 'commands':
      return (await import('./commands-database.ts')).openCommands(settings.placement)
    case 'postgres':
      return (await import('./postgres-database.ts')).openPostgres(settings.url, settings.poolSizes)
    case 'url':
      return (await import('../url/url-database.ts')).openUrl(settings.port, settings.token)
  }
}

const settings = JSON.parse(process.argv[2] ?? '') as CallerSettings
const database = await open(settings)
await database.catchUp()

let stopProfile: (() => Promise<void>) | undefined

const methods = {
  leads: async () => database.leads(),
  totals: async () => database.totals(),
  processCpuUs: async () => processCpuUs(),

  /** Returns the CPU time of the main thread, once it has applied every acknowledged write. */
  async catchUp(): Promise<number> {
    await database.catchUp()
    return threadCpuUs()
  },

  async load({ workload, ...load }: Callers & Access & { workload: WorkloadName | 'mixed' }): Promise<SampledTiming> {
    const workloads = database.workloads(load)

    function callOf(name: WorkloadName): () => Promise<unknown> {
      const call = workloads[name]
      if (call === undefined) throw new Error(`${settings.kind} has no workload ${name}`)
      return call
    }

    return workload === 'mixed' ? timeMix(load, async (drawn) => callOf(drawn)()) : timeCalls(load, callOf(workload))
  },

  async timeMigration(tables: number): Promise<number> {
    if (database.timeMigration === undefined) throw new Error(`${settings.kind} has no migration`)
    return database.timeMigration(tables)
  },

  async startProfile(file: string): Promise<void> {
    stopProfile = await startProfile(file)
  },

  async stopProfile(): Promise<void> {
    await stopProfile?.()
  },
}

serveMethods(methods)
