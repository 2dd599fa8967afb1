/** The task of one node's process. */
export interface Job {
  /**
   * `produce` builds the chain and stops. `restart` opens the same directory, and then serves its peers. `catch-up`
   * joins with an empty directory.
   */
  readonly step: 'produce' | 'restart' | 'catch-up'
  readonly variant: string
  readonly blocks: number
  readonly folder: string
  readonly producerAddress: string
  readonly joinerAddress: string
  /** The producer's private key, as PEM. */
  readonly key: string
  /** The node's time of day at its start. */
  readonly date: number
}

/** What a process reports when its node has the whole chain. */
export interface Report {
  readonly cpuSeconds: number
  /** How much the heap and the array buffers have grown, after a garbage collection. */
  readonly memoryBytes: number
  /** The process's resident memory, before that collection. */
  readonly residentBytes: number
  /** The node's time of day. */
  readonly date: number
}
