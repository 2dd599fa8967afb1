import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { median } from './median.ts'
import { Certificates } from './certificates.ts'
import { awaitLeader, freePorts, type ServerCommand, ServerProcess } from './cluster.ts'
import { compactRequest, paths, rangeRequest, readRevision } from './etcd-api.ts'
import { key, runLoad, type Destination, value } from './load.ts'
import { cpuUs, machineUs } from './machine.ts'
import { putRow, type Row } from './rows.ts'

/**
 * One row of one cluster in one round. CPU time is in microseconds per request: the leader's, then each
 * follower's.
 */
export interface Measured {
  readonly perSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly cpu: readonly number[]
  readonly loadCpu: number
  /** The share of the machine's CPU time that neither the servers nor the load generator used. */
  readonly otherCpuShare: number
}

/** A row is measured again if other processes used more than this share. */
const otherCpuShareMax = 0.1
const attempts = 3
const defaultRequestsMin = 20_000
/**
 * Number of warm-up requests for each row, sent with the row's own concurrency. V8 optimizes code by how often it runs,
 * and a tick handles one request from a single client, but a hundred from many clients. A fixed-rate row warms up for
 * at most `rowWarmUpSeconds`.
 */
const rowWarmUp = 20_000
const rowWarmUpSeconds = 8

/** Options for a cluster under test. */
export interface ClusterOptions {
  /** The number of members; default: 3. */
  readonly size?: number
  /** Whether clients and peers use TLS. */
  readonly tls?: boolean
  /** Minimum number of requests per row, which also limits the warm-up. With 0, the cluster starts cold. */
  readonly requestsMin?: number
  /** The minimum for rows with a single client. Defaults to `requestsMin`. */
  readonly singleClientMin?: number
  /** Whether to skip the compaction after each load, which would keep a large store busy. */
  readonly keepsHistory?: boolean
  readonly quotaBytes?: number
  /** Added to this process's environment, for each member. */
  readonly environment?: (name: string) => Readonly<Record<string, string>>
}

/**
 * A cluster under test, with one process per member. A row is one line of a benchmark's table: a kind of request with a
 * number of connections and streams (rows.ts). `measureAll` measures each row on each cluster once per round.
 */
export class LoadedCluster {
  readonly name: string
  members: readonly ServerProcess[] = []
  private readonly command: ServerCommand
  /** Holds the cluster's data, logs and request bodies. */
  readonly folder: string
  /** Requests per second when each row was last measured; determines the size of the next run. */
  private readonly rates = new Map<string, number>()
  /** Rows that these processes have served before. */
  private readonly warm = new Set<string>()

  private readonly names: readonly string[]
  private readonly certificates: Certificates | undefined
  private readonly environment: NonNullable<ClusterOptions['environment']>
  private readonly requestsMin: number
  private readonly singleClientMin: number
  private readonly keepsHistory: boolean
  private readonly quotaBytes: number

  constructor(
    name: string,
    command: ServerCommand,
    folder: string,
    {
      size = 3,
      tls = false,
      requestsMin = defaultRequestsMin,
      singleClientMin = requestsMin,
      keepsHistory = false,
      quotaBytes = 8 * 2 ** 30,
      environment,
    }: ClusterOptions = {},
  ) {
    this.keepsHistory = keepsHistory
    this.quotaBytes = quotaBytes
    this.requestsMin = requestsMin
    this.singleClientMin = singleClientMin
    this.environment = environment ?? (() => ({}))
    this.name = name
    this.command = command
    this.folder = folder
    this.names = Array.from({ length: size }, (_, i) => `n${i + 1}`)
    this.certificates = tls ? new Certificates(join(folder, `${name}-certificates`), this.names) : undefined
  }

  /** Starts the members on empty directories, which are named by `title`. */
  async start(title: string, flags: readonly string[] = []): Promise<void> {
    this.warm.clear()
    mkdirSync(this.folder, { recursive: true })

    const ports = await freePorts(2 * this.names.length)
    const places = this.names.map((name, i) => {
      const peerPort = ports[2 * i + 1] ?? 0
      return { name, clientPort: ports[2 * i] ?? 0, peerPort, advertisedPeerPort: peerPort }
    })

    const extra = ['--log-level', 'error', '--quota-backend-bytes', String(this.quotaBytes), ...flags]
    const dataDir = join(this.folder, `${this.name}-${title}`)
    const { certificates } = this
    this.members = places.map((place) => {
      const command = { ...this.command, environment: { ...this.command.environment, ...this.environment(place.name) } }
      return new ServerProcess(command, place, places, dataDir, extra, certificates)
    })

    for (const member of this.members) {
      member.onDeath = (how) => {
        throw new Error(`${this.name} ${member.name} ${how}:\n${member.logTail(20)}`)
      }
      member.start()
    }

    if (this.requestsMin === 0) await this.leader()
    else await this.warmUp(Math.min(30_000, 2 * this.requestsMin))
  }

  /** Sends puts so that V8 optimizes the code and buffers reach their steady size. */
  async warmUp(requests: number): Promise<void> {
    await this.load(await this.leader(), warmUp, requests)
  }

  private get running(): ServerProcess[] {
    return this.members.filter((member) => member.running)
  }

