import type { ServerProcess } from '../cluster.ts'
import { paths, putRequest, rangeRequest, readRevision } from '../etcd-api.ts'
import { CallFailed, Endpoint } from '../endpoint.ts'
import type { LoadedCluster } from '../loaded-cluster.ts'
import { putRow } from '../rows.ts'

/** How `kill -9` of the leader affects the clients of the other members. */
export interface Crash {
  /** Milliseconds from the kill to the first response to a put that was sent after it. */
  readonly downtime: number
  /**
   * Milliseconds from the restart of the killed process until it answers a client, and until it has applied everything
   * that was decided before the restart.
   */
  readonly serves: number
  readonly caughtUp: number
}

const callTimeoutMs = 1000
const timeoutMs = 30_000
/** A member with a large store takes minutes to restart. */
const restartMaxMs = 900_000
const clientsAtEach = 2

/** Kills the leader, waits until puts are served again, and restarts the killed member. */
export async function crashLeader(cluster: LoadedCluster): Promise<Crash> {
  const leader = await cluster.leader()
  const others = cluster.members.filter((member) => member !== leader)
  // Kill the leader at a random time between two heartbeats.
  await sleep(100 + 200 * Math.random())

  const { promise: service, resolve, reject } = Promise.withResolvers<number>()
  let diedAt = Infinity
  const served = (sentAt: number): void => {
    if (sentAt >= diedAt) resolve(performance.now() - diedAt)
  }
  const clients = others.flatMap(({ place }) =>
    Array.from({ length: clientsAtEach }, () => new Client(place.clientPort, served)),
  )
  await sleep(200)

  diedAt = performance.now()
  await leader.kill()
  const timer = setTimeout(
    () => reject(new Error(`${cluster.name}: no service after ${leader.name} was killed`)),
    timeoutMs,
  )
  const downtime = await service

  clearTimeout(timer)
  await Promise.all(clients.map((client) => client.stop()))
  return { downtime, ...(await restart(cluster, leader)) }
}

/** Kills a follower, writes `puts` puts while it is down, and restarts it. */
export async function missPuts(cluster: LoadedCluster, puts: number): Promise<Omit<Crash, 'downtime'>> {
  const leader = await cluster.leader()
  const follower = cluster.members.find((member) => member !== leader) ?? leader
  await follower.kill()
  await cluster.load(leader, putRow(64, 4), puts)
  return restart(cluster, follower)
}

/** Restarts a stopped member, and times its recovery. `flags` apply only to this start. */
export async function restart(
  cluster: LoadedCluster,
  member: ServerProcess,
  flags: readonly string[] = [],
): Promise<Omit<Crash, 'downtime'>> {
  const leader = await cluster.leader()
  const goal = await revisionOf(leader, false)

  const began = performance.now()
  member.start(flags)
  let serves: number | undefined
  while (performance.now() - began < restartMaxMs) {
    try {
      const revision = await revisionOf(member, true)
      serves ??= performance.now() - began
      if (revision >= goal) return { serves, caughtUp: performance.now() - began }
    } catch (error) {
      // The member is not listening yet.
      if (!(error instanceof CallFailed)) throw error
    }
    await sleep(5)
  }

  throw new Error(`${cluster.name}: ${member.name} did not catch up:\n${member.logTail(20)}`)
}

async function revisionOf({ endpoint }: ServerProcess, serializable: boolean): Promise<number> {
  return readRevision(await endpoint.call(paths.range, rangeRequest({ key: 'probe', serializable }), callTimeoutMs))
}

/** Sends sequential puts to one member until it is stopped. */
class Client {
  private readonly endpoint: Endpoint
  private readonly served: (sentAt: number) => void
  private isOver = false
  private readonly running: Promise<void>

  constructor(port: number, served: (sentAt: number) => void) {
    this.endpoint = new Endpoint(port)
    this.served = served
    this.running = this.run()
  }

  private async run(): Promise<void> {
    while (!this.isOver) {
      const sentAt = performance.now()
      try {
        await this.endpoint.call(paths.put, putRequest('probe', 'x'), callTimeoutMs)
        this.served(sentAt)
      } catch (error) {
        // Calls are expected to fail during the outage that is being measured.
        if (!(error instanceof CallFailed)) throw error
      }
      await sleep(5)
    }
  }

  async stop(): Promise<void> {
    this.isOver = true
    await this.running
    this.endpoint.close()
  }
}

async function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}
