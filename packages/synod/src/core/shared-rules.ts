import type { Milliseconds } from './contract.ts'

// What a blockchain tells its host besides its messages and records: which options all nodes must share, and why it is
// making no progress. Both are read on demand, so neither is part of the protocol's state.

/** The values of options, as text, by the options' names. For example, `{ reward: '50', 'genesis.time': '1700' }`. */
export type OptionValues = Readonly<Record<string, string>>

/** The options that decide which blocks are valid. The host stores them, and compares them with its peers'. */
export interface SharedRules<Durable> {
  readonly values: OptionValues
  /** Whether the record depends on these options. They may change until the journal has such a record. */
  isBinding(record: Durable): boolean
  /**
   * Restores a journal whose options were never stored, in place of `Protocol.restore`. Returns the problem if its
   * records are not valid under the current options. The protocol must then not be started.
   */
  restoreAndCheck(records: readonly Durable[]): string | undefined
}

/** Something that a node is waiting for. */
export interface Wait {
  /** Identifies the wait. It is reported once for as long as the key stays the same. */
  readonly key: string
  /** For how long such a wait is normal, and is not reported. */
  readonly reportAfter: Milliseconds
  /** What the node is waiting for, and what the operator can do. */
  readonly message: string
}
