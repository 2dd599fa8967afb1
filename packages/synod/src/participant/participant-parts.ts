import type {
  Clocked,
  Codec,
  Command,
  Decides,
  Environment,
  Index,
  NodeId,
  Ports,
  Protocol,
  Reorganizes,
  Term,
} from '../core/index.ts'
import type { Admission } from './admission.ts'

// What a `Participant` is built from, what it gives its protocol, and what it reports. A participant runs a protocol
// that has no state machine or clients, such as single-decree Paxos or a blockchain.

/**
 * What a participant gives its protocol: messages, durable records and timers (`Environment`), a way to report
 * decisions (`Decides`), and a clock. A protocol that decides only one value reports it at index 1.
 */
export type ParticipantEnvironment<Message, Durable> = Environment<Message, Durable> & Decides & Clocked

/** Lets a protocol return results to its clients. */
export interface Responds {
  /**
   * Answers the request with this ID. Like `decide`, it does not wait for the disk. A simulated client takes the first
   * response of the node that it asked, so every node may respond as it applies a request.
   */
  respond(id: number, result: unknown): void
}

/** Receives a participant's events. Its methods must not call the participant. */
export interface ParticipantObserver<P, Durable> {
  /** Called just before the protocol starts, with the records that were read from the journal. */
  begin?(protocol: P, read: readonly Durable[]): void
  /** Called when the protocol writes a record to the journal. The record is not durable yet. */
  persisted?(record: Durable): void
  /** Called when the first `count` records persisted since this start are durable. */
  synced?(count: number): void
  /**
   * Called when a blockchain switches to another chain, which keeps the entries up to index `kept` and continues with
   * `commands`. If the same event also causes decisions, this is called before `decides`.
   */
  adopts?(kept: Index, commands: readonly Command[]): void
  decides?(index: Index, term: Term, command: Command | undefined): void
  /** Called for each `env.respond`, while the protocol's handler is still running. */
  responds?(id: number, result: unknown): void
}

/** The argument of `Participant`'s constructor. */
export interface ParticipantParts<P extends Protocol<unknown, Message, Durable>, Message, Durable> {
  readonly id: NodeId
  /** The disk, network and clock, which are real or simulated. */
  readonly ports: Ports
  /** The contacts of all members, and of this participant. A contact is a text with a node's name and address. */
  readonly contacts: Readonly<Record<NodeId, string>>
  /** Decides when this participant may start, and which peers may connect to it. */
  readonly admission: Admission
  /** Creates the protocol. `Reorganizes` gives it `adopt`, with which a blockchain reports a change of chain. */
  readonly make: (env: ParticipantEnvironment<Message, Durable> & Reorganizes & Responds) => P
  readonly codec: Codec<Message, Durable>
  readonly observer: ParticipantObserver<P, Durable>
  /** The size of a journal segment. Each record must fit in one. */
  readonly segmentBytes: number
  /**
   * Whether a message waits for a link that has not opened yet. The simulator leaves this off, because its stored
   * replay files depend on such messages being lost. Default: false.
   */
  readonly waitsForLinks?: boolean
  /**
   * @internal Whether a blockchain's rules are stored in the directory. The simulator's plans leave this off, because
   * their stored replay files depend on the sequence of disk operations. Default: false.
   */
  readonly storesRules?: boolean
  /** @internal Receives a sentence for the operator whenever a blockchain's node is refused, or has waited for too long. */
  readonly onWait?: (message: string) => void
  /** For the simulator: returns false after a power loss, so that syncs no longer complete. Default: always true. */
  readonly alive?: () => boolean
  /** For the simulator: called in each iteration of a loop that could be endless. It throws to report a livelock. */
  readonly goOn?: () => void
}
