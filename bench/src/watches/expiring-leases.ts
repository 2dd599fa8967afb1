import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type GrpcChannel } from 'synod/internal/grpc'
import { leaseGrantRequest, paths, putRequest, rangeRequest, readRange } from '../etcd-api.ts'
import { p99Of, type Measured } from './plan.ts'

const ttlSeconds = 5
const grantsInFlight = 200
const putIntervalMs = 10
/** Above the ids of the rows that renew leases. */
const firstId = 1_000_000n

/** A client that leaves many leases to expire, and another one whose puts are measured until all are gone. */
export class ExpiringLeases {
  private readonly leases: number
  private readonly granter: GrpcChannel
  private readonly writer: GrpcChannel

  constructor(leases: number, port: number) {
    this.leases = leases
    this.granter = connect('127.0.0.1', port)
    this.writer = connect('127.0.0.1', port)
  }

  async open(): Promise<void> {
    await this.writer.unary(paths.put, putRequest('beside', ''))
  }

  /** Runs until the leases have expired. Does nothing for 0 seconds. */
  async run(seconds: number): Promise<Measured> {
    if (seconds === 0) return { count: 0, seconds, p99Ms: 0 }

    let granted = 0
    const grant = async (): Promise<void> => {
      while (granted < this.leases) {
        const id = firstId + BigInt(granted++)
        await this.granter.unary(paths.leaseGrant, leaseGrantRequest(id, ttlSeconds))
        await this.granter.unary(paths.put, putRequest(`leased/${id}`, '', id))
      }
    }
    await Promise.all(Array.from({ length: grantsInFlight }, grant))

    const began = performance.now()
    const latencies: Promise<number>[] = []
    const timer = setInterval(() => latencies.push(this.put()), putIntervalMs)
    const left = rangeRequest({ key: 'leased/', prefix: true, countOnly: true })
    while (readRange(await this.granter.unary(paths.range, left)).count > 0) await sleep(250)
    clearInterval(timer)
    const took = (performance.now() - began) / 1000
    return { count: this.leases, seconds: took, p99Ms: p99Of(await Promise.all(latencies)) }
  }

  private async put(): Promise<number> {
    const sentAt = performance.now()
    await this.writer.unary(paths.put, putRequest('beside', ''))
    return performance.now() - sentAt
  }
}
