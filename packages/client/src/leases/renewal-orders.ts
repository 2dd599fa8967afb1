/** A message to the thread that renews leases. Each `keep` follows a `time`, with a reading of the holder's clock. */
export type RenewalOrder =
  | { readonly type: 'time'; readonly now: bigint }
  | {
      readonly type: 'keep'
      readonly id: bigint
      readonly seconds: number
      readonly clusterId: bigint
      readonly generation: number | undefined
      readonly memory: SharedArrayBuffer
    }
  | { readonly type: 'drop'; readonly id: bigint }

/** A message from that thread: it is ready, or a lease is lost. */
export type RenewalReport =
  | { readonly type: 'ready' }
  | { readonly type: 'ended'; readonly id: bigint; readonly why: string }
