import type { Codec, Dated, Halt, Logger, Mines, NodeId, Protocol, Reorganizes } from '../core/index.ts'
import type { ParticipantEnvironment, ParticipantObserver, Responds } from '../participant/index.ts'
import type { AddressOptions } from './member-addresses.ts'

// A _participant_ is one process that runs a protocol, such as Paxos or a blockchain. The participants that are listed
// in the option `members` are the _members_ of their group. A blockchain also admits further participants while it
// runs, which are called _joiners_.

/**
 * The environment that `runParticipant` gives a protocol. Besides messages, records and timers, the protocol can switch
 * to another chain (`Reorganizes`), answer clients (`Responds`), read the date (`Dated`), and search for proofs of work
 * (`Mines`). Signatures are not included, because the caller holds the keys.
 */
export type MachineEnvironment<Message, Durable> = ParticipantEnvironment<Message, Durable> &
  Reorganizes &
  Responds &
  Dated &
  Mines

/** Options for `runParticipant`. */
export interface RunParticipantOptions<
  P extends Protocol<unknown, Message, Durable>,
  Message,
  Durable,
> extends AddressOptions {
  /** The name of this process. It must be a key of `members`, unless `join` is set. */
  readonly node: string
  /**
   * This participant's data directory. No other process may use it. Never restore it from a copy: the participant would
   * forget its later promises, and the others cannot detect that.
   */
  readonly data: string
  /**
   * The name of the group. Participants of different groups refuse each other, so include any setting that must match.
   * A blockchain compares its own options.
   */
  readonly group: string
  /**
   * Joins a running blockchain under a name that is not in `members`. `group` and the names in `members` must be the
   * same as on the members. Protocols that count their participants, such as Paxos, cannot be joined.
   */
  readonly join?: {
    /** The address at which the members reach this node, as `host:port`. It is also the default for `listen`. */
    readonly address: string
    /**
     * Lets the node sign blocks and votes on a stake chain. Its first start then needs a majority of the members, and
     * they refuse this name with any other disk. Without it, one member is enough, and the disk may be wiped. A miner
     * does not need it. Default: false.
     */
    readonly signs?: boolean
  }
  /**
   * Maximum number of joiners that a blockchain's member serves at once, from 0 to 1,000. A member also remembers each
   * joiner that has set `signs`, and the same limit applies to the total number of those. Default: 16.
   */
  readonly joinersMax?: number
  /**
   * Creates the protocol. `nodes` lists all members, in the same order on each of them. If the protocol has the field
   * `admitsJoiners: true`, as the blockchains do, a member's array also contains the joiners while they are connected.
   */
  readonly make: (env: MachineEnvironment<Message, Durable>, nodes: readonly NodeId[]) => P
  readonly codec: Codec<Message, Durable>
  /** Receives decisions. After a restart, the protocol reports its earlier decisions again. */
  readonly observer?: ParticipantObserver<P, Durable>
  /** Called if the participant stops by itself after it has started, for example after a disk failure. */
  readonly onHalt?: (reason: Halt) => void
  /** Maximum number of hashes per second that a miner tries. Default: unlimited. */
  readonly hashRate?: number
  /** The size of a journal segment file in bytes. Each record must fit in one segment. Default: 16 MiB. */
  readonly segmentBytes?: number
  /** Receives log messages. By default, warnings and errors go to standard error. */
  readonly log?: Logger
}
