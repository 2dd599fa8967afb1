/** The parameters of one load of our own generator, passed to its process as JSON. */
export interface GeneratorPlan {
  readonly port: number
  /** Path of the CA certificate. If set, the generator uses TLS and verifies the server. */
  readonly authority?: string | undefined
  readonly operation: 'put' | 'range' | 'serializable range'
  readonly path: string
  readonly connections: number
  readonly streams: number
  /** Requests per second across all connections (open loop). By default, each response starts the next request. */
  readonly rate?: number | undefined
  readonly requests: number
  /** Whether the load stops early when standard input closes. The result then lists every call. */
  readonly openEnded?: boolean
  /** The number of different keys, drawn at random. */
  readonly keys: number
  /** Key length, 8 by default. Consecutively numbered 20-byte keys are scattered across the key space. */
  readonly keyBytes?: 8 | 20 | undefined
  /** If set, keys are used once each starting at this number, instead of being drawn at random. */
  readonly firstKey?: number | undefined
  readonly valueBytes: number
  readonly seed: number
}

/** A completed request. Times are in milliseconds, and `at` counts from the epoch. */
export interface Call {
  readonly at: number
  readonly took: number
}

/** The generator's output, as JSON. Times are in milliseconds, CPU time in microseconds. */
export interface GeneratorResult {
  readonly requestsPerSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  readonly dataBytes: number
  readonly cpuUs: number
  /** The number of calls whose response had no message. */
  readonly failed: number
  /** Present only for an open-ended load. */
  readonly calls?: readonly Call[]
}
