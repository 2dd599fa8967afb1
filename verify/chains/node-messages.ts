import type { ChainClock } from './chain-clock.ts'

/** What a node's process is started with. */
export interface NodeSettings {
  readonly engine: 'proof-of-work' | 'proof-of-stake' | 'delegated-proof-of-stake'
  /** When the chain began, in seconds since 1970. */
  readonly time: number
  readonly clock: ChainClock
  readonly responseBlocksMax: number
  readonly node: string
  readonly data: string
  readonly members: Readonly<Record<string, string>>
  readonly join?: { readonly address: string }
  /** The keys of all nodes and of alice, in PEM format. */
  readonly privateKeys: Readonly<Record<string, string>>
  /** Messages to these nodes are lost. */
  readonly unreachable: readonly string[]
}

/** A request to a node's process. `report` also sets its clock. With `pay`, alice pays all that she has. */
export type Request =
  | { readonly type: 'report'; readonly clock: ChainClock }
  | { readonly type: 'cut'; readonly unreachable: readonly string[] }
  | { readonly type: 'pay'; readonly to: string }

/** An admitted node's response to any request. */
export interface Report {
  /** The IDs of its chain's blocks, from height 1 on. */
  readonly blocks: readonly string[]
  /** How many blocks it has decided. */
  readonly decided: number
  /** The accounts that have received alice's money. */
  readonly paid: readonly string[]
}
