import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createClient, type Client, type ClientMember, type Config } from '../../packages/synod/src/api/libsql.ts'
import { present, type Logger } from '../../packages/synod/src/core/index.ts'
import { silent } from '../../packages/synod/src/replicate/options.ts'
import { freePorts } from '../free-ports.ts'
import type { Caller } from './caller.ts'
import { embeddedCaller } from './cluster-calls.ts'
import { clientCount, embeddedClientCount, memberNames, memberOf } from './scenario.ts'
import { UrlCaller } from './url-calls.ts'

/** The number of statements that have taken each path, by the path's label in the metric, and the counts of `urlPaths`. */
export type PathCounts = ReadonlyMap<string, number>

/**
 * No result may depend on how busy the machine is, so these timers must not expire during a scenario. A longer election
 * timeout would delay the first election.
 */
const patience = 600_000
const limits: Partial<Config> = { timeout: patience, transactionTimeLimit: patience, electionTimeout: 10_000 }

/** The members' metrics that count the messages at the URL, and those that have gone to their stream's owner. */
const urlPaths = {
  url_messages: /^synod_http_responses_total\{status="200"\} (\d+)$/m,
  url_messages_forwarded: /^synod_http_forwarded_total (\d+)$/m,
}

/** Three members in this process, and their clients. */
export class Cluster {
  /** The scenario's clients. */
  readonly callers: readonly Caller[]
  /** Resolves with the first error that a member logs, as it does when it halts. */
  readonly firstError: Promise<string>
  /** The scenario's embedded clients, and then one for each member that only this class uses. */
  private readonly clients: readonly Client[]
  private readonly members: readonly ClientMember[]

  private constructor(
    clients: readonly Client[],
    members: readonly ClientMember[],
    urls: readonly string[],
    firstError: Promise<string>,
  ) {
    const urlCallers = Array.from({ length: clientCount - embeddedClientCount }, () => new UrlCaller(urls))
    this.callers = [...clients.slice(0, embeddedClientCount).map(embeddedCaller), ...urlCallers]
    this.clients = clients
    this.members = members
    this.firstError = firstError
  }

  /** Starts a new cluster, which the first member leads. */
  static async start(folder: string): Promise<Cluster> {
    const firstPort = await freePorts(2 * memberNames.length)
    const addresses = Object.fromEntries(memberNames.map((name, index) => [name, `127.0.0.1:${firstPort + index}`]))
    const urlAddresses = memberNames.map((_, index) => `127.0.0.1:${firstPort + memberNames.length + index}`)
    const firstError = Promise.withResolvers<string>()

    const clients = Array.from({ length: embeddedClientCount + memberNames.length }, (_, client) => {
      const node = present(memberNames[memberOf(client)], 'a client has a member')
      const log: Logger = { ...silent, error: (message) => firstError.resolve(`${node} logs an error: ${message}`) }
      const http = { listen: present(urlAddresses[memberOf(client)], 'a member has a URL') }
      return createClient({
        node,
        members: addresses,
        data: join(folder, node),
        http,
        intMode: 'bigint',
        log,
        ...limits,
      })
    })
    await Promise.all(clients.map((client) => client.execute('SELECT 1')))

    const members = await Promise.all(clients.slice(0, memberNames.length).map(({ member }) => member))
    const urls = urlAddresses.map((address) => `http://${address}`)
    const cluster = new Cluster(clients, members, urls, firstError.promise)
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
    await Promise.all(
      this.clients.slice(embeddedClientCount).map((client) => client.execute('DROP TABLE IF EXISTS missing')),
    )
  }

  pathCounts(): PathCounts {
    const counts = new Map<string, number>()
    const add = (path: string, count = '0'): void => void counts.set(path, (counts.get(path) ?? 0) + Number(count))

    for (const member of this.members) {
      const metrics = member.prometheusMetrics()
      const samples = metrics.matchAll(/^synod_sql_statements_total\{path="(\w+)"\} (\d+)$/gm)
      for (const [, path = '', count] of samples) add(path, count)
      for (const [path, pattern] of Object.entries(urlPaths)) add(path, pattern.exec(metrics)?.[1])
    }
    return counts
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.clients.map((client) => client.close()))
  }
}
