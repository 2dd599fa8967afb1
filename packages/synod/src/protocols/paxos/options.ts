import { assert, majority, type Milliseconds, type NodeId } from '../../core/index.ts'

/** Options for `Paxos`. Section numbers refer to Lamport's "Paxos Made Simple". */
export interface PaxosOptions {
  /**
   * The number of acceptors that each phase needs. Every phase 1 quorum must intersect every phase 2 quorum, so the two
   * sizes must add up to more than the number of nodes (Flexible Paxos: Howard, Malkhi and Spiegelman 2016). Default: a
   * majority for both.
   */
  readonly quorums?: Quorums
  /**
   * The distinguished proposer. Other nodes send it their values, and propose only after waiting for `patience`, so
   * neither safety nor progress depends on it. By default, every node proposes, and backs off when it is refused.
   */
  readonly distinguished?: NodeId
  /**
   * Whom an acceptor notifies when it accepts a proposal (§2.3). With `everybody` (the default), all nodes learn the
   * choice after one message delay, using n² messages. With `proposer`, the proposer relays it, which takes two delays
   * and 2n messages.
   */
  readonly acceptedTo: 'everybody' | 'proposer'
  /** Timeout for a ballot, in milliseconds. If it is too short, no ballot ever succeeds. Default: 400. */
  readonly patience: Milliseconds
  /**
   * Minimum wait before a refused proposer retries, in milliseconds. The wait is random, and its upper limit doubles
   * with each refusal, from 2 to 16 times this value. If it is short compared with a ballot, proposers keep preempting
   * each other. Default: 100.
   */
  readonly backOff: Milliseconds
}

/** The quorum sizes of the two phases. */
export interface Quorums {
  readonly prepare: number
  readonly accept: number
}

/** Default options for `Paxos`. */
export const defaultPaxosOptions: PaxosOptions = { acceptedTo: 'everybody', patience: 400, backOff: 100 }

/** Throws `AssertionFailed` if the quorums might not intersect, or need more acceptors than exist. */
export function quorumsOf({ quorums }: PaxosOptions, acceptors: number): Quorums {
  const { prepare, accept } = quorums ?? { prepare: majority(acceptors), accept: majority(acceptors) }
  assert(prepare + accept > acceptors, 'every phase 1 quorum must intersect every phase 2 quorum')
  assert(
    Math.max(prepare, accept) <= acceptors && Math.min(prepare, accept) > 0,
    'quorum sizes must be between 1 and the number of acceptors',
  )
  return { prepare, accept }
}
