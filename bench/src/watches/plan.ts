/** One load of watches or leases, at the leader. */
export type WatchRow =
  /** Watchers are spread evenly over `keys` keys. Puts go to the first `changed` of them. */
  | {
      readonly name: string
      readonly type: 'events'
      /** Each has one stream. */
      readonly connections: number
      readonly watchers: number
      readonly keys: number
      readonly changed: number
      readonly putsInFlight: number
      /** Puts per second. By default, as many as the watchers can keep up with. */
      readonly rate?: number
    }
  /** Each connection repeatedly renews its own `leases` leases. */
  | { readonly name: string; readonly type: 'keep-alives'; readonly connections: number; readonly leases: number }
  /** Many leases, each with one key, expire together while a client sends 100 puts per second. */
  | { readonly name: string; readonly type: 'expiry'; readonly leases: number }

/** The input of the client process, as JSON. */
export interface WatchPlan {
  readonly row: WatchRow
  readonly port: number
  readonly seconds: number
  readonly warmUpSeconds: number
}

/** The output of the client process. `count` is the number of events or renewals. */
export interface WatchResult {
  readonly count: number
  readonly seconds: number
  readonly p99Ms: number
  readonly cpuUs: number
}

export type Measured = Omit<WatchResult, 'cpuUs'>

export function p99Of(latencies: readonly number[]): number {
  return latencies.toSorted((a, b) => a - b)[Math.floor(0.99 * latencies.length)] ?? 0
}
