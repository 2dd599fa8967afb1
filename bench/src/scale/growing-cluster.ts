import { setTimeout as sleep } from 'node:timers/promises'
import type { ServerCommand } from '../cluster.ts'
import { compactRequest, paths } from '../etcd-api.ts'
import type { Call } from '../generator/plan.ts'
import { OpenEndedLoad, value } from '../load.ts'
import { LoadedCluster } from '../loaded-cluster.ts'
import { putRow, type Row } from '../rows.ts'

const keyBytes = 20
export const putBytes: number = keyBytes + value.length

/** So many keys fit into every cache; what a larger store still does is compared with it. */
export const fewKeys = 1000

/** What a large store may take for one step, such as a compaction or a start. */
export const stepMaxMs = 900_000
/** From the start of a load until it counts. */
const beforehandMs = 1500

/** A time in milliseconds since the epoch. */
export interface Interval {
  readonly from: number
  readonly to: number
}

/** A load, and the time of what went on beside it. */
export interface Meanwhile {
  readonly interval: Interval
  /** All of the load: it begins earlier, and ends later. */
  readonly puts: readonly Call[]
}

/** Members that get more and more keys, of 20 bytes each, with values of 256. */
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

  /** Writes each missing key once, after a compaction of what earlier loads have left. */
  async grow(keys: number): Promise<void> {
    if (keys <= this.keys) return
    const leader = await this.leader()
    const { revision } = await leader.status(10_000)
    await leader.endpoint.call(paths.compact, compactRequest(revision, true), stepMaxMs)
    await this.load(leader, { ...putRow(8, 32), keys, keyBytes, firstKey: this.keys }, keys - this.keys)
    this.keys = keys
  }

  /** Waits for `action` while the leader gets puts of random keys. */
  async whilePutting(row: Row, action: () => Promise<unknown>): Promise<Meanwhile> {
    const target = this.targetOf(await this.leader())
    const load = new OpenEndedLoad({ ...row, keys: this.keys, keyBytes, seed: ++this.loads }, target)
    await sleep(beforehandMs)
    const from = Date.now()
    await action()
    const interval = { from, to: Date.now() }
    return { interval, puts: await load.stop() }
  }
}

/** Whether a put was under way in one of these times. */
export function isWithin({ at, took }: Call, intervals: readonly Interval[]): boolean {
  return intervals.some(({ from, to }) => at <= to && at + took >= from)
}
