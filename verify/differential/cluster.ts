import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, type Client, type ClientMember, type Config } from '../../packages/synod/src/api/libsql.ts'
import { present, type Logger } from '../../packages/synod/src/core/index.ts'
import { silent } from '../../packages/synod/src/replicate/options.ts'
import { freePorts } from '../free-ports.ts'
import { clientCount, memberNames, memberOf } from './scenario.ts'

/** The number of statements that have taken each path, by the path's label in the metric. */
export type PathCounts = ReadonlyMap<string, number>

/**
 * No result may depend on how busy the machine is, so these timers must not expire during a scenario. A longer election
 * timeout would delay the first election.
 */
const patience = 600_000
const limits: Partial<Config> = { timeout: patience, transactionTimeLimit: patience, electionTimeout: 10_000 }

/** Three members in this process, and their clients. */
export class Cluster {
  /** Those of the scenario, and then one for each member that only this class uses. */
  readonly clients: readonly Client[]
  /** Resolves with the first error that a member logs, as it does when it halts. */
  readonly firstError: Promise<string>
  private readonly members: readonly ClientMember[]

  private constructor(clients: readonly Client[], members: readonly ClientMember[], firstError: Promise<string>) {
    this.clients = clients
    this.members = members
    this.firstError = firstError
  }

  /** Starts a new cluster, which the first member leads. */
  static async start(folder: string): Promise<Cluster> {
    const firstPort = await freePorts(memberNames.length)
    const addresses = Object.fromEntries(memberNames.map((name, index) => [name, `127.0.0.1:${firstPort + index}`]))
    const firstError = Promise.withResolvers<string>()

    const clients = Array.from({ length: clientCount + memberNames.length }, (_, client) => {
      const node = present(memberNames[memberOf(client)], 'a client has a member')
      const log: Logger = { ...silent, error: (message) => firstError.resolve(`${node} logs an error: ${message}`) }
      return createClient({ node, members: addresses, data: join(folder, node), intMode: 'bigint', log, ...limits })
    })
    await Promise.all(clients.map((client) => client.execute('SELECT 1')))

    const members = await Promise.all(clients.slice(0, memberNames.length).map(({ member }) => member))
    const cluster = new Cluster(clients, members, firstError.promise)
    await cluster.handOver(0)
    return cluster
  }

  async handOver(successor: number): Promise<void> {
    const { members } = this
    if (members[successor]?.leads === true) return

    const leader = members.find(({ leads }) => leads)
    await present(leader, 'the cluster has a leader').transferLeadership(memberNames[successor])
    while (!members.every(({ ready }) => ready)) await sleep(1)
  }

  /**
   * A member may keep the write lock after a transaction, and reads on the other members then overtake writes. This
   * ends that, because each member makes a write that it cannot forward. Those writes change nothing.
   */
  async passWriteLockOn(): Promise<void> {
    await Promise.all(this.clients.slice(clientCount).map((client) => client.execute('DROP TABLE IF EXISTS missing')))
  }

  pathCounts(): PathCounts {
    const counts = new Map<string, number>()

    for (const member of this.members) {
      const samples = member.prometheusMetrics().matchAll(/^synod_sql_statements_total\{path="(\w+)"\} (\d+)$/gm)
      for (const [, path = '', count] of samples) counts.set(path, (counts.get(path) ?? 0) + Number(count))
    }
    return counts
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()))
  }
}
