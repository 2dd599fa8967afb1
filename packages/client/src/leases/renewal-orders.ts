// The messages between the thread that holds a client's leases (the holder) and the worker thread that renews them.

/** A message to the thread that renews leases. */
export type RenewalOrder =
  /**
   * A reading of the holder's monotonic clock, in nanoseconds. The worker needs it to record times in the holder's
   * terms, because on Bun and Deno each thread's clock has its own origin. One is sent before each `keep`.
   */
  | { readonly type: 'time'; readonly now: bigint }
  /** Starts renewing the lease with this ID. */
  | {
      readonly type: 'keep'
      readonly id: bigint
      /** The lease's TTL. */
      readonly seconds: number
      /** The cluster that granted the lease. */
      readonly clusterId: bigint
      /**
       * The cluster's generation at the grant, if it is known. The generation rises when the cluster is recovered after
       * its members' disks were set back to an older state.
       */
      readonly generation: number | undefined
      /** The memory of the lease's `LeaseClock`, in which each renewal records how long the lease is valid. */
      readonly memory: SharedArrayBuffer
    }
  /** Stops renewing the lease. */
  | { readonly type: 'drop'; readonly id: bigint }

/** A message from that thread: it is ready, or a lease is lost. */
export type RenewalReport =
  | { readonly type: 'ready' }
  | { readonly type: 'ended'; readonly id: bigint; readonly why: string }