  async leader(): Promise<ServerProcess> {
    return awaitLeader(this.running, 30_000)
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()))
  }

  /** Warms the row up and measures it. Tries again if the leader changed or other processes disturbed the result. */
  async measure(row: Row, seconds: number): Promise<Measured> {
    for (let attempt = 1; ; attempt++) {
      const leader = await this.leader()
      if (!this.warm.has(row.name))
        await this.load(leader, row, Math.min(rowWarmUpOf(row), 2 * this.minRequestsFor(row)))
      this.warm.add(row.name)

      const requests = row.rate === undefined ? this.requestsFor(row, seconds) : Math.ceil(row.rate * seconds)
      const measured = await this.load(leader, row, requests)
      const leaderAfter = await this.leader()
      if (measured.otherCpuShare <= otherCpuShareMax && leaderAfter === leader) return measured
      if (attempt === attempts) {
        console.error(`${this.name} ${row.name}: ${percent(measured.otherCpuShare)} of the machine was used by others`)
        return measured
      }
    }
  }

  requestsFor(row: Row, seconds: number): number {
    return Math.max(this.minRequestsFor(row), Math.ceil((this.rates.get(row.name) ?? 0) * seconds))
  }

  private minRequestsFor({ connections, streams }: Row): number {
    return connections * streams === 1 ? this.singleClientMin : this.requestsMin
  }

  destinationOf(member: ServerProcess): Destination {
    return { port: member.place.clientPort, authorityFile: this.certificates?.authorityFile }
  }

  /** Loads one member, and checks that every request was applied. */
  async load(target: ServerProcess, row: Row, requests: number): Promise<Measured> {
    const inOrder = [target, ...this.running.filter((member) => member !== target)]
    const before = readRevision(await target.endpoint.call(paths.range, rangeRequest({ key }), 10_000))

    const cpuBefore = inOrder.map(({ pid }) => cpuUs(pid))
    const machineBefore = machineUs()
    const {
      requestsPerSecond,
      p50Ms,
      p99Ms,
      dataBytes,
      cpuUs: loadUs,
    } = await runLoad(row, this.destinationOf(target), requests, this.folder)
    const used = inOrder.map(({ pid }, i) => cpuUs(pid) - (cpuBefore[i] ?? 0))
    const machineAfter = machineUs()

    const response = await target.endpoint.call(paths.range, rangeRequest({ key }), 10_000)
    const grown = readRevision(response) - before
    const expected = row.body === 'put' ? requests : 0
    if (grown !== expected) throw new Error(`${this.name} ${row.name}: ${requests} requests made ${grown} revisions`)
    if (row.body !== 'put' && row.keys === undefined && dataBytes < requests * value.length) {
      throw new Error(`${this.name} ${row.name}: ${requests} responses had only ${dataBytes} bytes: they were errors`)
    }

    // Compact, so that old revisions do not affect later rows.
    if (grown > 0 && !this.keepsHistory)
      await target.endpoint.call(paths.compact, compactRequest(before + grown), 30_000)

    this.rates.set(row.name, requestsPerSecond)
    const otherUs = machineAfter.busy - machineBefore.busy - loadUs - used.reduce((sum, us) => sum + us, 0)
    return {
      perSecond: requestsPerSecond,
      p50Ms,
      p99Ms,
      cpu: used.map((us) => us / requests),
      loadCpu: loadUs / requests,
      otherCpuShare: Math.max(0, otherUs) / (machineAfter.total - machineBefore.total),
    }
  }
}

function rowWarmUpOf({ rate }: Row): number {
  return rate === undefined ? rowWarmUp : Math.min(rowWarmUp, rate * rowWarmUpSeconds)
}

const warmUp: Row = putRow(64, 4)

/** The rounds of each row of each cluster, by `name row`. */
export type Results<Result = Measured> = ReadonlyMap<string, readonly Result[]>

/** Measures the clusters in turn, in alternating order, so that drift in the machine's speed affects all alike. */
export async function measureAll<Of extends { readonly name: string }, Result, Cluster extends LoadedCluster>(
  clusters: readonly Cluster[],
  rows: readonly Of[],
  rounds: number,
  measure: (cluster: Cluster, row: Of) => Promise<Result>,
  format: (result: Result) => string,
): Promise<Results<Result>> {
  const results = new Map<string, Result[]>()
  for (let round = 1; round <= rounds; round++) {
    const order = round % 2 === 1 ? clusters : clusters.toReversed()
    for (const cluster of order) await cluster.start(`${round}`)
    for (const row of rows) {
      for (const cluster of order) {
        const measured = await measure(cluster, row)
        const name = `${cluster.name} ${row.name}`
        results.set(name, [...(results.get(name) ?? []), measured])
        console.error(`round ${round}: ${name.padEnd(32)} ${format(measured)}`)
      }
    }
    for (const cluster of order) await cluster.stop()
  }
  return results
}

export function columns(measured: Measured | undefined): string {
  if (measured === undefined) return ''
  const { perSecond, p50Ms, p99Ms, cpu } = measured
  const shares = cpu.map((us) => us.toFixed(1)).join(' + ')
  const rate = Math.round(perSecond).toLocaleString('en').replaceAll(',', ' ')
  return `${rate}, ${p50Ms.toFixed(2)} / ${p99Ms.toFixed(1)}, ${total(cpu).toFixed(1)} (${shares})`
}

export function medians(measured: readonly Measured[] | undefined): Measured | undefined {
  const [first] = measured ?? []
  if (measured === undefined || first === undefined) return undefined

  const medianOf = (field: (round: Measured) => number): number => median(measured.map(field))
  return {
    perSecond: medianOf((round) => round.perSecond),
    p50Ms: medianOf((round) => round.p50Ms),
    p99Ms: medianOf((round) => round.p99Ms),
    cpu: first.cpu.map((_, i) => medianOf((round) => round.cpu[i] ?? 0)),
    loadCpu: medianOf((round) => round.loadCpu),
    otherCpuShare: medianOf((round) => round.otherCpuShare),
  }
}

export function total(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0)
}

export function percent(share: number): string {
  return `${Math.round(share * 100)} %`
}
