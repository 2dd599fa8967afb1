import { assert, type NodeId } from '../../core/index.ts'
import type { Order } from './messages.ts'

/** Options for `OralMessages` and `SignedMessages`. Every general must use the same values. */
export interface GeneralsOptions {
  /** The general whose order the others must obey. */
  readonly commander: NodeId
  /** The number of traitors to tolerate, including the commander (m in the paper). */
  readonly traitors: number
  /** All possible orders. A general that receives none uses the first one, the paper's "retreat". */
  readonly orders: readonly Order[]
}

/** The two orders from the paper: `retreat`, which is the default, and `attack`. */
export const orders: readonly Order[] = ['retreat', 'attack']

/** Checks the options that both algorithms share. */
export function assertOptions(generals: readonly NodeId[], options: GeneralsOptions): void {
  const { commander, traitors, orders: known } = options
  assert(Number.isSafeInteger(traitors) && traitors >= 0, 'traitors must be a non-negative integer')
  assert(generals.includes(commander), 'the commander must be one of the generals')
  assert(known.length > 0 && new Set(known).size === known.length, 'orders must be non-empty and have no duplicates')
}
