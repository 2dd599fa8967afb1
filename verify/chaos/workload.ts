import { choose, random, type RandomState, seeded } from 'synod/internal/core'
import { Endpoint } from '../../bench/src/endpoint.ts'
import type { KeyValue } from '../../bench/src/etcd-api.ts'
import type { Request, Guard } from './history.ts'
import type { Meter } from './meter.ts'
import { type Requests, workloadPrefix } from './requests.ts'

const keys: readonly string[] = Array.from({ length: 24 }, (_, i) => `${workloadPrefix}${String(i).padStart(2, '0')}`)

export interface WorkloadOptions {
  /** The client ports of the current members. */
  readonly ports: () => readonly number[]
  readonly clients: number
  /** The total rate of all clients, assuming zero latency. */
  readonly operationsPerSecond: number
  readonly seed: number
  readonly timeoutMs: number
}

/** Kinds of operation, with their weights. */
const kinds = (
  [
    ['put', 30],
    ['delete', 6],
    ['put two, delete one', 8],
    ['compare and put', 16],
    ['read', 22],
    ['read all', 3],
    ['serializable read', 10],
    ['read the past', 5],
  ] as const
).flatMap(([kind, times]) => Array.from({ length: times }, () => kind))

/**
 * The readers and writers of a chaos run. Each client sends one random operation at a time through `Requests`, which
 * records it for the checker in history.ts.
 */
export class Workload {
  private readonly options: WorkloadOptions
  private readonly requests: Requests
  private readonly meter: Meter
  private readonly now: () => number
  private stopped = false
  private running: Promise<unknown> = Promise.resolve()
  /** The last mod revision seen for each key. Guards use it, so that they often succeed. */
  private readonly lastSeen = new Map<string, number>()
  private newestRevision = 1

  constructor(options: WorkloadOptions, requests: Requests, meter: Meter, now: () => number) {
    this.options = options
    this.requests = requests
    this.meter = meter
    this.now = now
  }

  start(): void {
    this.running = Promise.all(Array.from({ length: this.options.clients }, (_, client) => this.client(client)))
  }

  /** Resolves when each client's last request has completed or timed out. */
  async stop(): Promise<void> {
    this.stopped = true
    await this.running
  }

  private async client(client: number): Promise<void> {
    const rng = seeded(this.options.seed * 1009 + client)
    const pauseMs = (1000 * this.options.clients) / this.options.operationsPerSecond
    const [first = 0] = this.options.ports().slice(client % this.options.ports().length)
    let endpoint = new Endpoint(first)

    for (let n = 0; !this.stopped; n++) {
      await new Promise((resolve) => setTimeout(resolve, pauseMs * 2 * random(rng)))
      const completed = await this.send(client, endpoint, rng, this.drawRequest(rng, `${client}-${n}`))

      // Switch members after a failure, as etcd's clients do, and occasionally at random.
      if (completed && choose(rng, 50) > 0) continue
      const port = pick(rng, this.options.ports())
      if (port === endpoint.port) continue
      endpoint.close()
      endpoint = new Endpoint(port)
    }
    endpoint.close()
  }

  private async send(client: number, endpoint: Endpoint, rng: RandomState, request: Request): Promise<boolean> {
    const invokedAt = this.now()
    const { timeoutMs } = this.options
    const outcome = await this.requests.send(client, request, { endpoint, timeoutMs, asTxn: choose(rng, 2) === 0 })
    if (outcome.type !== 'ok') return false

    if (outcome.changed) this.meter.served(invokedAt)
    this.rememberRevisions(request, outcome.revision, outcome.changed, outcome.found)
    return true
  }

  /** `value` is unique in the run, so that the checker can tell which request wrote it. */
  private drawRequest(rng: RandomState, value: string): Request {
    const key = pick(rng, keys)
    const guard: Guard = { key, modRevision: this.lastSeen.get(key) ?? 0 }
    const kind = pick(rng, kinds)
    switch (kind) {
      case 'put':
        return { type: 'write', changes: [{ key, value }] }
      case 'delete':
        return { type: 'delete', key }
      case 'put two, delete one': {
        const at = choose(rng, keys.length)
        const other = (step: number): string => keys[(at + step) % keys.length] ?? key
        const changes = [
          { key: other(0), value: `${value}-a` },
          { key: other(1), value: `${value}-b` },
          { key: other(2), value: undefined },
        ]
        return { type: 'write', changes }
      }
      case 'compare and put':
        return { type: 'write', changes: [{ key, value }], guard }
      case 'read':
        return { type: 'read', keys: [key], serializable: false }
      case 'read all':
        return { type: 'read', keys, serializable: false }
      case 'serializable read':
        return { type: 'read', keys: [key], serializable: true }
      case 'read the past':
        return { type: 'read', keys, serializable: false, at: 1 + choose(rng, this.newestRevision) }
    }
  }

  private rememberRevisions(request: Request, revision: number, changed: boolean, found: readonly KeyValue[]): void {
    this.newestRevision = Math.max(this.newestRevision, revision)
    if (request.type === 'read' && request.at !== undefined) return

    for (const { key, modRevision } of found) this.lastSeen.set(key, modRevision)
    if (request.type === 'write' && changed) {
      for (const { key, value } of request.changes) this.lastSeen.set(key, value === undefined ? 0 : revision)
    } else if (request.type === 'delete') {
      this.lastSeen.set(request.key, 0)
    }
  }
}

function pick<T>(rng: RandomState, from: readonly T[]): T {
  const picked = from[choose(rng, from.length)]
  if (picked === undefined) throw new Error('nothing to choose from')
  return picked
}
