import { setTimeout as sleep } from 'node:timers/promises'
import type { ServerProcess } from '../cluster.ts'
import type { LoadedCluster } from '../loaded-cluster.ts'

export const callTimeoutMs = 30_000
const inFlightMax = 64

/** One result of a workload. */
export interface Figure {
  readonly name: string
  readonly value: number
  /** The ratio to etcd that Synod should reach. */
  readonly target?: { readonly atMost: number } | { readonly atLeast: number }
}

/** The running members of a cluster, with the leader first. */
export type Members = readonly [ServerProcess, ServerProcess, ServerProcess]

export type Workload = (members: Members, cluster: LoadedCluster) => Promise<Figure[]>

/** Each client repeats its call, one at a time, while `shouldContinue` holds. Returns the number of calls. */
export async function repeated(
  clients: number,
  shouldContinue: (started: number) => boolean,
  call: (client: number, n: number) => Promise<unknown>,
): Promise<number> {
  let started = 0
  const run = async (client: number): Promise<void> => {
    while (shouldContinue(started)) await call(client, started++)
  }
  await Promise.all(Array.from({ length: clients }, async (_, client) => run(client)))
  return started
}

/** Starts calls at a fixed rate. A server that cannot keep up gets all of them too, but later. */
export async function paced(perSecond: number, seconds: number, call: (n: number) => Promise<unknown>): Promise<void> {
  const began = performance.now()
  const callWhenDue = async (_: number, n: number): Promise<void> => {
    const wait = began + (1000 * n) / perSecond - performance.now()
    if (wait > 0) await sleep(wait)
    await call(n)
  }
  await repeated(inFlightMax, (started) => started < perSecond * seconds, callWhenDue)
}
