import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { budgetLimits } from 'synod/store'
import { synod, withEngine } from '../cluster.ts'
import { LoadedCluster } from '../loaded-cluster.ts'

const names = { raft: 'Raft', 'multi-paxos': 'Multi-Paxos', pbft: 'PBFT' } as const
export type Engine = keyof typeof names
export const engines = Object.keys(names) as readonly Engine[]

/** With PBFT a single client gets a few hundred answers a second, so its rows have fewer requests. */
export const singleClientMin = 1000

/** A cluster that survives one faulty member: of three, or of four with PBFT. `flags`: for Node.js. `requests`: of a single client. */
export function clusterOf(
  engine: Engine,
  folder: string,
  flags: readonly string[] = [],
  requests?: number,
): LoadedCluster {
  const name = names[engine]
  const command = withEngine(engine)
  const flagged = { ...command, arguments: [...flags, ...command.arguments] }
  if (engine !== 'pbft')
    return new LoadedCluster(name, flagged, folder, requests === undefined ? {} : { singleClientMin: requests })
  return new LoadedCluster(name, flagged, folder, {
    size: 4,
    singleClientMin,
    quotaBytes: budgetLimits.storeBytes,
    environment: signingKeys(folder),
  })
}

/** The settings of each member, by the keys that `certificates create` makes. */
function signingKeys(folder: string): (name: string) => Readonly<Record<string, string>> {
  const directory = join(folder, 'keys')
  const members = ['n1', 'n2', 'n3', 'n4'].map((name) => `${name}=127.0.0.1`).join(',')
  const create = ['certificates', 'create', '--directory', directory, '--members', members]
  if (!existsSync(directory)) execFileSync(synod.program, [...synod.arguments.slice(0, -1), ...create])
  return (name) => ({
    SYNOD_SIGNING_KEY_FILE: join(directory, 'members', name, 'signing.key'),
    SYNOD_SIGNERS_FILE: join(directory, 'members', name, 'signers'),
  })
}
