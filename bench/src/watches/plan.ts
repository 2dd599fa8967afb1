/** One load of watches or leases, at the leader. */
export type WatchRow =
  /** Watchers, of so many keys in turn, hear of puts to the first `changed` of these keys. */
  | {
      readonly name: string
      readonly does: 'events'
      /** Each has one stream. */
      readonly connections: number
      readonly watchers: number
      readonly keys: number
      readonly changed: number
      readonly putsInFlight: number
      /** Puts a second. Without it there are as many as the watchers can follow. */
      readonly rate?: number
    }
  /** Each connection renews so many leases of its own, again and again. */
  | { readonly name: string; readonly does: 'keep-alives'; readonly connections: number; readonly leases: number }
  /** So many leases with a key each end together, while a client puts 100 times a second. */
  | { readonly name: string; readonly does: 'expiry'; readonly leases: number }

/** What the process of the clients gets, as JSON. */
export interface WatchPlan {
  readonly row: WatchRow
  readonly port: number
  readonly seconds: number
  readonly warmUpSeconds: number
}

/** What it sends when its time is over: the number of events or renewals. Times are in milliseconds. */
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
