import type { Value } from './synchronous.ts'

/**
 * A message between `LockStep` nodes, which run an algorithm in synchronous rounds. Each execution of the algorithm is
 * an "instance", and has a name. A node drops messages for any instance other than its own.
 */
export type LockStepMessage<Message> = Begin | Said<Message>

/** The instance has begun. Each node sends this to all others when it begins. */
export interface Begin {
  readonly type: 'begin'
  readonly instance: string
}

/** A message of the algorithm, with its round. */
export interface Said<Message> {
  readonly type: 'said'
  readonly instance: string
  readonly round: number
  readonly message: Message
}

/** The journal record of `LockStep`. A node writes it when it begins an instance, and again with its decision. */
export interface Joined {
  readonly type: 'joined'
  readonly instance: string
  /**
   * The decided value, or null if the algorithm fell back to its default outcome. Missing in the record that is written
   * at the beginning.
   */
  readonly decision?: Value | null
}
