import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Duration } from './draws.ts'

/** When a fault begins, and how long it lasts. */
interface Period {
  readonly at: Milliseconds
  /** The fault's duration in milliseconds. Every fault ends at the plan's `duration` at the latest. */
  readonly for: Milliseconds
}

/** Links are written `a>b`: the messages from a to b. */
interface OnLinks extends Period {
  readonly links: readonly string[]
}

interface OnNode extends Period {
  readonly node: NodeId
}

/** A fault in a simulator's plan. It begins at `at` and, except for a clock jump, lasts `for` milliseconds. */
export type Fault =
  // Links
  | (OnLinks & {
      readonly type: 'partition'
      /** A descriptive name. Only `links` determines what is cut. */
      readonly shape: PartitionShape
    })
  /** `share` is the fraction of the messages that is affected. */
  | (OnLinks & { readonly type: 'loss' | 'duplication' | 'corruption'; readonly share: number })
  | (OnLinks & { readonly type: 'reordering' })
  | (OnLinks & { readonly type: 'latency'; readonly latency: Duration })
  /** The links' connections are reset every `every` milliseconds, although no process has failed. */
  | (OnLinks & { readonly type: 'flapping'; readonly every: Milliseconds })
  // Clocks
  /** The clock runs at `rate` times its normal speed. */
  | (OnNode & { readonly type: 'drift'; readonly rate: number })
  | { readonly type: 'jump'; readonly at: Milliseconds; readonly node: NodeId; readonly by: Milliseconds }
  // Processes
  /** The process needs `turn` milliseconds to handle each event. */
  | (OnNode & { readonly type: 'slow'; readonly turn: Milliseconds })
  /** The process is paused. */
  | (OnNode & { readonly type: 'stall' })
  | (OnNode & {
      readonly type: 'crash'
      /**
       * The node sends this many further messages to its peers, and crashes in the middle of the handler that sends the
       * next one. Default: it crashes immediately.
       */
      readonly messages?: number
    })
  // Machines and disks
  | (OnNode & {
      readonly type: 'powerCut'
      /** The number of further disk changes after which the power fails. With 0, it fails immediately. */
      readonly operations: number
    })
  /** A power cut on all machines. */
  | (Period & {
      readonly type: 'blackout'
      /** Nodes that are only killed, and so keep their unsynced writes. */
      readonly except: readonly NodeId[]
    })
  /** The disk is replaced with an empty one. */
  | (OnNode & { readonly type: 'wipe' })
  /** `flips` bytes of durable data are corrupted. */
  | (OnNode & { readonly type: 'bitFlip'; readonly flips: number })
  /** The next write reports success, but lands on the wrong sector. */
  | (OnNode & { readonly type: 'misdirectedWrite' })
  | (OnNode & { readonly type: 'failingSync' })
  /** Only `spare` bytes are free. */
  | (OnNode & { readonly type: 'fullDisk'; readonly spare: number })
  | (OnNode & { readonly type: 'stalledDisk' })
  | (OnNode & { readonly type: 'slowDisk'; readonly syncTime: Milliseconds })
  | (OnNode & {
      readonly type: 'unreadable'
      /** How many blocks of 4,096 bytes become unreadable, until they are written again. */
      readonly blocks: number
    })
  /** The process can open no more files. */
  | (OnNode & { readonly type: 'noDescriptors' })
  /** The process is killed, and one of its journal or snapshot files is truncated or deleted. */
  | (OnNode & { readonly type: 'truncation' })
  | (OnNode & {
      /**
       * The disk is copied at `at`. Once the copy is old enough, the process is killed. It stays down for `for`
       * milliseconds, and then starts on that copy.
       */
      readonly type: 'revert'
      /** The minimum age of the copy. The fault also waits until the system under test can tolerate the loss. */
      readonly age: Milliseconds
    })

/** The `type` of a `Fault`, such as `partition` or `crash`. */
export type FaultType = Fault['type']

/**
 * The ways to divide the nodes. `halves` makes two groups, `isolated` cuts off one node, and `random` cuts any links. A
 * `deaf` node receives nothing, and a `mute` one sends nothing.
 *
 * Three shapes are from OmniPaxos (EuroSys 2023):
 *
 * - `quorumLoss`: only one server is connected to a quorum.
 * - `constrained`: the same, and that server's log is behind.
 * - `chained`: the servers form a line, and each reaches only its neighbors.
 */
export const partitionShapes = [
  'halves',
  'isolated',
  'deaf',
  'mute',
  'quorumLoss',
  'constrained',
  'chained',
  'random',
] as const

/** How a network partition divides the nodes. */
export type PartitionShape = (typeof partitionShapes)[number]

/**
 * The types of `LastingFault`. The first three are like the faults of the same name. A `deaf` node receives nothing,
 * a `mute` one sends nothing, and a `partial` one is connected to only one node of the healthy majority.
 */
export const lastingFaultTypes = ['fullDisk', 'stalledDisk', 'noDescriptors', 'deaf', 'mute', 'partial'] as const

/**
 * A fault of an outage, the final phase of some runs, in which the majority must work around a faulty minority. It hits
 * a node that has this role when the outage begins.
 */
export interface LastingFault {
  readonly type: (typeof lastingFaultTypes)[number]
  readonly role: 'leader' | 'follower'
}

/** A problem that all nodes share: each sync takes between 80 and 100 % of `syncTime`. */
export interface Slowdown {
  readonly syncTime: Milliseconds
  /** Whether the leader then crashes, while the disks are still slow. */
  readonly crashesLeader: boolean
}

export const restoreLosses = ['copies', 'snapshots', 'fork'] as const
export const restoreChanges = ['none', 'removal', 'replacement'] as const

/** A loss of records on most voters of a new cluster. */
export interface Restore {
  /** Determines the cluster's settings, and all other details. */
  readonly seed: number
  /**
   * Either all volumes are replaced by older `copies`, or a majority loses its `snapshots` or single records.
   * The operator then allows a recovery. In a `fork`, a majority continues on older copies without noticing, and the
   * others return later.
   */
  readonly loss: (typeof restoreLosses)[number]
  /** What happens to one voter before that. */
  readonly change: (typeof restoreChanges)[number]
}

/** A name under which faults are counted: a `FaultType`, the effect of a power failure on a write, or clock skew. */
export type FaultName = FaultType | 'tornWrite' | 'lostWrite' | 'skew'

/** Faults that lose messages between running nodes. A corrupted message is dropped by its receiver. */
export const lossyFaults: ReadonlySet<FaultType> = new Set(['partition', 'loss', 'corruption'])

/** Faults that destroy durable data. They hit only as many nodes as the system under test can tolerate. */
export const destructiveFaults: ReadonlySet<FaultType> = new Set([
  'wipe',
  'bitFlip',
  'misdirectedWrite',
  'unreadable',
  'truncation',
  'revert',
])

/** Returns the nodes on which these faults may destroy durable data. */
export function lossyNodes(faults: readonly Fault[]): NodeId[] {
  const nodes = new Set<NodeId>()
  for (const fault of faults) {
    if ('node' in fault && destructiveFaults.has(fault.type)) nodes.add(fault.node)
  }
  return [...nodes]
}
