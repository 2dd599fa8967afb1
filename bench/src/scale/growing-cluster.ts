import { setTimeout as sleep } from 'node:timers/promises'
import type { ServerCommand } from '../cluster.ts'
import { compactRequest, paths } from '../etcd-api.ts'
import type { Call } from '../generator/plan.ts'
import { OpenEndedLoad, value } from '../load.ts'
import { LoadedCluster } from '../loaded-cluster.ts'
import { putRow, type Row } from '../rows.ts'

const keyBytes = 20
export const putBytes: number = keyBytes + value.length

/** The baseline for larger stores: a key count that fits in the CPU caches. */
export const fewKeys = 1000

/** Timeout for one step on a large store, such as a compaction or a restart. */
export const stepMaxMs = 900_000
/** How long a load runs before the measurement begins. */
const warmUpMs = 1500

/** A time interval, in milliseconds since the epoch. */
export interface Interval {
  readonly from: number
  readonly to: number
}

/** A load, and the interval of the action that ran during it. */
export interface BackgroundLoad {
  readonly interval: Interval
  /** All puts of the load, including those before and after the interval. */
  readonly puts: readonly Call[]
}

/** A cluster that is filled in stages with 20-byte keys and 256-byte values. */
export class GrowingCluster extends LoadedCluster {
  private keys = 0
  private loads = 0
  /** Another cluster of the same server and size. */
  readonly another: (name: string) => GrowingCluster

  constructor(name: string, command: ServerCommand, folder: string, size = 3) {
    super(name, command, folder, { size, keepsHistory: true })
    this.another = (other) => new GrowingCluster(other, command, folder, size)
  }

  override async start(title: string): Promise<void> {
    this.keys = 0
    await super.start(title)
  }

  /** Compacts the revisions of earlier loads, and then writes each missing key once. */
  async grow(keys: number): Promise<void> {
    if (keys <= this.keys) return

    const leader = await this.leader()
    const { revision } = await leader.status(10_000)
    await leader.endpoint.call(paths.compact, compactRequest(revision, true), stepMaxMs)
    await this.load(leader, { ...putRow(8, 32), keys, keyBytes, firstKey: this.keys }, keys - this.keys)
    this.keys = keys
  }

  /** Waits for `action` while the leader gets puts of random keys. */
  async whilePutting(row: Row, action: () => Promise<unknown>): Promise<BackgroundLoad> {
    const destination = this.destinationOf(await this.leader())
    const load = new OpenEndedLoad({ ...row, keys: this.keys, keyBytes, seed: ++this.loads }, destination)
    await sleep(warmUpMs)

    const from = Date.now()
    await action()
    const interval = { from, to: Date.now() }
    return { interval, puts: await load.stop() }
  }
}

/** Whether a put was in flight during one of these intervals. */
export function isWithin({ at, took }: Call, intervals: readonly Interval[]): boolean {
  return intervals.some(({ from, to }) => at <= to && at + took >= from)
}
